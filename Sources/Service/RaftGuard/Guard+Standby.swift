internal import Raft

/// The part of the guard that runs a standby, which is a command that starts without a lease and
/// waits until its peer leads.
extension Guard {
    /// A retry of a failed cleanup, which runs while the command is on standby.
    struct Repeat: Hashable {
        let term: Term
        /// When to kill the cleanup.
        ///
        /// The value is `nil` once it has been killed.
        var limit: Instant?
    }

    /// The current run of the service, or `nil` while the guard is idle.
    var run: Run? {
        switch phase {
        case .idle: nil
        case .starting(let run), .running(let run, _), .terminating(let run, _, _),
            .killing(let run, _, _, _), .cleaning(let run, _, _):
            run
        }
    }

    /// Whether the current run is a standby, which is a command that has no lease yet.
    ///
    /// This stays true while the standby is being stopped.
    var isStandingBy: Bool { run?.isStandby == true }

    mutating func standBy(run number: UInt64, _ actions: inout [GuardAction]) {
        guard !isBusy else { return }
        var run = Run(term: .zero, leaseUntil: .distantFuture)
        // A standby has not acquired any of the leader's resources, so it needs no cleanup.
        run.isStandby = true
        run.isCleanedUp = true
        phase = .starting(run)
        actions.append(.spawnStandby(run: number))
    }

    /// Puts the standby command under a lease, and confirms this to `raftd` unless the lease is
    /// about to expire.
    mutating func lead(
        _ term: Term, _ leaseUntil: Instant, at now: Instant, _ actions: inout [GuardAction]
    ) {
        guard case .running(var run, _) = phase, run.isStandby, besideStandby == nil else {
            return
        }
        run.term = term
        run.leaseUntil = leaseUntil
        run.isStandby = false
        run.isCleanedUp = false
        phase = .running(run, plan.check.map { CheckSchedule($0, from: now) })
        restartChecks(at: now)
        guard now < leaseUntil - plan.noticeBeforeEnd else { return }
        guard !plan.holdsAddress else { return acquireAddress(at: now, &actions) }
        actions.append(.report(.started(term, process: run.process)))
    }

    mutating func repeatBesideStandby(
        after term: Term, at now: Instant, _ actions: inout [GuardAction]
    ) {
        guard besideStandby == nil else { return }
        besideStandby = Repeat(term: term, limit: now + GuardPlan.longestCleanup)
        actions.append(.spawn(.cleanup, term))
    }

    /// Kills the cleanup that is being retried during a standby, if it has run out of time.
    mutating func limitRepeat(at now: Instant, _ actions: inout [GuardAction]) {
        guard let limit = besideStandby?.limit, now >= limit else { return }
        besideStandby?.limit = nil
        actions.append(.kill(.cleanup))
    }

    /// Reports the outcome of a cleanup that was retried during a standby.
    ///
    /// `failure` is `nil` if the cleanup succeeded.
    mutating func endRepeat(_ failure: TaskFailure?, _ actions: inout [GuardAction]) {
        guard let ended = besideStandby.take() else { return }
        let failure = ended.limit == nil ? .tookTooLong : failure
        uncleanedTerm = failure == nil ? nil : ended.term
        if let failure { actions.append(.report(.cleanupFailed(failure))) }
        actions.append(.report(.repeated(hasSucceeded: failure == nil)))
    }
}
