internal import Raft
internal import RaftGuard
internal import RaftServer

// The guard's reports.
extension LeaderCommand {
    /// Handles a report of the guard, and returns the consequence for the peer.
    mutating func take(_ report: GuardReport, _ turn: inout ServiceTurn) -> CommandAttempts
        .Consequence?
    {
        withdrawLease(after: report)
        switch report {
        case .ready:
            if case .impossible = guarding { attempts.failures.endPause() }
            if case .cannotStart(.unguarded) = phase { enter(.idle, at: turn.now) }
            guarding = .ready
            return finishLost(&turn)
        case .activating(run?.term):
            if run?.isStopping == false { enter(.starting, at: turn.now) }
            run?.awaitStart()
        case .crashed(run?.term, let end): if let run { attempts.countCrash(end, in: run, &turn) }
        case .address(let isHeld): noteAddress(isHeld: isHeld, &turn)
        case .started(run?.term, let process): noteStart(process, &turn)
        case .cannotStart(run?.term, let number, let reason):
            return fail(.refused(errno: number, because: reason), in: run?.term ?? .zero, &turn)
        case .cleaning(run?.term), .deactivating: run?.cleanUp()
        case .ended(run?.term, let end):
            // The guard may have begun this end just before the pause.
            let stays = isPaused && (settings.plan.service == .units || end.reason == .check)
            return finish(end, stays ? .restart : settings.exitPolicy, &turn)
        case .lingers(run?.term, let reason): giveUp(because: reason, &turn)
        case .stopped(let process): noteStop(of: process, &turn)
        // That was another run.
        case .started, .cannotStart, .cleaning, .ended, .lingers, .activating, .crashed: break
        case .cannotEnd(let process, let number):
            let reason = number == 1 ? "it has other rights than raftd" : "system error \(number)"
            survivor = "process \(process) cannot be ended: \(reason)"
            turn.note(.commandCannotEnd(settings.name, process, reason))
        case .checked where isPaused: break
        case .checked(let result) where settings.checkScope == .all: noteMachine(result, &turn)
        case .checked(let result): check(result, &turn)
        case .cleanupFailed(let failure): failCleanup(LogLine.text(failure), &turn)
        case .repeated(let hasSucceeded): endRepeat(hasSucceeded: hasSucceeded, &turn)
        }
        return nil
    }

    /// Notes that the guard is gone, and the command with it.
    ///
    /// If there is a clean-up, the command has ended when the next guard is ready.
    mutating func loseGuard(_ turn: inout ServiceTurn) -> CommandAttempts.Consequence? {
        guarding = .awaited
        machineCheck = nil
        isGuardPaused = false
        doesGuardKeepGrace = false
        failedCleanup?.end(at: turn.now)
        turn.note(.guardLost(running: run == nil ? nil : settings.name))
        noteAddress(isHeld: false, &turn)
        guard settings.plan.hasCleanup, run?.isStandby != true else { return finishLost(&turn) }
        let limit = turn.now + settings.plan.longestEnd
        run?.cleanUp()
        run?.expectEnd(by: limit)
        return nil
    }

    /// Notes that no guard can be started, for this reason, so there is no clean-up to wait for.
    mutating func failGuard(_ reason: String, _ turn: inout ServiceTurn) -> CommandAttempts
        .Consequence?
    {
        guarding = .impossible(.unguarded(reason))
        if settings.plan.hasCleanup, run != nil { failCleanup("has no guard to start it", &turn) }
        return finishLost(&turn)
    }

    /// Notes why the command has no socket for the store; `nil` if it has one again.
    mutating func noteSocket(problem: String?, _ turn: inout ServiceTurn) {
        socketProblem = problem
        turn.note(problem.map { .socketFailed($0) } ?? .socketRestored)
    }

    /// Ends the run of a lost guard, if any; the command is not to blame, so it starts again.
    private mutating func finishLost(_ turn: inout ServiceTurn) -> CommandAttempts.Consequence? {
        finish(CommandEnd(.signal(9), because: .itself), .restart, &turn)
    }

    private mutating func noteStart(_ process: UInt32, _ turn: inout ServiceTurn) {
        guard let run else { return }
        switch run.stage {
        case .starting:
            enter(.running(isFailingCheck: false), at: turn.now)
            survivor = nil
            if let result = machineCheck?.result { apply(result, at: turn.now) }
        case .running:
            // A unit may replace its main process, as nginx does in an upgrade.
            self.run?.process = process == 0 ? nil : process
            return
        case .stopping: break
        }
        self.run?.process = process == 0 ? nil : process
        guard !run.isStandby else { return turn.note(.standbyStarted(settings.name, process)) }
        self.run?.isAnswered = true
        // The machine is the leader's again, and the end of this run has its own clean-up.
        failedCleanup = nil
        guard settings.plan.service != .nothing else { return }
        turn.note(.commandStarted(settings.name, process, run.term))
    }

    private mutating func noteStop(of process: UInt32?, _ turn: inout ServiceTurn) {
        guard let run, run.stopped != process else { return }
        self.run?.stopped = process
        turn.note(
            process.map { .commandStopped(settings.name, $0) } ?? .commandResumed(settings.name))
    }

    private mutating func check(_ result: CheckResult, _ turn: inout ServiceTurn) {
        guard case .running = run?.stage else { return }
        apply(result, at: turn.now)
        if case .failing(let count, _, _) = result, count == settings.plan.check?.failures {
            run?.hasFailedCheck = true
        }
        turn.note(.commandChecked(settings.name, result))
    }

    /// Makes the result of a check the state of the command, if that runs.
    mutating func apply(_ result: CheckResult, at now: Instant) {
        guard case .running(let wasFailing) = run?.stage else { return }
        let isFailing = result != .passing
        if isFailing != wasFailing { enter(.running(isFailingCheck: isFailing), at: now) }
        run?.checkFailure = result.failure
        guard !isFailing else { return }
        run?.hasPassedCheck = true
        run?.isChecked = true
    }

    mutating func fail(_ failure: StartFailure, in term: Term, _ turn: inout ServiceTurn)
        -> CommandAttempts
        .Consequence?
    {
        let wasStopping = run?.isStopping == true
        enter(wasStopping ? .idle : .cannotStart(failure), at: turn.now)
        return attempts.fail(failure, in: term, wasStopping: wasStopping, &turn)
    }

    private mutating func finish(
        _ end: CommandEnd, _ policy: CommandSettings.ExitPolicy, _ turn: inout ServiceTurn
    ) -> CommandAttempts.Consequence? {
        guard let run else { return nil }
        if isLapse(end, at: turn.now) { interruptions.add(run) }
        let next = attempts.finish(run, end, run.isStandby ? .restart : policy, &turn)
        enter(next == nil ? .idle : .backingOff, at: turn.now)
        return next
    }

    /// Whether a lapsed lease has ended a service that had begun.
    ///
    /// After a pause of the machine, the daemon may stop or kill the service before the guard wakes.
    func isLapse(_ end: CommandEnd, at now: Instant) -> Bool {
        guard let run, !run.isStandby, run.isAnswered || end.exit != nil else { return false }
        let noticed = run.isStopping ? since : now
        let isByDaemon = end.reason == .ordered || end.reason == .itself && end.exit == .signal(9)
        return end.reason == .lease
            || isByDaemon && noticed >= run.leaseUntil - settings.plan.noticeBeforeEnd
    }
}
