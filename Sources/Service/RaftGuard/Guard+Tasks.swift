internal import Raft

/// The guard's reactions to the processes that it started.
extension Guard {
    mutating func note(
        _ task: GuardTask, startedAs process: UInt32, at now: Instant,
        _ actions: inout [GuardAction]
    ) {
        guard task == .command, case .starting(let run) = phase else { return }
        let isActivating = plan.service == .units
        actions.append(
            .report(isActivating ? .activating(run.term) : .started(run.term, process: process)))
        let check = run.isStandby || machineChecks != nil ? nil : plan.check
        phase = .running(run, check.map { CheckSchedule($0, from: now) })
        if check != nil { restartChecks(at: now) }
        change { ($0.nextLook, $0.process) = (now + GuardPlan.lookInterval, process) }
        if let stopBy = run.stopBy { stop(by: stopBy, at: now, &actions) }
    }

    mutating func note(
        _ task: GuardTask, failedWith errno: UInt32, at now: Instant,
        _ actions: inout [GuardAction]
    ) {
        switch (task, phase) {
        case (.command, .starting(let run)):
            phase = .idle
            releaseAddress(&actions)
            actions.append(.report(.cannotStart(run.term, errno: errno)))
        case (.check, .running(let run, var checks?)):
            let failure = TaskFailure.couldNotStart(errno: errno)
            note(checks.finish(failure, at: now), checks, of: run, at: now, &actions)
        case (.cleanup, .cleaning(let run, let end, _)):
            noteCleanup(of: run, failure: .couldNotStart(errno: errno), &actions)
            finish(run, end, &actions)
        case (.command, _), (.check, _), (.cleanup, _): break
        }
    }

    mutating func note(
        _ task: GuardTask, endedWith end: ProcessEnd, at now: Instant,
        _ actions: inout [GuardAction]
    ) {
        switch (task, phase) {
        case (.command, _): noteCommand(end, at: now, &actions)
        case (.check, .running(let run, var checks?)):
            note(checks.finish(TaskFailure(end), at: now), checks, of: run, at: now, &actions)
        case (.cleanup, .cleaning(let run, let commandEnd, _)):
            noteCleanup(of: run, failure: TaskFailure(end), &actions)
            finish(run, commandEnd, &actions)
        case (.check, _), (.cleanup, _): break
        }
    }

    /// Handles the end of the command's main process: everything that it started has to end, too.
    ///
    /// If the command was asked to end, the rest may use all the time that is left. The main
    /// process may only be a shell that started the service.
    private mutating func noteCommand(
        _ end: ProcessEnd, at now: Instant, _ actions: inout [GuardAction]
    ) {
        change { $0.exit = end }
        switch phase {
        case .running(let run, _): kill(run, because: .itself, at: now, &actions)
        case .terminating: if plan.stopsMainFirst { actions.append(.terminateAll) }
        case .idle, .starting, .killing, .cleaning: break
        }
    }

    /// Begins the checks anew; they run only while all units are active, and not during a pause.
    mutating func restartChecks(at now: Instant) {
        let isPaused = units.isPaused
        machineChecks?.restart(isSuspended: isPaused, at: now)
        guard case .running(let run, var checks?) = phase else { return }
        checks.restart(isSuspended: isPaused || plan.service == .units && !units.areActive, at: now)
        if keepsGrace { checks.keepGrace() }
        phase = .running(run, checks)
    }

    mutating func keepGrace(_ isOn: Bool) {
        keepsGrace = isOn
        guard isOn, case .running(let run, var checks?) = phase else { return }
        checks.keepGrace()
        phase = .running(run, checks)
    }

    /// Reports a command that a signal has stopped, and reports again when it continues.
    mutating func note(stopped process: UInt32?, _ actions: inout [GuardAction]) {
        guard case .running(let run, _) = phase, run.stopped != process else { return }
        change { $0.stopped = process }
        actions.append(.report(.stopped(process: process)))
    }

    mutating func note(
        _ result: CheckResult?, _ checks: CheckSchedule, of run: Run, at now: Instant,
        _ actions: inout [GuardAction]
    ) {
        if let result { actions.append(.report(.checked(result))) }
        phase = .running(run, checks)
        guard checks.hasFailed else { return }
        terminate(run, checks, because: .check, killAt: now + plan.grace, at: now, &actions)
    }

    mutating func noteAllGone(at now: Instant, _ actions: inout [GuardAction]) {
        guard units.isIdle else { return }
        let (run, reason): (Run, CommandEnd.Reason)
        switch phase {
        case .killing(let last, let cause, _, _):
            run = last
            reason = cause
        case .terminating(let last, let cause, _) where last.exit != nil:
            run = last
            reason = cause
        case .idle, .starting, .running, .terminating, .cleaning: return
        }
        releaseAddress(&actions)
        let end = CommandEnd(
            run.exit, because: reason, leavingOthers: run.hasLeftOthers, cause: run.cause)
        guard plan.hasCleanup, !run.isCleanedUp else { return finish(run, end, &actions) }
        phase = .cleaning(run, end, limit: now + GuardPlan.longestCleanup)
        actions += [.report(.cleaning(run.term)), .spawn(.cleanup, run.term)]
    }

    /// Notes the outcome of a clean-up; `failure` is `nil` if it has succeeded.
    mutating func noteCleanup(of run: Run, failure: TaskFailure?, _ actions: inout [GuardAction]) {
        uncleanedTerm = failure == nil ? nil : run.term
        if let failure { actions.append(.report(.cleanupFailed(failure))) }
    }

    private mutating func finish(
        _ run: Run, _ end: CommandEnd, _ actions: inout [GuardAction]
    ) {
        phase = .idle
        guard !run.isRepeat else {
            return actions.append(.report(.repeated(hasSucceeded: uncleanedTerm == nil)))
        }
        // Before this guard is ready, it cleans up after a lost one: the report that it is ready
        // also says that the lost guard's command has ended.
        if isReady { actions.append(.report(.ended(run.term, end))) }
    }
}
