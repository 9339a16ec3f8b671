internal import Raft

/// A standby runs without a lease, until the daemon orders it to lead.
extension Guard {
    /// A repeat of the clean-up that runs beside a standby.
    struct Repeat: Hashable {
        let term: Term
        /// When to kill it; `nil` after the kill.
        var limit: Instant?
    }

    /// The run that the guard is busy with, if any.
    var run: Run? {
        switch phase {
        case .idle: nil
        case .starting(let run), .running(let run, _), .terminating(let run, _, _),
            .killing(let run, _, _, _), .cleaning(let run, _, _):
            run
        }
    }

    /// Whether the command runs without a lease, or a part of it does.
    var isStandingBy: Bool { run?.isStandby == true }

    mutating func standBy(run number: UInt64, _ actions: inout [GuardAction]) {
        guard !isBusy else { return }
        var run = Run(term: .zero, leaseUntil: .distantFuture)
        // A standby has taken nothing that belongs to the leader, so it needs no clean-up.
        run.isStandby = true
        run.isCleanedUp = true
        phase = .starting(run)
        actions.append(.spawnStandby(run: number))
    }

    /// Puts the standby under a lease, and confirms that unless the lease is about to end.
    mutating func lead(
        _ term: Term, _ until: Instant, at now: Instant, _ actions: inout [GuardAction]
    ) {
        guard case .running(var run, _) = phase, run.isStandby, besideStandby == nil else {
            return
        }
        run.term = term
        run.leaseUntil = until
        run.isStandby = false
        run.isCleanedUp = false
        phase = .running(run, plan.check.map { CheckSchedule($0, from: now) })
        restartChecks(at: now)
        guard now < until - plan.noticeBeforeEnd else { return }
        guard !plan.holdsAddress else { return takeAddress(at: now, &actions) }
        actions.append(.report(.started(term, process: run.process)))
    }

    mutating func repeatBesideStandby(
        after term: Term, at now: Instant, _ actions: inout [GuardAction]
    ) {
        guard besideStandby == nil else { return }
        besideStandby = Repeat(term: term, limit: now + GuardPlan.longestCleanup)
        actions.append(.spawn(.cleanup, term))
    }

    /// Kills a repeat beside the standby that takes too long.
    mutating func limitRepeat(at now: Instant, _ actions: inout [GuardAction]) {
        guard let limit = besideStandby?.limit, now >= limit else { return }
        besideStandby?.limit = nil
        actions.append(.kill(.cleanup))
    }

    /// Notes the end of a repeat beside the standby; `failure` is `nil` if it has succeeded.
    mutating func endRepeat(_ failure: TaskFailure?, _ actions: inout [GuardAction]) {
        guard let ended = besideStandby.take() else { return }
        let failure = ended.limit == nil ? .tookTooLong : failure
        uncleanedTerm = failure == nil ? nil : ended.term
        if let failure { actions.append(.report(.cleanupFailed(failure))) }
        actions.append(.report(.repeated(hasSucceeded: failure == nil)))
    }
}
