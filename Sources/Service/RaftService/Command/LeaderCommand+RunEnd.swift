internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

/// What the peer does after its service has failed or could not be started.
enum FailureReaction: Hashable, Sendable {
    /// Keep leading, and start the service again after this backoff.
    case restart(after: Duration)
    /// Hand leadership over to another peer.
    case resign
    /// Hand leadership over, and exit `raftd` with this status.
    case exit(status: Int32)
}

// The end of a run. `classify` gives it a `RunOutcome`, and `finishRun` records that outcome in the
// `RunHistory` and chooses the reaction, which `ServiceServer` carries out.
extension LeaderCommand {
    /// Returns the outcome of the current run, or `nil` if there is no run.
    func classify(_ end: CommandEnd, at now: Instant) -> RunOutcome? {
        guard let run else { return nil }
        let hasUsedLease = !run.isStandby && (run.isLeaseConfirmed || end.exit != nil)
        let stopTime = run.isStopping ? phaseStartTime : now
        let isAtLeaseEnd = hasUsedLease && stopTime >= noticeTime(of: run)
        switch end.reason {
        // This may be the kill that `raftd` sends if the guard does not stop the service in time.
        case .itself where end.exit == .signal(9), .lostGuard:
            if run.isStopping { return isAtLeaseEnd ? .stoppedAtLeaseEnd : .killedWhileStopping }
            if end.reason == .lostGuard { return isAtLeaseEnd ? .lostGuardAtLeaseEnd : .lostGuard }
            return isAtLeaseEnd ? .killedAtLeaseEnd : .crashed
        case .itself: return run.isStopping ? .failedWhileStopping : .crashed
        case .check: return run.isStopping ? .failedWhileStopping : .failedCheck
        case .address: return run.isStopping ? .failedWhileStopping : .lostAddress
        case .shutdown: return .machineShutDown
        case .systemdSilent: return .systemdSilent
        case .ordered: return isAtLeaseEnd ? .stoppedAtLeaseEnd : .stopped
        case .lease: return hasUsedLease ? .lostLease : .missedStart
        }
    }

    /// Ends the current run, and returns what the peer should do next.
    ///
    /// Returns `nil` if the service may start again at once.
    mutating func finishRun(_ end: CommandEnd, as outcome: RunOutcome, _ step: inout ServiceStep)
        -> FailureReaction?
    {
        guard let run else { return nil }
        assert(!run.isStopping || !outcome.counts(as: .exit), "an ordered stop is no exit")
        assert(!run.isStandby || !outcome.counts(as: .interruption), "a standby has no lease")
        hasLastRunEndedWhileActive = run.stage != .starting
        loggedStartFailure = nil
        if end.hasStopTimedOut, !run.isStandby { killedTerm = run.term }
        if outcome.counts(as: .interruption) { interruptions.recordInterruption(of: run) }

        let policy = exitPolicy(after: outcome)
        var summary = summary(of: run)
        if end.reason == .check { summary.healthyUntil = check.lastSeenWorking(at: step.now) }
        let hasBackoff = history.recordEnd(
            of: summary, as: outcome, handsOver: policy == .resign, at: step.now)
        guard hasBackoff else {
            finishRunWithoutBackoff(end, &step)
            return nil
        }
        let reaction = reaction(under: policy, status: end.daemonExitStatus, at: step.now)
        lastExit = ExitDescription(end, checkError: check.runCondition.error)
        enterPhase(.backingOff, at: step.now)
        step.log(.commandEnded(settings, end, then: reaction))
        return reaction
    }

    private mutating func finishRunWithoutBackoff(_ end: CommandEnd, _ step: inout ServiceStep) {
        // A retry that was stopped early says nothing about the service, so clients keep seeing how
        // the previous run failed.
        if run?.previousFailureTime == nil { lastExit = ExitDescription(end) }
        enterPhaseAfterStop(at: step.now)
        // If there is only a floating address and no service, the log already says that the address
        // was removed.
        guard settings.plan.service != .nothing || end.reason != .ordered else { return }
        step.log(.commandEnded(settings, end, then: nil))
    }

