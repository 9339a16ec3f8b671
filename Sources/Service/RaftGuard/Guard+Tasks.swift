internal import Raft

/// The part of the guard that reacts when the command, a health check or a cleanup starts or ends.
extension Guard {
    /// Enters the running phase once the service has been launched, and schedules its health
    /// checks.
    ///
    /// The start of a check or a cleanup needs no reaction.
    mutating func handleTaskStart(
        _ task: GuardTask, startedAs process: UInt32, at now: Instant,
        _ actions: inout [GuardAction]
    ) {
        guard task == .command, case .starting(let run) = phase else { return }
        let isActivating = plan.service == .units
        actions.append(
            .report(isActivating ? .activating(run.term) : .started(run.term, process: process)))
        let needsOwnChecks = !run.isStandby && machineChecks == nil
        let check = needsOwnChecks ? plan.check : nil
        phase = .running(run, check.map { HealthCheckSchedule($0, from: now) })
        if check != nil { restartHealthChecks(at: now) }
        machineChecks?.beginExtraChecks(at: now)
        updateRun { run in
            run.nextSuspensionCheck = now + GuardPlan.suspensionCheckInterval
            run.process = process
        }
        if let stopBy = run.stopBy { stopService(by: stopBy, at: now, &actions) }
    }

    /// Ends a run whose command could not be started.
    mutating func handleCommandSpawnFailure(_ errno: UInt32, _ actions: inout [GuardAction]) {
        guard case .starting(let run) = phase else { return }
        phase = .idle
        releaseAddress(&actions)
        actions.append(.report(.cannotStart(run.term, errno: errno)))
    }

    /// Handles a health check that has exited or could not be started.
    ///
    /// `failure` is `nil` if the check passed.
    mutating func handleCheckEnd(
        _ failure: TaskFailure?, at now: Instant, _ actions: inout [GuardAction]
    ) {
        if machineChecks != nil {
            let result = machineChecks?.recordCheckEnd(failure, at: now)
            actions += machineChecks?.takeReports(of: result) ?? []
        } else if case .running(let run, var schedule?) = phase {
            let result = schedule.recordCheckEnd(failure, at: now)
            applyHealthCheckResult(result, schedule, of: run, at: now, &actions)
        }
    }

    /// Handles a cleanup that has exited or could not be started.
    ///
    /// `failure` is `nil` if the cleanup succeeded.
    mutating func handleCleanupEnd(_ failure: TaskFailure?, _ actions: inout [GuardAction]) {
        if let retry = cleanupDuringStandby.take() {
            let failure = retry.killAt == nil ? .tookTooLong : failure
            recordCleanupOutcome(after: retry.term, failure: failure, &actions)
            actions.append(.report(.cleanupRetryEnded(hasSucceeded: failure == nil)))
        } else if case .cleaning(let run, let end, _) = phase {
            recordCleanupOutcome(after: run.term, failure: failure, &actions)
            finishRun(run, end, &actions)
        }
    }

    /// Handles the exit of the command's main process, and makes sure that its other processes end
    /// too.
    ///
    /// After an unexpected exit, the other processes are killed immediately.
    ///
    /// During a requested stop, they get the rest of the stop timeout. The main process may have
    /// been only a shell, and the real service may still be shutting down.
    mutating func handleCommandExit(
        _ end: ProcessEnd, at now: Instant, _ actions: inout [GuardAction]
    ) {
        updateRun { $0.exit = end }
        switch phase {
        case .running(let run, _): beginKillingService(run, because: .itself, at: now, &actions)
        case .terminating: if plan.stopsMainFirst { actions.append(.terminateAll) }
        case .idle, .starting, .killing, .cleaning: break
        }
    }

    /// Restarts the health checks with a new grace period.
    ///
    /// The service's own checks stay disabled while the peer is paused, or while any of its units is
    /// not active.
    mutating func restartHealthChecks(at now: Instant) {
        let isPaused = units.isPaused
        guard case .running(let run, var schedule?) = phase else { return }
        let isWaitingForUnits = plan.service == .units && !units.areActive
        schedule.restart(isDisabled: isPaused || isWaitingForUnits, at: now)
        if keepsFullGracePeriod { schedule.keepFullGracePeriod() }
        phase = .running(run, schedule)
    }

