package import Raft
internal import RaftWire

// How many peers the cluster can lose.
extension ClusterView {
    /// The number of peers that the cluster can lose and still have a majority and a willing leader.
    package var spare: Int { min(spareVoters, max(0, willing.count - 1)) }

    /// ``spare`` in words.
    package var outlook: String {
        spare > 0
            ? "the cluster can lose \(counted(spare, "more peer"))"
            : "the cluster cannot lose another peer"
    }

    /// The outlook, and its reason if more voters than leaders are left.
    func outlook(for leadership: Leadership) -> String {
        guard spare < spareVoters else { return outlook }
        return successors.isEmpty
            ? "\(outlook), because no other peer would lead"
            : "\(outlook), because only \(successors.map(\.id).asPeers) would lead then"
    }

    /// The followers that could be elected if the leader were lost.
    var successors: [StateReport] { willing.filter { !$0.isLeader } }

    private var spareVoters: Int { max(0, voters().count - quorum) }

    /// A peer that is far behind wins no election before it has the log.
    private var willing: [StateReport] { voters().filter { $0.wouldLead && $0.catchUp == nil } }

    /// The members that follow the agreed leader, can vote, and all hear each other.
    ///
    /// Of two peers with a cut path, one is left out: the one with more such paths, then one that
    /// would not lead, but never the leader.
    private func voters(without lost: [NodeID] = []) -> [StateReport] {
        guard let leadership = agreement.leadership else { return [] }
        let (members, uncounted) = (members, outdatedPeers + lost)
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
        let cause = agreement.leadership.map(outlook(for:)) ?? outlook
        return [Finding(isFault ? .fault : .warning, [], cause, holdsRollout: true).unsummarized]
    }

    /// The cut paths, and the wait for those that are still being tried.
    package var pathFindings: [Finding] {
        let all = talkingMembers
        let trying = all.filter { report in all.contains { report.untried.contains($0.id) } }
        let wait = trying.map(\.id).finding(
            .advice, "has", "have", "not heard all others yet", holdsRollout: true)
        return cutPaths(among: all) + [wait?.unsummarized].compactMap(\.self)
    }

    /// A cut path among the other members, if they would be no majority after the loss of these.
    package func cutPath(afterLossOf lost: [NodeID]) -> Finding? {
        guard voters(without: lost).count < quorum else { return nil }
        return cutPaths(among: talkingMembers.filter { !lost.contains($0.id) }).first
    }

    /// A peer with a damaged log answers no other peer, whatever its paths are.
    private var talkingMembers: [StateReport] {
        reports.filter { members.contains($0.id) && $0.diskFault != .damaged }
    }

    /// The paths between two peers that answer this machine, but do not hear each other.
    private func cutPaths(among peers: [StateReport]) -> [Finding] {
        var left = peers
        var findings: [Finding] = []
        func cuts(of report: StateReport) -> [NodeID] {
            left.filter { report.isCut(from: $0) }.map(\.id)
        }
        while let worst = left.max(by: { cuts(of: $0).count < cuts(of: $1).count }),
            case let others = cuts(of: worst), !others.isEmpty
        {
            // A peer that is cut off from the leader is as good as down.
            let ids = [worst.id] + others
            let isFault = spareVoters == 0 || ids.contains { $0 == leaderReport?.id }
            findings.append(
                Finding(
                    isFault ? .fault : .warning, ids,
                    "the path between peer \(worst.id) and \(others.asPeers) is cut",
                    remedy: "check the firewalls, in both directions, and the keys and the timing"))
            left.removeAll { $0.id == worst.id }
        }
        return findings
    }

    /// Whether a peer is still trying its path to a peer that answers this machine.
    var isTryingPaths: Bool {
        reports.contains { $0.untried.contains { report(of: $0) != nil } }
    }
}

extension StateReport {
    /// Whether the peer is not drained, no witness, and can have the floating addresses.
    var wouldLead: Bool { !isDrained && priority != 0 && !isUnfit }

    fileprivate func isCut(from other: StateReport) -> Bool {
        unheard.contains(other.id) || other.unheard.contains(id)
    }
}
