internal import Raft
internal import RaftGuard
internal import RaftServer

// The handling of reports from the guard process, which runs the service on behalf of `raftd`.
extension LeaderCommand {
    /// Updates the state of the service from a report of the guard process, and returns what the
    /// peer should do next.
    ///
    /// Returns `nil` if the peer does not have to react.
    mutating func handleGuardReport<Machine>(
        _ report: GuardReport, on peer: inout RaftServer<Machine>, _ step: inout ServiceStep
    ) -> FailureReaction? {
        undoPromotionIfStandbyEnded(after: report)
        switch report {
        case .ready:
            if case .cannotStart = guardState { history.recordGuardRepair() }
            if case .cannotStart(.unguarded) = phase { enterPhase(.idle, at: step.now) }
            guardState = .ready
            return finishRunAfterGuardExit(&step)
        case .activating(run?.term):
            if run?.isStopping == false { enterRunStage(.starting, at: step.now) }
            run?.process = nil
            reportAvailability(to: &peer, .running, at: step.now)
            check.requireNewPass(at: step.now)
            advanceTrial(at: step.now)
        case .crashed(run?.term, let end):
            handleUnitCrash(end, &step)
        case .address(let isHeld): updateAddressStatus(isHeld: isHeld, &step)
        case .addressesExpired(let count, let first):
            step.log(.addressesExpired(count: count, first: first))
        case .started(run?.term, let process): handleServiceStarted(process, &step)
        case .cannotStart(run?.term, let number, let reason):
            reportEnd(as: .failedStart, to: &peer, at: step.now)
            return handleStartFailure(
                .refused(errno: number, because: reason), in: run?.term ?? .zero, &step)
        case .cleaning(run?.term), .deactivating: run?.markCleaningUp()
        case .ended(run?.term, let end):
            guard let outcome = classify(end, at: step.now) else { break }
            reportEnd(as: outcome, end, to: &peer, at: step.now)
            return finishRun(end, as: outcome, &step)
        case .lingers(run?.term, let reason): markStuck(because: reason, &step)
        case .suspended(let process): updateSuspendedProcess(process, &step)
        // These reports belong to a run other than the current one.
        case .started, .cannotStart, .cleaning, .ended, .lingers, .activating, .crashed: break
        case .systemd(let isSilent): updateSystemdStatus(isSilent: isSilent, &step)
        case .operatorStop(let isStopped): peer.reportOperatorStop(isStopped, &step.peer)
        case .mainProcessEnded: run?.hasLostMainProcess = true
        case .workMayRemain:
            keepLeaseInUse()
            step.log(.commandMayRemain(settings.name))
        case .cannotEnd(let process, let number):
            keepLeaseInUse()
            let reason = number == 1 ? "it has other rights than raftd" : "system error \(number)"
            unkillableProcess = "process \(process) cannot be ended: \(reason)"
            step.log(.processCannotBeKilled(settings.name, process, reason))
        case .checkFailed(let start):
            if check.isCheckingMachine || isRunning { check.recordFailure(startedAt: start) }
        case .checkIgnored(let failure, let graceEnd, let output):
            handleIgnoredCheck(failure, output: output, graceEnd: graceEnd, &step)
        case .checkPassed(let start):
            // Under `--check-on all`, the checks of a spare say nothing about a later run.
            if isRunning { check.recordPass(startedAt: start) }
        case .checked(let result) where settings.checkScope == .all:
            handleMachineCheckResult(result, &step)
        case .checked(let result): handleRunCheckResult(result, &step)
        case .cleanupFailed(let failure): handleCleanupFailure(failure, &step)
        case .cleanupRetryEnded(let hasSucceeded):
            finishCleanupRetry(hasSucceeded: hasSucceeded, &step)
        }
        return nil
    }

    /// Makes the next leader wait out the current run's lease.
    mutating func keepLeaseInUse() {
        guard let run, !run.isStandby else { return }
        leaseInUseUntil = run.leaseUntil
    }

    /// Whether the current run's lease is kept in use, as when a part of it has survived its kill.
    var isLeaseKeptInUse: Bool { run.map { leaseInUseUntil > $0.startOrderTime } ?? false }

    /// Handles the exit of the guard process, which also ends the service.
    ///
    /// If a clean-up is configured, the replacement guard runs it before it reports that it is
    /// ready. The service's run counts as ended only after that report, but its outage begins now.
    mutating func handleGuardExit<Machine>(
        on peer: inout RaftServer<Machine>, _ step: inout ServiceStep
    ) -> FailureReaction? {
        reportEnd(as: .lostGuard, to: &peer, at: step.now)
        guardState = .starting
        check.loseGuard()
        isGuardPaused = false
        isFullGracePeriodOrdered = false
        failedCleanup?.endAttempt(at: step.now)
        step.log(.guardLost(running: run == nil ? nil : settings))
        updateAddressStatus(isHeld: false, &step)
        guard settings.plan.hasCleanup, run?.isStandby != true else {
            return finishRunAfterGuardExit(&step)
        }
        let limit = step.now + settings.plan.longestTimeAfterKill
        run?.markCleaningUp()
        run?.setEndDeadline(limit)
        return nil
    }

    /// Records that a new guard process could not be started.
    ///
    /// The service's current run counts as ended at once, because there is no guard to run its
    /// clean-up.
    mutating func handleGuardStartFailure(_ reason: String, _ step: inout ServiceStep)
        -> FailureReaction?
    {
        guardState = .cannotStart(.unguarded(reason))
        if settings.plan.hasCleanup, run != nil {
            recordCleanupFailure("has no guard to start it", &step)
        }
        return finishRunAfterGuardExit(&step)
    }

    /// Records and logs the state of the socket through which the service reaches the store.
    ///
    /// `problem` says why the socket cannot be created, and is `nil` if the socket has been
    /// restored.
    mutating func updateStoreSocketStatus(problem: String?, _ step: inout ServiceStep) {
        socketProblem = problem
        step.log(problem.map { .storeSocketFailed($0) } ?? .socketRestored)
    }

    /// Handles the guard's report that the service is running.
    ///
    /// `process` is the id of its main process, or 0 if it has none.
    private mutating func handleServiceStarted(_ process: UInt32, _ step: inout ServiceStep) {
        guard let run else { return }
        self.run?.process = process == 0 ? nil : process
        switch run.stage {
        case .starting:
            enterRunStage(.running, at: step.now)
            self.run?.activeSince = step.now
            self.run?.hasUnitCrashed = false
            unkillableProcess = nil
            if let result = check.machineResult { applyToRun(result, at: step.now) }
            check.forgetMachinePass()
        // A unit may replace its main process, as nginx does in an upgrade.
        case .running: return
        case .stopping: break
        }
        guard !run.isStandby else { return step.log(.standbyStarted(settings.name, process)) }
        self.run?.isLeaseConfirmed = true
        if killedTerm == run.term { killedTerm = nil }
        // The service runs on this machine again, so the earlier clean-up is obsolete. The end of
        // this run has its own clean-up.
        failedCleanup = nil
        guard settings.plan.service != .nothing else { return }
        step.log(.commandStarted(settings.name, process, run.term))
    }

    /// Records and logs that a signal has suspended a process of the service.
    ///
    /// `process` is `nil` if no process is suspended any longer.
    private mutating func updateSuspendedProcess(_ process: UInt32?, _ step: inout ServiceStep) {
        guard let run, run.suspendedProcess != process else { return }
        self.run?.suspendedProcess = process
        step.log(
            process.map { .commandSuspended(settings.name, $0) } ?? .commandResumed(settings.name))
    }
}