    /// Ends the current run, if there is one, after its guard process has died.
    ///
    /// Nobody has seen the service's exit status, so the service is reported as killed.
    mutating func finishRunAfterGuardExit(_ step: inout ServiceStep) -> FailureReaction? {
        let end = CommandEnd(.signal(9), because: .lostGuard, cause: CommandReport.lostGuardPhrase)
        guard let outcome = classify(end, at: step.now) else { return nil }
        return finishRun(end, as: outcome, &step)
    }

    /// Ends the current run, if any, because the service could not be started.
    ///
    /// The peer reacts as to an exit with status 127, unless it had ordered the run to stop.
    mutating func handleStartFailure(
        _ failure: StartFailure, in term: Term, _ step: inout ServiceStep
    ) -> FailureReaction? {
        history.recordFailedStart(in: term, at: step.now)
        if failure != loggedStartFailure { step.log(.commandCannotStart(settings.name, failure)) }
        guard run?.isStopping != true else {
            loggedStartFailure = nil
            enterPhaseAfterStop(at: step.now)
            return nil
        }
        loggedStartFailure = failure
        enterPhase(.cannotStart(failure), at: step.now)
        return reaction(under: exitPolicy(after: .failedStart), status: 127, at: step.now)
    }

    /// Records and logs the crash of a unit that systemd restarts by itself.
    mutating func handleUnitCrash(_ end: CommandEnd, _ step: inout ServiceStep) {
        guard let run else { return }
        self.run?.hasUnitCrashed = true
        history.recordUnitCrash(in: summary(of: run), at: step.now)
        lastExit = ExitDescription(end)
        step.log(.commandEnded(settings, end, then: nil))
    }

    private func exitPolicy(after outcome: RunOutcome) -> ExitPolicy {
        switch outcome.consequences.nextStep {
        case .followExitPolicy: staysOnThisPeer(after: outcome) ? .restart : settings.exitPolicy
        // A pause cannot keep the service on a machine that shuts down.
        case .handOver: isPaused && outcome != .machineShutDown ? .restart : .resign
        case .carryOn, .delayIfRepeated, .restart: .restart
        }
    }

    /// Returns whether the service is restarted here regardless of `--on-exit`, as a standby is.
    private func staysOnThisPeer(after outcome: RunOutcome) -> Bool {
        if outcome == .failedStart {
            return settings.isStandby || (isPaused && settings.exitPolicy == .resign)
        }
        if run?.isStandby == true { return true }
        // While the peer is paused, a stopped unit or a failed check must not move the service.
        // The guard may have begun to stop the service just before the pause. A command that ends
        // does move, or a forgotten pause would turn one crash into a loop.
        return isPaused && (settings.plan.service == .units || outcome == .failedCheck)
    }

    private func reaction(under policy: ExitPolicy, status: UInt32, at now: Instant)
        -> FailureReaction
    {
        switch policy {
        case .restart: .restart(after: history.backoffEnd - now)
        case .resign: .resign
        case .exit: .exit(status: Int32(clamping: status))
        }
    }

    private func summary(of run: CommandRun) -> RunHistory.Run {
        var summary = RunHistory.Run(in: run.term, since: run.startOrderTime)
        summary.wasStopping = run.isStopping
        summary.hasNeverPassedCheck = check.hasRunNeverPassed
        return summary
    }

    /// Ends a run that was stopped, and goes back to reporting the previous failure if the run has
    /// not cleared it.
    ///
    /// Suppose that the service fails on peers 2 and 3. Peer 2 gets a second turn, and hands over
    /// to peer 1 after 200 ms, before the service could fail again. If peer 2 then reported that it
    /// is idle, a script that reads `raftctl state --json` would count it as a working
    /// successor.
    private mutating func enterPhaseAfterStop(at now: Instant) {
        if let failureTime = run?.previousFailureTime {
            enterPhase(.backingOff, at: failureTime)
        } else {
            enterPhase(.idle, at: now)
        }
    }
}

extension CommandEnd {
    /// The exit status that `raftd` takes over from the service under `--on-exit exit`.
    ///
    /// A service that is stopped for failing its health check may still exit with status 0. `raftd`
    /// then exits with status 1, because a service manager would otherwise not restart it.
    fileprivate var daemonExitStatus: UInt32 {
        let status = exit?.shellExitStatus ?? 1
        return reason == .check ? max(status, 1) : status
    }
}