    mutating func setKeepsFullGracePeriod(_ isOn: Bool) {
        keepsFullGracePeriod = isOn
        guard isOn, case .running(let run, var schedule?) = phase else { return }
        schedule.keepFullGracePeriod()
        phase = .running(run, schedule)
    }

    /// Reports to `raftd` that a signal such as SIGSTOP has suspended a process of the command.
    ///
    /// If `process` is `nil`, the report says that the command is running again.
    mutating func reportSuspendedProcess(
        _ process: UInt32?, at now: Instant, _ actions: inout [GuardAction]
    ) {
        updateRun { $0.nextSuspensionCheck = now + GuardPlan.suspensionCheckInterval }
        guard case .running(let run, _) = phase, run.suspendedProcess != process else { return }
        updateRun { $0.suspendedProcess = process }
        actions.append(.report(.suspended(process: process)))
    }

    /// Reports a health check's result to `raftd`, and stops the service if the check has failed
    /// too many times in a row.
    ///
    /// The result has already been recorded in `schedule`.
    mutating func applyHealthCheckResult(
        _ result: HealthCheckResult?, _ schedule: HealthCheckSchedule, of run: ServiceRun,
        at now: Instant,
        _ actions: inout [GuardAction]
    ) {
        var schedule = schedule
        actions += schedule.takeReports(of: result)
        phase = .running(run, schedule)
        guard schedule.hasReachedFailureLimit else { return }
        beginGracefulStop(
            run, schedule, because: .check, killAt: now + plan.stopGrace, at: now, &actions)
    }

    /// Removes the floating addresses and starts the cleanup, once all processes of an ending
    /// service have exited.
    ///
    /// If no cleanup has to run, the run is finished immediately.
    mutating func handleAllDescendantsExited(at now: Instant, _ actions: inout [GuardAction]) {
        guard units.haveEnded else { return }
        let run: ServiceRun
        let reason: CommandEnd.RunEndReason
        switch phase {
        case .killing(let endingRun, let endReason, _, _):
            run = endingRun
            reason = endReason
        case .terminating(let endingRun, let endReason, _) where endingRun.exit != nil:
            run = endingRun
            reason = endReason
        case .idle, .starting, .running, .terminating, .cleaning: return
        }
        releaseAddress(&actions)
        var end = CommandEnd(
            run.exit, because: reason, leavingOthers: run.hasLeftProcessesRunning,
            cause: run.endCause, unit: run.endedUnit)
        end.hasStopTimedOut = run.hasStopTimedOut && reason == .ordered
        guard plan.hasCleanup, !run.skipsCleanup else { return finishRun(run, end, &actions) }
        phase = .cleaning(run, end, limit: now + GuardPlan.cleanupTimeout)
        actions += [.report(.cleaning(run.term)), .spawn(.cleanup, run.term)]
    }

    /// Records the outcome of a cleanup, and reports a failure to `raftd`.
    ///
    /// `failure` is `nil` if the cleanup succeeded.
    mutating func recordCleanupOutcome(
        after term: Term, failure: TaskFailure?, _ actions: inout [GuardAction]
    ) {
        failedCleanupTerm = failure == nil ? nil : term
        if let failure { actions.append(.report(.cleanupFailed(failure))) }
    }

    /// Returns to the idle phase, and reports to `raftd` that the run has ended.
    private mutating func finishRun(
        _ run: ServiceRun, _ end: CommandEnd, _ actions: inout [GuardAction]
    ) {
        phase = .idle
        guard !run.isCleanupRetry else {
            return actions.append(
                .report(.cleanupRetryEnded(hasSucceeded: failedCleanupTerm == nil)))
        }
        // A guard that is not ready yet was cleaning up after the previous guard. Its `ready`
        // report also tells `raftd` that the previous guard's service has ended.
        if isReady { actions.append(.report(.ended(run.term, end))) }
    }
}
