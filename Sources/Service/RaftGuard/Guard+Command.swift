internal import Raft

/// The part of the guard that starts the service under a lease, and ends the service before the
/// lease expires.
extension Guard {
    /// The time at which the guard must next act on the service, for example to stop or kill it.
    ///
    /// The value is `nil` if the current phase has no time limit.
    var phaseDeadline: Instant? {
        switch phase {
        case .idle, .starting: nil
        case .running(let run, _) where run.isStandby: run.nextSuspensionCheck
        case .running(let run, let schedule):
            min(stopSignalTime(of: run), schedule?.deadline ?? .distantFuture)
        case .terminating(let run, _, let killAt): min(killAt, latestKillTime(of: run))
        case .killing(_, _, let next, _): next
        case .cleaning(let run, _, let limit): min(limit, cleanupDeadline(of: run))
        }
    }

    /// Returns when to send the stop signal if the lease is not extended in time.
    ///
    /// The service must be gone before its lease expires, because another peer may start the
    /// service from then on. Suppose that peer 1 leads with an election timeout of 300 ms, and is
    /// cut off from peers 2 and 3. Its lease is no longer extended, and expires at 1,000 ms.
    ///
    /// - At 940 ms, the guard sends SIGTERM, which gives the service 50 ms to exit.
    /// - At 990 ms, the guard sends SIGKILL, which leaves the kernel 10 ms to end the processes.
    /// - From 1,000 ms on, the new leader, peer 2, may start the service.
    ///
    /// If the guard sent SIGTERM only at 1,000 ms, the service could still be writing on peer 1
    /// after it has started on peer 2. With `--cleanup`, both signals are sent 50 ms earlier, and
    /// the cleanup is killed if it is still running at 990 ms.
    func stopSignalTime(of run: ServiceRun) -> Instant { run.leaseUntil - plan.noticeBeforeEnd }

    /// Returns the latest time to kill the service so that it is gone before its lease expires.
    ///
    /// This time applies even if the service was granted longer to stop.
    private func latestKillTime(of run: ServiceRun) -> Instant {
        run.leaseUntil - plan.killBeforeEnd
    }

    /// Returns the time by which the cleanup command must have finished.
    ///
    /// That is normally just before the lease expires. After `raftd` is gone, the guard has to exit
    /// soon, so the cleanup must also finish before that exit.
    private func cleanupDeadline(of run: ServiceRun) -> Instant {
        min(run.leaseUntil, exitDeadline ?? .distantFuture) - GuardPlan.killMargin
    }

    /// Runs the cleanup command again, outside of any lease.
    ///
    /// This is needed if the cleanup has failed, or if a previous guard process did not finish it.
    /// By then, this peer may no longer be the leader.
    mutating func startCleanupWithoutLease(
        after term: Term, isRetry: Bool, at now: Instant, _ actions: inout [GuardAction]
    ) {
        guard !isBusy else { return }
        let limit = now + GuardPlan.cleanupTimeout
        let end = CommandEnd(nil, because: .ordered)
        phase = .cleaning(
            ServiceRun(term: term, leaseUntil: limit, isCleanupRetry: isRetry), end, limit: limit)
        actions.append(.spawn(.cleanup, term))
    }

    /// Begins a run of the service, unless its lease is about to expire.
    ///
    /// The lease is checked here because `raftd` may have been delayed after it sent the order.
    mutating func startRun(
        _ term: Term, _ leaseUntil: Instant, at now: Instant, _ actions: inout [GuardAction]
    ) {
        guard !isBusy else { return }
        let run = ServiceRun(term: term, leaseUntil: leaseUntil)
        guard now < stopSignalTime(of: run) else {
            return actions.append(.report(.ended(term, CommandEnd(nil, because: .lease))))
        }
        phase = .starting(run)
        if plan.holdsAddress {
            acquireAddress(at: now, &actions)
        } else {
            launchService(term, at: now, &actions)
        }
    }

    /// Starts the command or the systemd units, once the run has its lease and any floating
    /// addresses.
    mutating func launchService(_ term: Term, at now: Instant, _ actions: inout [GuardAction]) {
        switch plan.service {
        case .command: return actions.append(.spawn(.command, term))
        case .units:
            units.hasHealthCheck = plan.check != nil
            actions += units.start(in: term).map(GuardAction.unit)
        case .nothing: updateRun { $0.exit = .status(0) }
        }
        handleTaskStart(.command, startedAs: 0, at: now, &actions)
    }

    /// Extends the lease of the current run, but never shortens it.
    ///
    /// An extension comes too late once the guard has asked the service to stop because the lease
    /// was running out. The service may be halfway through its shutdown, so such an extension is
    /// ignored.
    mutating func extendLease(_ until: Instant) {
        if case .terminating(_, because: .lease, _) = phase { return }
        updateRun { $0.leaseUntil = max($0.leaseUntil, until) }
    }

    /// Asks the service to stop, and arranges to kill it at `limit` at the latest.
    mutating func stopService(by limit: Instant, at now: Instant, _ actions: inout [GuardAction]) {
        updateRun { $0.stopBy = min($0.stopBy ?? limit, limit) }
        switch phase {
        case .running(let run, let schedule):
            beginGracefulStop(run, schedule, because: .ordered, killAt: limit, at: now, &actions)
        case .terminating(let run, let reason, let killAt):
            phase = .terminating(run, because: reason, killAt: min(killAt, limit))
        case .idle, .starting, .killing, .cleaning: break
        }
    }

