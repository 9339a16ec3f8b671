package import Raft

/// Keeps a preferred peer from taking the leadership back too soon after trouble of its own.
///
/// Suppose that the service has worked on the preferred peer 2 for a day, and then fails whenever
/// it runs there. The first failure counts as an accident, so the service returns after the 30 s
/// that a leader always waits. The next failures add 10 s, 20 s, 40 s and so on. A healthy minute
/// on peer 2 erases them all.
///
/// Bad links are counted in the same way, but separately.
package struct PreferredPeerFailbackWait: Hashable, Sendable {
    private(set) var endAfterFailure = Instant.zero
    private var failureDelay = DoublingDelay()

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

    /// Returns whether this peer should set `Fitness.mustNotPreempt`.
    ///
    /// Poor links prevent a failback anyway, and the flag then keeps even a failing service away.
    /// An old failure must not do that, because this may be the only machine that works.
    package func isInForce(on node: RaftNode, at now: Instant) -> Bool {
        now < endAfterBadLinks || now < endAfterFailure && !node.hasPoorLinks
    }

    /// Records that the service works here, and must be called in every step while it does.
    mutating func recordHealthyRun(at now: Instant) {
        let since = workingSince ?? now
        workingSince = since
        guard now - since >= RunHistory.healthyRunLength else { return }
        forgetTrouble()
        forgivesNextFailure = true
    }

    mutating func restartHealthyMinute() { workingSince = nil }

    /// Records a failure of the service after which this peer tries to hand over.
    mutating func recordFailure(at now: Instant) {
        if !forgivesNextFailure { endAfterFailure = now + failureDelay.advance() }
        forgivesNextFailure = false
    }

    /// Records that this peer gives up the address, because the check of `--check-on all` fails.
    ///
    /// The check may reach its limit many times in one run, while no other machine can take over.
    /// Only the hand-over counts.
    package mutating func recordHandOverAfterFailedCheck(at now: Instant) {
        hasFailedAsLeader = true
        recordFailure(at: now)
    }

    /// Delays this peer's return to the leadership if its links keep costing it the lease.
    ///
    /// Call this in every step with `RaftServer.lastTermWithBadLinks`. The first such term counts as
    /// an accident. Each further one doubles the delay, but is no failure and delays no restart.
    package mutating func recordBadLinks(in term: Term, at now: Instant) {
        guard term > lastTermWithBadLinks else { return }
        lastTermWithBadLinks = term
        if hasHadBadLinks { endAfterBadLinks = now + linkDelay.advance() }
        hasHadBadLinks = true
    }

    /// Ends the hold, and lets the delays begin again at their shortest.
    mutating func forgetTrouble() {
        var fresh = PreferredPeerFailbackWait()
        fresh.lastTermWithBadLinks = lastTermWithBadLinks
        fresh.workingSince = workingSince
        self = fresh
    }
}
