internal import Raft

/// The command starts under a lease, and ends before that lease does.
extension Guard {
    /// When the state of the command next requires an action.
    var phaseDeadline: Instant? {
        switch phase {
        case .idle, .starting: nil
        case .running(let run, _) where run.isStandby: run.nextLook
        case .running(let run, let checks):
            min(termination(of: run), checks?.deadline ?? .distantFuture)
        case .terminating(let run, _, let killAt): min(killAt, lastInstant(of: run))
        case .killing(_, _, let next, _): next
        case .cleaning(let run, _, let limit): min(limit, cleanupLimit(of: run))
        }
    }

    /// When to ask the command to end, if there is no earlier order.
    func termination(of run: Run) -> Instant { run.leaseUntil - plan.noticeBeforeEnd }

    /// When to kill the command, whatever else is planned.
    private func lastInstant(of run: Run) -> Instant { run.leaseUntil - plan.killBeforeEnd }

    /// When a clean-up must have ended: before the lease ends, and before the guard of a dead
    /// daemon ends.
    private func cleanupLimit(of run: Run) -> Instant {
        min(run.leaseUntil, exitLimit ?? .distantFuture) - GuardPlan.margin
    }

    /// Runs the clean-up that a lost guard did not finish, or repeats one that has failed.
    ///
    /// No lease limits it, because this peer may no longer lead.
    mutating func cleanUp(
        after term: Term, isRepeat: Bool, at now: Instant, _ actions: inout [GuardAction]
    ) {
        guard !isBusy else { return }
        let limit = now + GuardPlan.longestCleanup
        let end = CommandEnd(nil, because: .ordered)
        phase = .cleaning(Run(term: term, leaseUntil: limit, isRepeat: isRepeat), end, limit: limit)
        actions.append(.spawn(.cleanup, term))
    }

    /// Starts the command, unless its lease is about to end.
    ///
    /// The daemon may have been held up after it sent the order.
    mutating func start(
        _ term: Term, _ until: Instant, at now: Instant, _ actions: inout [GuardAction]
    ) {
        guard !isBusy else { return }
        let run = Run(term: term, leaseUntil: until)
        guard now < termination(of: run) else {
            return actions.append(.report(.ended(term, CommandEnd(nil, because: .lease))))
        }
        phase = .starting(run)
        if plan.holdsAddress {
            takeAddress(at: now, &actions)
        } else {
            launch(term, at: now, &actions)
        }
    }

    /// Starts the service of a run that has its lease and its address.
    mutating func launch(_ term: Term, at now: Instant, _ actions: inout [GuardAction]) {
        switch plan.service {
        case .command: return actions.append(.spawn(.command, term))
        case .units:
            units.hasHealthCheck = plan.check != nil
            actions += units.start(in: term, at: now).map(GuardAction.unit)
        case .nothing: change { $0.exit = .status(0) }
        }
        note(.command, startedAs: 0, at: now, &actions)
    }

    /// Extends the lease of the command; an old order never shortens it.
    ///
    /// If the command was asked to end because of its lease, a new lease does not save it: it may
    /// be halfway through its end.
    mutating func extend(_ until: Instant) {
        if case .terminating(_, because: .lease, _) = phase { return }
        change { $0.leaseUntil = max($0.leaseUntil, until) }
    }

    mutating func stop(by limit: Instant, at now: Instant, _ actions: inout [GuardAction]) {
        change { $0.stopBy = min($0.stopBy ?? limit, limit) }
        switch phase {
        case .running(let run, let checks):
            terminate(run, checks, because: .ordered, killAt: limit, at: now, &actions)
        case .terminating(let run, let reason, let killAt):
            phase = .terminating(run, because: reason, killAt: min(killAt, limit))
        case .idle, .starting, .killing, .cleaning: break
        }
    }

    mutating func change(_ body: (inout Run) -> Void) {
        switch phase {
        case .idle: break
        case .starting(var run):
            body(&run)
            phase = .starting(run)
        case .running(var run, let checks):
            body(&run)
            phase = .running(run, checks)
        case .terminating(var run, let reason, let killAt):
            body(&run)
            phase = .terminating(run, because: reason, killAt: killAt)
        case .killing(var run, let reason, let next, let pause):
            body(&run)
            phase = .killing(run, because: reason, next: next, pause: pause)
        case .cleaning(var run, let end, let limit):
            body(&run)
            phase = .cleaning(run, end, limit: limit)
        }
    }

