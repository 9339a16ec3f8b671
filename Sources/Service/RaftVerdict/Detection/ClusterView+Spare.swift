internal import Raft
package import RaftClient
internal import RaftWire

// How many peers the cluster can lose.
extension ClusterView {
    /// The number of peers that the cluster can lose and still have a majority and a willing leader.
    package var spare: Int { min(spareVoters, max(0, willing.count - 1)) }

    /// The followers that could be elected if the leader were lost.
    var successors: [StateReport] { willing.filter { !$0.isLeader } }

    var spareVoters: Int { max(0, voters().count - quorum) }

    /// A peer that is far behind wins no election before it has the log.
    private var willing: [StateReport] { voters().filter { $0.wouldLead && $0.catchUp == nil } }

    /// The members that follow the agreed leader, can vote, and all hear each other.
    ///
    /// Of two peers with a cut path, one is left out: the one with more such paths, then one that
    /// would not lead, but never the leader.
    private func voters(without lost: [NodeID] = []) -> [StateReport] {
        guard let leadership = agreement.leadership else { return [] }
        let members = members
        let uncounted = outdatedPeers + distantPeers + lost
        var voters = reports.filter { report in
            report.leadership == leadership && report.mayVote != false && !report.isDiskHung
                && members.contains(report.id) && !uncounted.contains(report.id)
        }
        func rank(_ report: StateReport) -> (cuts: Int, Int) {
            (voters.count { report.isCut(from: $0) }, report.wouldLead ? 0 : 1)
        }
        while let worst = voters.filter({ !$0.isLeader }).max(by: { rank($0) < rank($1) }),
            rank(worst).cuts > 0
        {
            voters.removeAll { $0.id == worst.id }
        }
        return voters
    }

    /// Why the loss of one peer would stop the service, in a cluster that is meant to survive it.
    var spareFindings: [Finding] {
        guard let leader = leaderReport, members.count >= 3, spare == 0 else { return [] }
        let others = reports.filter { $0.id != leader.id && members.contains($0.id) }
        let isFault = spareVoters == 0 || successors.isEmpty && others.contains(where: \.wouldLead)
        // With only witnesses beside it, the leader was never meant to be replaced.
        guard isFault || others.contains(where: { $0.priority != 0 }) else { return [] }
        let drained = find(.successorsDrained) { $0.isDrained && $0.id != leader.id && mayLead($0) }
        if !isFault, successors.isEmpty, !drained.isEmpty { return drained }
        return [Finding(.noSpare).asFault(if: isFault)]
    }

    /// The cut paths, and the wait for those that are still being tried.
    package var pathFindings: [Finding] {
        let all = talkingMembers
        let trying = all.filter { report in all.contains { report.untried.contains($0.id) } }
        return cutPaths(among: all) + find(.pathsUntried, where: trying.contains)
    }

    /// A cut path among the other members, if they would be no majority after the loss of these.
    func cutPath(afterLossOf lost: [NodeID]) -> Finding? {
        guard voters(without: lost).count < quorum else { return nil }
        return cutPaths(among: talkingMembers.filter { !lost.contains($0.id) }).first
    }

    /// A peer with a damaged log answers no other peer, whatever its paths are.
    private var talkingMembers: [StateReport] {
        reports.filter { members.contains($0.id) && $0.diskFault != .damaged }
    }

    /// The paths between two peers that answer this machine, but do not hear each other.
    private func cutPaths(among peers: [StateReport]) -> [Finding] {
        // The path to a reverted peer works, so it must not be blamed on a firewall.
        let reverted = peers.map(\.id).filter { id in peers.contains { $0.suspectsRevert(of: id) } }
        var left = peers.filter { !reverted.contains($0.id) }
        var findings = reverted.isEmpty ? [] : [Finding(.reverted, reverted)]
        func cuts(of report: StateReport) -> [NodeID] {
            left.filter { report.isCut(from: $0) }.map(\.id)
        }
        while let worst = left.max(by: { cuts(of: $0).count < cuts(of: $1).count }),
            case let others = cuts(of: worst), !others.isEmpty
        {
            // A peer that is cut off from the leader is as good as down.
            let ids = [worst.id] + others
            let isFault = spareVoters == 0 || ids.contains { $0 == leaderReport?.id }
            findings.append(Finding(.pathCut, ids).asFault(if: isFault))
            left.removeAll { $0.id == worst.id }
        }
        return findings
    }
}

extension StateReport {
    /// Whether the peer is not drained, no witness, and can have the floating addresses.
    var wouldLead: Bool { !isDrained && priority != 0 && !isUnfit }

    /// Whether another peer stays unheard, although its datagrams arrive.
    ///
    /// Replays alone prove nothing, because anybody can record datagrams and send them again.
    func suspectsRevert(of other: NodeID) -> Bool {
        unheard.contains(other) && replayed.contains(other)
    }

    fileprivate func isCut(from other: StateReport) -> Bool {
        unheard.contains(other.id) || other.unheard.contains(id)
    }
}
