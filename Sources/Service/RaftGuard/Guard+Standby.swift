internal import Raft

/// The part of the guard that manages a standby.
///
/// A standby is the service's command, started in advance without a lease. It waits until this peer
/// becomes the leader.
extension Guard {
    /// A retry of a failed cleanup, which runs while the command is on standby.
    struct CleanupRetry: Hashable {
        let term: Term
        /// When to kill the cleanup.
        ///
        /// The value is `nil` once it has been killed.
        var killAt: Instant?
    }

    /// The current run of the service, or `nil` while the guard is idle.
    var run: ServiceRun? {
        switch phase {
        case .idle: nil
        case .starting(let run), .running(let run, _), .terminating(let run, _, _),
            .killing(let run, _, _, _), .cleaning(let run, _, _):
            run
        }
    }

    /// Whether the command runs as a standby, which means that it was started in advance and has no
    /// lease yet.
    ///
    /// This stays true while the standby is being stopped.
    var isStandingBy: Bool { run?.isStandby == true }

    mutating func startStandby(run number: UInt64, _ actions: inout [GuardAction]) {
        guard !isBusy else { return }
        var run = ServiceRun(term: .zero, leaseUntil: .distantFuture)
        // A standby has not acquired any of the leader's resources, so it needs no cleanup.
        run.isStandby = true
        run.skipsCleanup = true
        phase = .starting(run)
        actions.append(.spawnStandby(run: number))
    }

    /// Gives the leader's lease to the command that has been waiting on standby.
    ///
    /// The guard confirms the start to `raftd`, unless the lease is about to expire.
    mutating func promoteStandby(
        _ term: Term, _ leaseUntil: Instant, at now: Instant, _ actions: inout [GuardAction]
    ) {
        guard case .running(var run, _) = phase, run.isStandby, cleanupDuringStandby == nil else {
            return
        }
        run.term = term
        run.leaseUntil = leaseUntil
        run.isStandby = false
        run.skipsCleanup = false
        phase = .running(run, plan.check.map { HealthCheckSchedule($0, from: now) })
        restartHealthChecks(at: now)
        guard now < stopSignalTime(of: run) else { return }
        guard !plan.holdsAddress else { return acquireAddress(at: now, &actions) }
        actions.append(.report(.started(term, process: run.process)))
    }

    mutating func retryCleanupDuringStandby(
        after term: Term, at now: Instant, _ actions: inout [GuardAction]
    ) {
        guard cleanupDuringStandby == nil else { return }
        cleanupDuringStandby = CleanupRetry(term: term, killAt: now + GuardPlan.cleanupTimeout)
        actions.append(.spawn(.cleanup, term))
    }

    /// Kills a retried cleanup that has run out of time while the command is on standby.
    mutating func killOverdueCleanupRetry(at now: Instant, _ actions: inout [GuardAction]) {
        guard let killAt = cleanupDuringStandby?.killAt, now >= killAt else { return }
        cleanupDuringStandby?.killAt = nil
        actions.append(.kill(.cleanup))
    }
}