    /// Modifies the current run without changing the phase.
    ///
    /// This has no effect while the guard is idle.
    mutating func updateRun(_ body: (inout ServiceRun) -> Void) {
        switch phase {
        case .idle: break
        case .starting(var run):
            body(&run)
            phase = .starting(run)
        case .running(var run, let schedule):
            body(&run)
            phase = .running(run, schedule)
        case .terminating(var run, let reason, let killAt):
            body(&run)
            phase = .terminating(run, because: reason, killAt: killAt)
        case .killing(var run, let reason, let next, let interval):
            body(&run)
            phase = .killing(run, because: reason, nextKill: next, interval: interval)
        case .cleaning(var run, let end, let limit):
            body(&run)
            phase = .cleaning(run, end, limit: limit)
        }
    }

    /// Asks the service to stop, and schedules a kill for `killAt` in case it does not.
    ///
    /// A running health check is killed immediately, because it would only delay the stop.
    mutating func beginGracefulStop(
        _ run: ServiceRun, _ schedule: HealthCheckSchedule?,
        because reason: CommandEnd.RunEndReason,
        killAt: Instant,
        at now: Instant, _ actions: inout [GuardAction]
    ) {
        phase = .terminating(run, because: reason, killAt: killAt)
        switch plan.service {
        case .command: actions.append(plan.stopsMainFirst ? .terminateMain : .terminateAll)
        case .units:
            actions += units.stop().map(GuardAction.unit)
            if !run.endCause.isEmpty { actions.append(.report(.deactivating)) }
        case .nothing: return beginKillingService(run, because: reason, at: now, &actions)
        }
        if schedule?.isRunning == true { actions.append(.kill(.check)) }
    }

    /// Kills all processes of the service.
    ///
    /// The guard then repeats the kill until no process is left.
    mutating func beginKillingService(
        _ run: ServiceRun, because reason: CommandEnd.RunEndReason, at now: Instant,
        _ actions: inout [GuardAction]
    ) {
        let interval = GuardPlan.killIntervals.lowerBound
        phase = .killing(run, because: reason, nextKill: now + interval, interval: interval)
        if !units.isIdle { actions += units.kill(at: now).map(GuardAction.unit) }
        actions.append(.killAll)
    }

    /// Kills a cleanup that has run out of time.
    ///
    /// The end of the run is reported only after all of the cleanup's processes have exited.
    private mutating func killOverdueCleanup(
        _ run: ServiceRun, _ end: CommandEnd, at now: Instant, _ actions: inout [GuardAction]
    ) {
        var run = run
        run.skipsCleanup = true
        recordCleanupOutcome(after: run.term, failure: .tookTooLong, &actions)
        beginKillingService(run, because: end.reason, at: now, &actions)
    }

    /// Kills the service without first asking it to stop, because `raftd` has died.
    mutating func killServiceIfRunning(at now: Instant, _ actions: inout [GuardAction]) {
        switch phase {
        case .starting(let run), .running(let run, _):
            beginKillingService(run, because: .ordered, at: now, &actions)
        case .terminating(let run, let reason, _):
            beginKillingService(run, because: reason, at: now, &actions)
        case .idle, .killing, .cleaning: break
        }
    }

    /// Enforces the deadlines of the current phase, by stopping or killing the service or its
    /// cleanup.
    mutating func enforcePhaseDeadlines(at now: Instant, _ actions: inout [GuardAction]) {
        switch phase {
        case .idle, .starting: break
        case .running(let run, let schedule):
            superviseRunningService(run, schedule, at: now, &actions)
        case .terminating(var run, let reason, let killAt):
            if now >= min(killAt, latestKillTime(of: run)) {
                // A longer stop timeout would not have helped against the end of the lease.
                let isStopTimeout = killAt <= latestKillTime(of: run)
                run.hasStopTimedOut = isStopTimeout && !units.areOnlySparedUnitsLeft
                beginKillingService(run, because: reason, at: now, &actions)
            }
        case .killing(let run, let reason, let next, let interval) where now >= next:
            let longest = GuardPlan.killIntervals.upperBound
            // A unit that is allowed to finish its `ExecStop=` never reaches the longest interval,
            // so it is not reported as lingering. A hand-over therefore waits for the unit as long
            // as the lease holds.
            let nextInterval = min(interval * 2, units.awaitsStopCommand ? longest / 2 : longest)
            phase = .killing(
                run, because: reason, nextKill: now + nextInterval, interval: nextInterval)
            actions.append(.killAll)
            // The earlier intervals add up to about the longest one, so the first kill was about a
            // second ago.
            if interval < longest, nextInterval == longest {
                actions.append(.report(.lingers(run.term)))
            }
        case .cleaning(let run, let end, let limit)
        where now >= min(limit, cleanupDeadline(of: run)):
            killOverdueCleanup(run, end, at: now, &actions)
        case .killing, .cleaning: break
        }
    }

    /// Stops the running service if its lease is about to expire, and otherwise starts or times out
    /// its health check.
    private mutating func superviseRunningService(
        _ run: ServiceRun, _ schedule: HealthCheckSchedule?, at now: Instant,
        _ actions: inout [GuardAction]
    ) {
        guard now < stopSignalTime(of: run) else {
            let killTime = latestKillTime(of: run)
            return beginGracefulStop(
                run, schedule, because: .lease, killAt: killTime, at: now, &actions)
        }
        var run = run
        if now >= run.nextSuspensionCheck {
            run.nextSuspensionCheck = now + GuardPlan.suspensionCheckInterval
            phase = .running(run, schedule)
            actions.append(.findSuspendedProcess)
        }
        guard var schedule else { return }
        let checkAction = schedule.advance(at: now)
        phase = .running(run, schedule)
        switch checkAction {
        case .start: actions.append(.spawn(.check, run.term))
        case .kill(let result):
            actions.append(.kill(.check))
            applyHealthCheckResult(result, schedule, of: run, at: now, &actions)
        case .nothing: break
        }
    }
}
