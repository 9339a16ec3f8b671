internal import Raft

/// Makes a leader wait longer after each failback to one peer that has ended with a failure.
///
/// A preferred peer normally delays its own return, in its `PreferredPeerFailbackWait`. Under
/// `--on-exit exit` it forgets that delay with each failure, so the peer that hands over to it has
/// to remember. Otherwise a broken peer 2 would take the service away from peer 1 every 30 s.
/// Instead, peer 1 waits 40 s, 50 s, 70 s and so on, until the service has worked on peer 2 for a
/// minute.
struct LeaderFailbackWait: Hashable, Sendable {
    /// The earliest time of the next failback.
    private(set) var end = Instant.zero

    private var delay = DoublingDelay()

    /// Whether no failure has been counted since the last failback.
    private var awaitsOutcome = false

    /// Since when the service is known to work on the preferred peer.
    private var workingSince: Instant?

    mutating func recordFailback() {
        awaitsOutcome = true
        workingSince = nil
    }

    /// Records what another leader says about the recent runs on the preferred `peer`.
    ///
    /// Suppose that the start period is 90 s, and that the service passes its first checks and then
    /// hangs. It counts as working until it is stopped after 93 s, which must not reset the delay.
    /// So the healthy minute lasts at least for `longestStart`.
    ///
    /// `isLeading` says that the runs come from a heartbeat of `peer` itself.
    mutating func update(
        _ runs: RecentRuns, on peer: NodeID, isLeading: Bool, longestStart: Duration,
        at now: Instant
    ) {
        if runs == RecentRuns(lastWorkingPeer: peer) {
            let since = workingSince ?? now
            workingSince = since
            if now - since >= max(RunHistory.healthyRunLength, longestStart) {
                self = LeaderFailbackWait()
            }
            return
        }
        workingSince = nil
        // The delay must not run out while systemd is still restarting a unit there.
        guard awaitsOutcome, !isLeading, runs.failedPeers.contains(peer) else { return }
        awaitsOutcome = false
        end = now + delay.advance() + RaftNode.preemptionDelay
    }
}
