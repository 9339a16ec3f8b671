internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftWire

// The verdict in one line.
extension Verdict: CustomStringConvertible {
    /// The last line of `raftctl state`: the service or the leader, and how many peers can be lost.
    ///
    /// It repeats no finding, because the findings are printed above it.
    package var summary: String { summary(printedAfter: findings) }

    private func summary(printedAfter printed: [Finding]) -> String {
        guard let leadership = view.agreement.leadership else {
            let majority = "a leader needs \(view.quorum) of the \(view.members.count) peers"
            let lacksMajority = first(of: [.noMajority]) != nil && view.members.count > 1
            return Self.joined(serviceSummary, Self.noLeader, lacksMajority ? majority : nil)
        }
        // "nginx runs on db2" already says who leads.
        let namesLeader = serviceSummary != nil && serviceHosts == [leadership.leader]
        let leader = namesLeader ? nil : view.machines.describe(leadership)
        return Self.joined(serviceSummary, leader, agreement, redundancy(unlessStatedIn: printed))
    }

    /// The summary and the worst finding, for a line that is read alone, as the last one of `check`.
    package var summaryWithCause: String {
        guard view.agreement.leadership == nil else {
            return Self.joined(summary(printedAfter: Array(findings.prefix(1))), worstCause)
        }
        return Self.joined(serviceSummary, "\(Self.noLeader): \(worstCause ?? "")")
    }

    /// The leader, the worst finding and the next step, for the error of a command that needs a leader.
    package var description: String {
        let remedy = worst.map { ": \(sentence(for: $0).remedy)" } ?? ""
        guard let leadership = view.agreement.leadership else {
            return "\(Self.noLeader): \(worstCause ?? "")\(remedy)"
        }
        let spare = redundancy(unlessStatedIn: Array(findings.prefix(1)))
        return Self.joined(view.machines.describe(leadership), agreement, spare, worstCause)
            + remedy
    }

    private static let noLeader = "no agreed leader"

    private static func joined(_ parts: String?...) -> String {
        parts.compactMap(\.self).joined(separator: "; ")
    }

    private var worst: Finding? { findings.first { $0.severity > .advice } }

    private var worstCause: String? { worst.map { sentence(for: $0).cause } }

    private var agreement: String? {
        guard case .leader(_, let count) = view.agreement else { return nil }
        let all = view.members.count
        return "\(count) of \(all) \(all == 1 ? "peer agrees" : "peers agree")"
    }

    /// How many peers can be lost; `nil` if one of the printed findings says so.
    private func redundancy(unlessStatedIn printed: [Finding]) -> String? {
        printed.contains { $0.code == .noSpare } ? nil : redundancy
    }

    /// How many more peers can be lost without losing the service; `nil` if it is down already.
    package var redundancy: String? {
        guard let leader = view.leaderReport else { return nil }
        guard view.serviceName != nil else { return view.outlook }
        guard leaderService == .running else { return nil }
        let takers = view.serviceSuccessors.map(\.id)
        guard takers.count < view.spare else { return view.outlook }
        guard !takers.isEmpty else {
            return "the service may not survive the loss of \(view.machines.names([leader.id]))"
        }
        return "the cluster can lose \(counted(takers.count, "more peer")), because only "
            + "\(view.machines.names(takers)) could run the service then"
    }

    /// Where the service runs, or that it is down; `nil` if no peer that answers has a service.
    private var serviceSummary: String? {
        guard let name = view.serviceName else { return nil }
        guard !serviceHosts.isEmpty else { return "\(name) \(absenceOfService)" }
        let command = view.leaderReport?.command
        let state =
            if command?.keepsFailing != nil {
                "is unstable"
            } else if findings.contains(where: { $0.code == .unchecked }) {
                "is starting"
            } else {
                "runs"
            }
        return "\(name) \(state) on \(view.machines.names(serviceHosts))"
    }

    /// The peers whose service runs.
    ///
    /// There may be one without an agreed leader, if this machine reaches only the leader, and there
    /// may be two after a split.
    private var serviceHosts: [NodeID] {
        view.ids { peer in
            guard peer.isLeader, let command = peer.command else { return false }
            return command.state == .running && command.reason == nil && command.waiting != .warming
        }
    }

    /// A peer on another machine that does not answer may still run the service.
    private var absenceOfService: String {
        if let leader = view.leaderReport {
            return leader.command == nil && leader.isShortened ? "may be down" : "is down"
        }
        let unreachable = view.peers.filter { $0.report == nil }
        guard !view.machines.areLoopback(unreachable.map(\.id)) else { return "is down" }
        // Even a refusal proves nothing here, because it may come from the leader's firewall.
        if case .leaderSilent = view.agreement { return "may be down" }
        let silent = unreachable.count { $0.unreachableReason != .refused }
        return silent < view.quorum
            ? "is down" : "is down, or runs on a machine that cannot be reached from here"
    }
}

extension Verdict {
    /// What the service does on the agreed leader.
    package enum LeaderService {
        case running, failing, warming, stopped
    }

    /// Without an agreed leader, or in a cluster without a service, this has no meaning.
    package var leaderService: LeaderService {
        if first(of: [.serviceFails]) != nil { return .failing }
        if first(of: [.leaderWarming]) != nil { return .warming }
        return first(of: [.serviceNotRunning, .leaderLacksCommand]) == nil ? .running : .stopped
    }
}
