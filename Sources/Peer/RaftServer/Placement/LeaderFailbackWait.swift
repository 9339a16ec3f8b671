internal import Raft

/// What a peer remembers of the failures on one preferred peer, for the time when it leads itself.
///
/// A preferred peer normally delays its own return, in its `PreferredPeerFailbackWait`. Under
/// `--on-exit exit` it forgets that delay with each failure, so the other peers have to remember.
/// Otherwise a broken peer 2 would take the service away from peer 1 every 30 s.
///
/// Everything is forgotten once the service has worked on the preferred peer for a minute.
struct LeaderFailbackWait: Hashable, Sendable {
    private struct Failback: Hashable {
        let hasInterruptedWorkingSpare: Bool
    }

    /// How often the service has left the preferred peer after a failure.
    ///
    /// `RecentRuns` cannot tell, because it also lists each restart by systemd.
    private(set) var departuresAfterFailure = 0

    private var delay = DelayAfterFailures()

    /// The last failback, unless its failure has been counted.
    private var openFailback: Failback?

    /// The latest term that the preferred peer is known to have led.
    private var lastLedTerm = Term.zero
    private var lastFailedTerm = Term.zero

    /// Since when the service is known to work on the preferred peer.
    private var workingSince: Instant?

    /// The earliest time of the next failback.
    var end: Instant { delay.end == .zero ? .zero : delay.end + RaftNode.preemptionDelay }

    mutating func recordFailback(interruptsWorkingSpare: Bool) {
        openFailback = Failback(hasInterruptedWorkingSpare: interruptsWorkingSpare)
        workingSince = nil
    }

    /// Records that the preferred peer has taken the service from a working spare.
    ///
    /// That may have been another spare, and this one may lead next. Before the end of the delay,
    /// the cause was an operator's transfer.
    mutating func recordArrivalFromWorkingSpare(at now: Instant) {
        if now >= delay.end { recordFailback(interruptsWorkingSpare: true) }
    }

    mutating func recordLeadership(in term: Term) { lastLedTerm = max(lastLedTerm, term) }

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
        if runs.isProven(on: peer) {
            let since = workingSince ?? now
            workingSince = since
            if now - since >= max(RunHistory.healthyRunLength, longestStart) { forgetFailures() }
            return
        }
        workingSince = nil
        // The delay must not run out while systemd is still restarting a unit there.
        if !isLeading, runs.failedPeers.contains(peer) { recordDeparture(at: now) }
    }

    private mutating func recordDeparture(at now: Instant) {
        if lastFailedTerm < lastLedTerm { departuresAfterFailure += 1 }
        lastFailedTerm = lastLedTerm
        guard let failback = openFailback else { return }
        openFailback = nil
        delay.recordFailure(
            hasInterruptedWorkingSpare: failback.hasInterruptedWorkingSpare, at: now)
    }

    private mutating func forgetFailures() {
        var fresh = LeaderFailbackWait()
        fresh.lastLedTerm = lastLedTerm
        self = fresh
    }
}