    /// Asks the command to end, and kills a running check, because it would only delay the end.
    mutating func terminate(
        _ run: Run, _ checks: CheckSchedule?, because reason: CommandEnd.Reason, killAt: Instant,
        at now: Instant, _ actions: inout [GuardAction]
    ) {
        phase = .terminating(run, because: reason, killAt: killAt)
        switch plan.service {
        case .command: actions.append(plan.stopsMainFirst ? .terminateMain : .terminateAll)
        case .units:
            actions += units.stop().map(GuardAction.unit)
            if !run.cause.isEmpty { actions.append(.report(.deactivating)) }
        case .nothing: return kill(run, because: reason, at: now, &actions)
        }
        if checks?.isRunning == true { actions.append(.kill(.check)) }
    }

    mutating func kill(
        _ run: Run, because reason: CommandEnd.Reason, at now: Instant,
        _ actions: inout [GuardAction]
    ) {
        let pause = GuardPlan.killPauses.lowerBound
        phase = .killing(run, because: reason, next: now + pause, pause: pause)
        if !units.isIdle { actions += units.kill(at: now).map(GuardAction.unit) }
        actions.append(.killAll)
    }

    /// Kills a clean-up that takes too long.
    ///
    /// The end is reported only when nothing is left of it.
    private mutating func giveUpCleanup(
        _ run: Run, _ end: CommandEnd, at now: Instant, _ actions: inout [GuardAction]
    ) {
        var run = run
        run.isCleanedUp = true
        noteCleanup(of: run, failure: .tookTooLong, &actions)
        kill(run, because: end.reason, at: now, &actions)
    }

    /// Kills what runs, without asking it to end first, because the daemon is dead.
    mutating func killUnlessEnded(at now: Instant, _ actions: inout [GuardAction]) {
        switch phase {
        case .starting(let run), .running(let run, _):
            kill(run, because: .ordered, at: now, &actions)
        case .terminating(let run, let reason, _): kill(run, because: reason, at: now, &actions)
        case .idle, .killing, .cleaning: break
        }
    }

    /// Does everything that is due.
    mutating func advance(at now: Instant, _ actions: inout [GuardAction]) {
        switch phase {
        case .idle, .starting: break
        case .running(let run, let checks): advance(run, checks, at: now, &actions)
        case .terminating(let run, let reason, let killAt):
            if now >= min(killAt, lastInstant(of: run)) {
                kill(run, because: reason, at: now, &actions)
            }
        case .killing(let run, let reason, let next, let pause) where now >= next:
            let longest = GuardPlan.killPauses.upperBound
            // A spared unit does not linger, so a hand-over waits for it as long as the lease holds.
            let longer = min(pause * 2, units.isSparing ? longest / 2 : longest)
            phase = .killing(run, because: reason, next: now + longer, pause: longer)
            actions.append(.killAll)
            // Together, the shorter pauses before this one are about as long as the longest.
            if pause < longest, longer == longest { actions.append(.report(.lingers(run.term))) }
        case .cleaning(let run, let end, let limit) where now >= min(limit, cleanupLimit(of: run)):
            giveUpCleanup(run, end, at: now, &actions)
        case .killing, .cleaning: break
        }
    }

    private mutating func advance(
        _ run: Run, _ checks: CheckSchedule?, at now: Instant, _ actions: inout [GuardAction]
    ) {
        guard now < termination(of: run) else {
            let last = lastInstant(of: run)
            return terminate(run, checks, because: .lease, killAt: last, at: now, &actions)
        }
        var run = run
        if now >= run.nextLook {
            run.nextLook = now + GuardPlan.lookInterval
            phase = .running(run, checks)
            actions.append(.look)
        }
        guard var checks else { return }
        let step = checks.advance(at: now)
        phase = .running(run, checks)
        switch step {
        case .start: actions.append(.spawn(.check, run.term))
        case .kill(let result):
            actions.append(.kill(.check))
            note(result, checks, of: run, at: now, &actions)
        case .nothing: break
        }
    }
}
