internal import Raft

/// Lets a preferred peer recognize a hand-over that takes the service from a working spare.
///
/// Suppose that the service crashes 45 s after each start, on every machine. It fails on peer 2,
/// and has run on peer 3 for 30 s when the preferred peer 1 takes it. Peer 3 only seemed to work. So
/// a spare counts as working only if the service has failed on no other spare for a minute.
struct FailbackArrival: Hashable, Sendable {
    /// The latest term for which a working spare has handed over to this peer.
    private(set) var term = Term.zero

    private var lastReportOfFailedSpare: Instant?

    /// Records what the leader says about the recent runs to the preferred `peer`.
    mutating func update(_ runs: RecentRuns, in message: Message, on peer: NodeID, at now: Instant)
    {
        if runs.failedPeers.contains(where: { $0 != peer }) { lastReportOfFailedSpare = now }
        guard case .timeoutNow(let request) = message,
            runs == RecentRuns(lastWorkingPeer: request.leader),
            lastReportOfFailedSpare.map({ now - $0 >= RunHistory.healthyRunLength }) ?? true
        else { return }
        term = request.term.next
    }
}
