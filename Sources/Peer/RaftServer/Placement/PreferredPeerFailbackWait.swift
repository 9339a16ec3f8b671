internal import Raft

/// Keeps a preferred peer from taking the leadership back too soon after trouble of its own.
///
/// Suppose that the service has worked on the preferred peer 2 for a day, and then fails whenever
/// it runs there. The first failure counts as an accident, so the service returns after the 30 s
/// that a leader always waits. The next failures each add a `DelayAfterFailures`. A *healthy
/// minute*, in which the service works on peer 2 without a break, erases them all.
///
/// Bad links are counted separately, and add a `DoublingDelay`. They never cause a wait of hours,
/// because that wait keeps even a failing service away while the links are poor.
struct PreferredPeerFailbackWait: Hashable, Sendable {
    /// What a healthy minute erases.
    private struct Trouble: Hashable {
        var failureDelay = DelayAfterFailures()
        /// The term that began with a failback from a working spare, until it has had a failure.
        var failbackTerm: Term?
        var hasFailedAsLeader = false

        var hasHadBadLinks = false
        var linkDelay = DoublingDelay()
        var endAfterBadLinks = Instant.zero
    }

    private var trouble = Trouble()

    /// Whether this peer has had a healthy minute, and nothing has failed since.
    private var forgivesNextFailure = false

    /// When the current run first worked under the lease.
    ///
    /// The time for which a standby has waited, or a service has warmed up, proves nothing.
    private var workingSince: Instant?

    private var lastReportOfFailedSpare: Instant?

    // These two keep an event that repeats within a term from counting twice.
    private var lastArrivalTerm = Term.zero
    private var lastTermWithBadLinks = Term.zero

    var hasFailedAsLeader: Bool { trouble.hasFailedAsLeader }
    var endAfterBadLinks: Instant { trouble.endAfterBadLinks }

    /// Returns when the delay after the failures ends if nothing changes.
    ///
    /// The long waits protect a working spare, so they are suspended while the service fails on the
    /// leader. Under `--on-exit restart`, only a failback would move it away from there.
    func endAfterFailures(isLeaderFailing: Bool) -> Instant {
        isLeaderFailing ? trouble.failureDelay.endIfLeaderFails : trouble.failureDelay.end
    }

    mutating func record(_ event: RunEvent, at now: Instant) {
        switch event {
        case .worked(let time):
            // With a health check, the healthy minute begins with one pass, and ends with another.
            let since = workingSince ?? time
            workingSince = since
            guard time - since >= RunHistory.healthyRunLength else { return }
            trouble = Trouble()
            forgivesNextFailure = true
        case .stopped, .failed: workingSince = nil
        case .handsOverAfterFailure(let term): recordFailure(in: term, at: now)
        case .handsOverAfterFailedCheck(let term):
            trouble.hasFailedAsLeader = true
            recordFailure(in: term, at: now)
        case .guardRepaired:
            trouble = Trouble()
            forgivesNextFailure = false
        }
    }

    private mutating func recordFailure(in term: Term, at now: Instant) {
        if !forgivesNextFailure {
            let hasInterrupted = term == trouble.failbackTerm
            trouble.failureDelay.recordFailure(hasInterruptedWorkingSpare: hasInterrupted, at: now)
        }
        forgivesNextFailure = false
        trouble.failbackTerm = nil
    }

    /// Recognizes a failback that takes the service from a working spare to this preferred `peer`.
    ///
    /// Suppose that the service crashes 45 s after each start, on every machine. It fails on peer 2,
    /// and has run on peer 3 for 30 s when the preferred peer 1 takes it. Peer 3 only seemed to
    /// work. So a spare counts as working only if its run is proven, and the leaders have named no
    /// failure on any spare for a minute.
    mutating func observe(
        _ runs: RecentRuns, in source: PlacementEvent.Source, on peer: NodeID, at now: Instant
    ) {
        if runs.failedPeers.contains(where: { $0 != peer }) { lastReportOfFailedSpare = now }
        guard case .handOver(let leader, let term) = source, term.next > lastArrivalTerm,
            runs.isProven(on: leader),
            lastReportOfFailedSpare.map({ now - $0 >= RunHistory.healthyRunLength }) ?? true
        else { return }
        lastArrivalTerm = term.next
        // A hand-over before the end of the delay is an operator's transfer, and no failback.
        if now >= trouble.failureDelay.end { trouble.failbackTerm = term.next }
    }

    /// Delays this peer's return to the leadership if its links keep costing it the lease.
    ///
    /// The first such term counts as an accident. Each further one doubles the delay, but is no
    /// failure and delays no restart.
    mutating func recordBadLinks(in term: Term, at now: Instant) {
        guard term > lastTermWithBadLinks else { return }
        lastTermWithBadLinks = term
        if trouble.hasHadBadLinks { trouble.endAfterBadLinks = now + trouble.linkDelay.advance() }
        trouble.hasHadBadLinks = true
    }

    func assertInvariants(at now: Instant) {
        assert(
            !forgivesNextFailure || trouble.failureDelay.end == .zero && !hasFailedAsLeader,
            "only the first failure after a healthy minute is forgiven")
        assert(
            trouble.hasHadBadLinks || endAfterBadLinks == .zero,
            "the first term with bad links adds no delay")
        assert(
            trouble.failureDelay.end + RaftNode.preemptionDelay
                <= now + DelayAfterFailures.longestWait,
            "no failback waits for more than four hours")
    }
}
