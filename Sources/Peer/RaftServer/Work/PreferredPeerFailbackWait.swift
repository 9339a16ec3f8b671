package import Raft

/// Keeps a preferred peer from taking the leadership back too soon after trouble of its own.
///
/// Suppose that the service has worked on the preferred peer 2 for a day, and then fails whenever
/// it runs there. The first failure counts as an accident, so the service returns after the 30 s
/// that a leader always waits. The next failures each add a `DelayAfterFailures`. A healthy minute
/// on peer 2 erases them all.
///
/// Bad links are counted separately, and add a `DoublingDelay`. They never cause a wait of hours,
/// because they keep even a failing service away.
package struct PreferredPeerFailbackWait: Hashable, Sendable {
    private var failureDelay = DelayAfterFailures()

    /// The latest term that was passed to `recordArrivalFromWorkingSpare(for:at:)`.
    private var lastArrivalTerm = Term.zero

    /// The term that began with a failback from a working spare, until a failure is counted in it.
    private var failbackTerm: Term?

    /// Whether nothing has failed since the last healthy minute.
    private var forgivesNextFailure = false

    /// Whether the check of `--check-on all` has cost this peer the address since its last healthy
    /// minute.
    private(set) var hasFailedAsLeader = false

    private(set) var endAfterBadLinks = Instant.zero
    private var linkDelay = DoublingDelay()

    /// Whether this peer has had bad links since its last healthy minute.
    private var hasHadBadLinks = false

    /// The latest term that was passed to `recordBadLinks(in:at:)`.
    private var lastTermWithBadLinks = Term.zero

    /// When the current run first worked under the lease.
    ///
    /// The time for which a standby has waited, or a service has warmed up, proves nothing.
    private var workingSince: Instant?

    /// Returns when the wait ends if nothing changes.
    ///
    /// The long waits protect a working spare, so they lapse while the service fails on the leader.
    /// Under `--on-exit restart`, only a failback would move it away from there.
    package func end(on node: RaftNode) -> Instant {
        let lastFailedPeer = node.host.recentRuns?.failedPeers.last
        let isSpareFailing =
            lastFailedPeer != nil && lastFailedPeer == node.leader && !node.isLeader
        return max(
            isSpareFailing ? failureDelay.endIfSpareFails : failureDelay.end, endAfterBadLinks)
    }

    /// Returns whether this peer should set `Fitness.mustNotPreempt`.
    ///
    /// Poor links prevent a failback anyway, and the flag then keeps even a failing service away.
    /// An old failure must not do that, because this may be the only machine that works.
    package func isInForce(on node: RaftNode, at now: Instant) -> Bool {
        now < endAfterBadLinks || now < end(on: node) && !node.hasPoorLinks
    }

    /// Takes note of the peer's hand-overs and links, and must be called in every step.
    package mutating func observe<Machine>(_ peer: borrowing RaftServer<Machine>, at now: Instant) {
        recordArrivalFromWorkingSpare(for: peer.failbackArrival.term, at: now)
        recordBadLinks(in: peer.lastTermWithBadLinks, at: now)
    }

    /// Records until when the service is known to have worked here.
    ///
    /// Call this in every step while the service works. With a health check, the healthy minute
    /// thus begins with one pass, and ends with another.
    mutating func recordHealthyRun(until time: Instant) {
        let since = workingSince ?? time
        workingSince = since
        guard time - since >= RunHistory.healthyRunLength else { return }
        forgetTrouble()
        forgivesNextFailure = true
    }

    mutating func restartHealthyMinute() { workingSince = nil }

    /// Records that a working spare has handed over to this peer.
    ///
    /// A hand-over before the end of the wait is an operator's transfer, and no failback.
    private mutating func recordArrivalFromWorkingSpare(for term: Term, at now: Instant) {
        guard term > lastArrivalTerm else { return }
        lastArrivalTerm = term
        if now >= failureDelay.end { failbackTerm = term }
    }

    /// Records a failure of the service after which this peer tries to hand over.
    mutating func recordFailure(in term: Term, at now: Instant) {
        if !forgivesNextFailure {
            failureDelay.recordFailure(hasInterruptedWorkingSpare: term == failbackTerm, at: now)
        }
        forgivesNextFailure = false
        failbackTerm = nil
    }

    /// Records that this peer gives up the address, because the check of `--check-on all` fails.
    ///
    /// The check may reach its limit many times in one run, while no other machine can take over.
    /// Only the hand-over counts.
    package mutating func recordHandOverAfterFailedCheck(in term: Term, at now: Instant) {
        hasFailedAsLeader = true
        recordFailure(in: term, at: now)
    }

    /// Delays this peer's return to the leadership if its links keep costing it the lease.
    ///
    /// The first such term counts as an accident. Each further one doubles the delay, but is no
    /// failure and delays no restart.
    mutating func recordBadLinks(in term: Term, at now: Instant) {
        guard term > lastTermWithBadLinks else { return }
        lastTermWithBadLinks = term
        if hasHadBadLinks { endAfterBadLinks = now + linkDelay.advance() }
        hasHadBadLinks = true
    }

    /// Ends the wait, and lets the delays begin again at their shortest.
    mutating func forgetTrouble() {
        var fresh = PreferredPeerFailbackWait()
        fresh.lastTermWithBadLinks = lastTermWithBadLinks
        fresh.lastArrivalTerm = lastArrivalTerm
        fresh.workingSince = workingSince
        self = fresh
    }
}
