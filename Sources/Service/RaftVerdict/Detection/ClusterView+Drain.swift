package import Raft
package import RaftClient
internal import RaftWire

// Decides whether it is safe to stop the machine of some drained peers. The operator drains a peer
// to make it give up the leadership and not seek it again.
extension ClusterView {
    /// Explains why the cluster cannot do without the given peers, or returns `nil` if it can.
    ///
    /// The cluster can do without them if another peer leads and the remaining peers form a working
    /// majority.
    package func reasonNotToStop(_ ids: [NodeID]) -> String? {
        guard let leader = agreement.agreedLeader?.leader else { return "there is \(verdict)" }
        guard !ids.contains(leader) else {
            return "this machine still leads; see \(text(of: .raftctl("state")))"
        }
        let otherPeers = peers.filter { !ids.contains($0.id) }
        let problems = otherPeers.compactMap { peer in
            reasonNotInQuorum(peer).map {
                " (\(machines.namesJoinedByAnd([peer.id])): \($0.sentence))"
            }
        }
        let workingPeerCount = otherPeers.count - problems.count
        guard workingPeerCount < quorum else { return nil }
        return "the cluster has no majority without this machine" + problems.joined()
    }

    /// Returns a warning if the other members are no majority without the given peers.
    ///
    /// Unlike `reasonNotToStop`, it ignores what passes by itself, such as an election. It also
    /// counts the members that are already drained, because their machines may go down at any time.
    package func majorityWarning(without ids: [NodeID]) -> String? {
        let drained = members.filter { !ids.contains($0) && report(of: $0)?.isDrained == true }
        let opening = drained.isEmpty ? "" : "\(machines.namesAre(drained)) already drained, and "
        if let loss = describeMajorityLoss(without: ids) {
            let names = machines.namesJoinedByAnd(ids)
            return "\(opening)\(loss); if you stop or reboot \(names) now, nobody can lead"
        }
        guard let loss = describeMajorityLoss(without: (ids + drained).sorted()) else { return nil }
        return "\(opening)\(loss); stop or reboot only one machine at a time"
    }

    /// Says why there is no majority without the given peers, or returns `nil` if there is one.
    private func describeMajorityLoss(without ids: [NodeID]) -> String? {
        let others = members.filter { !ids.contains($0) }
        let down = others.filter { report(of: $0) == nil }
        let abstaining = others.filter { report(of: $0)?.mayVote == false }
        guard others.count - down.count - abstaining.count < quorum else { return nil }
        var causes: [String] = []
        if !down.isEmpty { causes.append("\(machines.namesAre(down)) down") }
        if !abstaining.isEmpty {
            causes.append("\(machines.namesJoinedByAnd(abstaining)) may not vote")
        }
        let names = machines.namesJoinedByAnd(ids)
        let because = causes.isEmpty ? "" : ", because \(causes.joined(separator: " and "))"
        return "the cluster has no majority without \(names)\(because)"
    }

    /// Returns the drained peers among `ids` that could lead, if none of the others is willing to.
    ///
    /// After a recovery on these peers, nobody would lead until one of them is undrained.
    package func peersToUndrain(among ids: [NodeID]) -> [NodeID] {
        let candidates = reports.filter { ids.contains($0.id) && $0.priority != 0 }
        return candidates.allSatisfy(\.isDrained) ? candidates.map(\.id) : []
    }

    /// The finding that says why the service does not work on the agreed leader.
    ///
    /// The result is `nil` if the service works there, proven or not, or if there is no such leader.
    package var leaderServiceProblem: Finding? {
        guard let leader = leaderReport else { return nil }
        let problemCodes: [Finding.Code] = [
            .leaderLacksCommand, .serviceFails, .leaderWarming, .serviceNotRunning, .unchecked,
            .replyShortened, .stateMachineBlocked, .stateMachineWarming,
        ]
        return verdict.worstFinding(among: problemCodes, about: leader.id)
    }

    /// Whether only the address moves, and the leader holds it, but its check has yet to pass.
    var isAddressAwaitingCheck: Bool {
        setup == .address && leaderServiceProblem?.code == .unchecked
    }

    /// Returns whether the service is proven on a peer that claims to lead, or shows no problem there.
    func isServiceWorking(on leader: StateReport) -> Bool {
        guard let command = leader.command else { return serviceName == nil }
        return command.health.isProven || serviceProblems(onLeader: leader).isEmpty
    }

    /// The agreed leader, if its run of the service is proven and still works.
    ///
    /// In a cluster without a service, any agreed leader counts.
    package var provenLeader: NodeID? {
        guard let leader = leaderReport, leader.command?.health.isProven != false else {
            return nil
        }
        // A periodic worker stays proven while systemd waits to start it again.
        let isBetweenPeriods = leader.command?.state == .starting
        return isBetweenPeriods || leaderServiceProblem == nil ? leader.id : nil
    }

    /// The finding that every possible successor is known to be unable to start the service.
    ///
    /// The result is `nil` if the service does not work on the leader either.
    package var transferBlocker: Finding? {
        guard let leader = leaderReport, leader.command != nil, leaderServiceProblem == nil,
            successors.allSatisfy(\.isUnableToStart)
        else { return nil }
        return handOverBlocker(from: [leader.id])
    }
}

extension StateReport {
    /// Whether a follower has no service, a blocker, or a standby that fails instead of warming up.
    var isUnableToStart: Bool {
        guard let command else { return lacksCommand }
        return switch command.health.takeover {
        case .unable: true
        case .warming: command.isWarmUpFailing
        case .ready, .doubtful: false
        }
    }
}
