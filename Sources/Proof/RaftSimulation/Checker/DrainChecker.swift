internal import Raft
internal import RaftServer

/// Checks that a drained leader stops its service only if a follower is ready to take over.
///
/// A drained peer is one that an operator has asked not to lead. A follower is ready if it is
/// willing to lead, and has the whole log or is catching up. The same rule applies to a leader that
/// is leaving the cluster.
///
/// The checker measures each follower's progress from the match indices, instead of trusting the
/// leader's own measurements.
struct DrainChecker: Sendable {
    private struct FollowerProgress {
        var match = LogIndex.zero
        var hasWholeLog = false

        /// The last time at which the follower had the whole log or received more of it, or `nil`
        /// if that has not happened yet.
        var lastProgress: Instant?
    }

    private struct ReplicationProgress {
        let term: Term

        /// The index of the last entry that the leader had when it was elected.
        let inherited: LogIndex

        var followers: [NodeID: FollowerProgress] = [:]
    }

    /// A follower that has made no progress for this long does not count as catching up.
    private static let longestStall = Duration.milliseconds(50)

    /// The progress of the followers in each peer's latest term as leader, by machine index.
    private var leaderships: [Int: ReplicationProgress] = [:]

    /// Checks that a follower is ready to take over when a leader begins a hand-over.
    ///
    /// The check applies only to a leader that is drained or is leaving the cluster. The hand-over
    /// is detected from `log`, the lines that the leader has logged in this step.
    mutating func checkSuccessorIsReady(
        _ node: RaftNode, _ log: [LogLine], of index: Int, at now: Instant
    )
        -> [String]
    {
        guard node.isLeader else { return [] }
        recordProgress(of: node, index, at: now)
        // Without a lease, no service is running that the hand-over could stop.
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
            leaderships[index] = ReplicationProgress(term: term, inherited: inherited)
        }
        guard var leadership = leaderships.removeValue(forKey: index) else { return }
        for (peer, match) in zip(node.others, node.matchIndices) {
            var follower = leadership.followers[peer] ?? FollowerProgress()
            // The first reply only reveals what the follower already had, which may be very old, so
            // it does not count as progress.
            let isFirstReply =
                follower.lastProgress == nil && follower.match == .zero
                && match < leadership.inherited
            let hasGrown = match > follower.match && !isFirstReply
            if hasGrown || match == last || follower.hasWholeLog { follower.lastProgress = now }
            follower.match = match
            follower.hasWholeLog = match == last
            leadership.followers[peer] = follower
        }
        leaderships[index] = leadership
    }
}
