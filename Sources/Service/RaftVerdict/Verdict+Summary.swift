internal import Raft
internal import RaftClient
internal import RaftWire

// Summarizes a verdict in a single line.
extension Verdict: CustomStringConvertible {
    /// The last line of `raftctl state`, which says where the service runs or who leads, and how
    /// many peers the cluster can lose.
    ///
    /// The line does not repeat any finding, because the findings are printed above it.
    package var summary: String { summary(printedAfter: findings) }

    private func summary(printedAfter printed: [Finding]) -> String {
        guard let agreedLeader = view.agreement.agreedLeader else {
            let majority = "a leader needs \(view.quorum) of the \(view.members.count) peers"
            let lacksMajority = worstFinding(among: [.noMajority]) != nil && view.members.count > 1
            return Self.joinedBySemicolons(
                serviceSummary, Self.noLeaderText, lacksMajority ? majority : nil)
        }
        // "nginx runs on db2" already says who leads.
        let namesLeader =
            serviceSummary != nil && serviceHosts == [agreedLeader.leader] && !hasWorkReturned
        let leader = namesLeader ? nil : view.machines.describe(agreedLeader)
        return Self.joinedBySemicolons(
            serviceSummary, leader, agreementSummary, redundancySummary(unlessStatedIn: printed))
    }

    /// The summary followed by the worst finding, for use where the findings are not printed.
    ///
    /// The last line of `raftctl check` in a pipe is an example.
    package var summaryWithCause: String {
        guard view.agreement.agreedLeader == nil else {
            return Self.joinedBySemicolons(
                summary(printedAfter: Array(findings.prefix(1))), worstCause)
        }
        return Self.joinedBySemicolons(serviceSummary, "\(Self.noLeaderText): \(worstCause ?? "")")
    }

    /// A line with the leader, the worst finding and the next step to take.
    ///
    /// A command that needs a leader uses this line in its error message.
    package var description: String {
        let remedy = worstProblem.map { ": \(remedyText(for: $0))" } ?? ""
        guard let agreedLeader = view.agreement.agreedLeader else {
            return "\(Self.noLeaderText): \(worstCause ?? "")\(remedy)"
        }
        let spare = redundancySummary(unlessStatedIn: Array(findings.prefix(1)))
        return Self.joinedBySemicolons(
            view.machines.describe(agreedLeader), agreementSummary, spare, worstCause)
            + remedy
    }

    /// The message with which `raftctl wait --ready` succeeds.
    ///
    /// An earlier failure on every follower does not hold up a rolling restart, or nobody could
    /// roll out the fix. However, such a cluster must not be called ready.
    package var readinessMessage: String {
        let lacksSuccessor =
            view.serviceName != nil && view.sparePeerCount > 0 && view.serviceSuccessors.isEmpty
        return lacksSuccessor
            ? "the peers of \(view.cluster) have caught up: \(summaryWithCause)"
            : "\(view.cluster) is ready: \(summaryWithCause)"
    }

    private static let noLeaderText = "no agreed leader"

    private static func joinedBySemicolons(_ parts: String?...) -> String {
        parts.compactMap(\.self).joined(separator: "; ")
    }

    /// The most serious finding, or `nil` if there is nothing worse than advice.
    private var worstProblem: Finding? { findings.first { $0.severity > .advice } }

    private var worstCause: String? { worstProblem.map { sentence(for: $0).cause } }

    /// A phrase such as `3 of 3 peers agree`, or `nil` if there is no agreed leader.
    private var agreementSummary: String? {
        guard case .leader(_, let count) = view.agreement else { return nil }
        let all = view.members.count
        return "\(count) of \(all) \(all == 1 ? "peer agrees" : "peers agree")"
    }

    /// Returns a phrase that says how many peers the cluster can lose.
    ///
    /// The result is `nil` if one of the printed findings already says so.
    private func redundancySummary(unlessStatedIn printed: [Finding]) -> String? {
        printed.contains { $0.code == .noSpare } ? nil : redundancySummary
    }

