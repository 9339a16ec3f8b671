internal import Raft
internal import RaftServer

/// Checks that a drain begins to stop the service only if the leader knows a willing follower that
/// has the log or is catching up.
///
/// The same holds for a leader that leaves the cluster. The checker judges by the history of the
/// leader's match indices, not by the leader's own measurements.
struct DrainChecker: Sendable {
    private struct Follower {
        var match = LogIndex.zero
        var hasWholeLog = false

        /// When the follower last had the whole log, or got more of it.
        var lastProgress: Instant?
    }

    private struct Leadership {
        let term: Term

        /// The end of the log that the leader was elected with.
        let inherited: LogIndex

        var followers: [NodeID: Follower] = [:]
    }

    /// A follower that has got no further for this long does not count as catching up.
    private static let longestStall = Duration.milliseconds(50)

    private var leaderships: [Int: Leadership] = [:]

    /// Checks a peer after a step of its server, in which it has logged these lines.
    mutating func check(_ node: RaftNode, _ log: [LogLine], of index: Int, at now: Instant)
        -> [String]
    {
        guard node.isLeader else { return [] }
        recordProgress(of: node, index, at: now)
        // Without a lease, no service runs that the hand-over could stop.
        guard node.isDrained || node.isLeaving, log.contains(where: { $0.event == "givesWay" }),
            node.canPostponeHandOver, node.lease(at: now) != nil
        else { return [] }
        let hasSuccessor = node.successors(at: now).contains { peer in
            guard let progress = leaderships[index]?.followers[peer]?.lastProgress else {
                return false
            }
            return now < progress + Self.longestStall
        }
        guard !hasSuccessor else { return [] }
        return ["it stops its service although no willing follower has the log or is catching up"]
    }

    private mutating func recordProgress(of node: RaftNode, _ index: Int, at now: Instant) {
        let term = node.durable.term
        let last = node.log.last.index
        if leaderships[index]?.term != term {
            var inherited = last
            while node.log[inherited]?.term == term { inherited = inherited.previous }
            leaderships[index] = Leadership(term: term, inherited: inherited)
        }
        guard var leadership = leaderships.removeValue(forKey: index) else { return }
        for (peer, match) in zip(node.others, node.matchIndices) {
            var follower = leadership.followers[peer] ?? Follower()
            // The first reply only reveals what the follower had before, which may be very old.
            let isRevealed =
                follower.lastProgress == nil && follower.match == .zero
                && match < leadership.inherited
            let hasGrown = match > follower.match && !isRevealed
            if hasGrown || match == last || follower.hasWholeLog { follower.lastProgress = now }
            follower.match = match
            follower.hasWholeLog = match == last
            leadership.followers[peer] = follower
        }
        leaderships[index] = leadership
    }
}