    /// A phrase that says how many more peers the cluster can lose without losing the service.
    ///
    /// It is `nil` if there is no agreed leader, or if the service is already down.
    package var redundancySummary: String? {
        guard let leader = view.leaderReport else { return nil }
        guard view.serviceName != nil else { return view.sparePeersDescription }
        guard leaderServiceStatus == .running else { return nil }
        let candidates = view.serviceSuccessors.map(\.id)
        guard candidates.count < view.sparePeerCount else { return view.sparePeersDescription }
        guard !candidates.isEmpty else {
            return
                "the service may not survive the loss of \(view.machines.namesJoinedByAnd([leader.id]))"
        }
        return "the cluster can lose \(pluralized(candidates.count, "more peer")), because only "
            + "\(view.machines.namesJoinedByAnd(candidates)) could \(view.setup.keep) then"
    }

    /// A phrase that says where the service runs, or that it is down.
    ///
    /// It is `nil` if none of the peers that replied has a service.
    private var serviceSummary: String? {
        guard let name = view.serviceName else { return nil }
        guard !serviceHosts.isEmpty else { return "\(name) \(serviceDownPhrase)" }
        if view.setup == .address {
            let place = "\(view.addressesAre) on \(view.machines.namesJoinedByAnd(serviceHosts))"
            return switch view.report(of: serviceHosts[0])?.command?.problem {
            case nil: place
            case .failsRepeatedly: "\(name) is unstable; \(place)"
            default: "\(name) is down, although \(place)"
            }
        }
        if hasWorkReturned {
            return
                "the work of \(name) has returned on \(view.machines.namesJoinedByAnd(serviceHosts))"
        }
        let command = view.leaderReport?.command
        let state =
            if command?.isRetryingAfterFailures == true {
                "is unstable"
            } else if command?.isCheckOverdue == true {
                "fails its health check"
            } else if findings.contains(where: { $0.code == .unchecked }) {
                "is starting"
            } else {
                "runs"
            }
        return "\(name) \(state) on \(view.machines.namesJoinedByAnd(serviceHosts))"
    }

    /// Whether the work of a `RaftPeer` counts as running, although it has returned.
    private var hasWorkReturned: Bool {
        serviceHosts.allSatisfy { view.report(of: $0)?.command?.hasWorkReturned == true }
    }

    /// The peers on which the service is running or, if only the address moves, that hold it.
    ///
    /// This does not require an agreed leader, because the leader may be the only peer that the
    /// client can reach. After the cluster has split, the list may have two peers.
    private var serviceHosts: [NodeID] {
        view.ids { peer in
            guard peer.isLeader, let command = peer.command else { return false }
            if command.isAddressOnly, command.state == .failingCheck { return true }
            return command.state == .running && command.problem != .obstructed
                && command.waitingStandby != .warming && !command.mayBeDown
        }
    }

    /// The phrase for a service that runs on none of the peers that replied, such as `is down` or
    /// `may be down`.
    ///
    /// The wording is cautious if the service could still be running on an unreachable machine.
    private var serviceDownPhrase: String {
        if let leader = view.leaderReport {
            let isUncertain = leader.command?.mayBeDown ?? leader.mayHideCommand
            return isUncertain ? "may be down" : "is down"
        }
        let unreachable = view.peers.filter { $0.report == nil }
        guard !view.machines.areLoopback(unreachable.map(\.id)) else { return "is down" }
        // Even a refused connection proves nothing here, because the refusal may come from the
        // leader's firewall.
        if case .leaderSilent = view.agreement { return "may be down" }
        if let leader = view.activeLeader, view.report(of: leader) == nil { return "may be down" }
        let silent = unreachable.count { $0.unreachableReason != .refused }
        let alternative = view.setup == .address ? view.setup.isOn : "runs on"
        return silent < view.quorum
            ? "is down" : "is down, or \(alternative) a machine that cannot be reached from here"
    }
}

extension Verdict {
    /// The status of the user's service on the agreed leader.
    package enum LeaderServiceStatus {
        case running, failing, warming, stopped
    }

    /// The status of the user's service on the agreed leader.
    ///
    /// The value is meaningless if there is no agreed leader, or if the cluster has no service.
    package var leaderServiceStatus: LeaderServiceStatus {
        if worstFinding(among: [.serviceFails]) != nil { return .failing }
        if worstFinding(among: [.leaderWarming]) != nil { return .warming }
        return worstFinding(among: [.serviceNotRunning, .leaderLacksCommand]) == nil
            ? .running : .stopped
    }
}
