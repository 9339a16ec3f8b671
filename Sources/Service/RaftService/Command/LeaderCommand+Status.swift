internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

// What `raftctl` and the metrics are told about the service on this peer.
extension LeaderCommand {
    func makeCommandReport<Machine>(on peer: RaftServer<Machine>, at now: Instant) -> CommandReport
    {
        let node = peer.node
        var report = CommandReport(
            state: reportedState, processID: run?.process.map { UInt64($0) },
            timeInState: now - reportedStateStart, exits: history.exits,
            lastStatus: lastExit.status.map { UInt64($0) })
        report.error = reportedError
        if run == nil, phase != .idle, peer.wantsWork {
            report.timeUntilRestart = earliestServiceStart(given: node).map { max(.zero, $0 - now) }
        }
        report.failing = isUnitOverdue(given: node, at: now) ? .stuck : node.host.fitness.reason
        report.reportedHealth = reportedHealth(on: peer, isStuck: report.failing == .stuck, at: now)
        report.passOverReason = passOverReason(given: node)
        report.commandEndInPause = commandEndInPause
        report.cleanupFailure = failedCleanup?.problem
        report.mayEscape = settings.mayEscape
        report.isSystemdSilent = isSystemdSilent
        report.unit = settings.unit
        report.isAddressOnly = settings.plan.service == .nothing
        addCheckStatus(to: &report, at: now)
        addEarlierRuns(to: &report, at: now)
        interruptions.addSummary(to: &report, node.timing, at: now)
        addInspectionFindings(to: &report)
        addFloatingAddressStatus(to: &report, at: now)
        addStandbyStatus(to: &report, on: peer, at: now)
        return report
    }

    private var reportedState: CommandReport.State {
        guard let run else {
            if startProblem != nil || networkProblem != nil { return .cannotStart }
            return phase == .backingOff ? .backingOff : .idle
        }
        if isRunning, check.condition.isFailing { return .failingCheck }
        return isPaused && run.state == .starting ? .idle : run.state
    }

    private var commandEndInPause: String? {
        isPaused && settings.plan.service == .command ? settings.exitPolicy.rawValue : nil
    }

    private var reportedStateStart: Instant {
        guard let run, isRunning else { return phaseStartTime }
        return switch check.machineCondition {
        case .unknown: phaseStartTime
        case .passing(let since): max(since, phaseStartTime)
        case .failing(let since, _, _): max(since, run.startOrderTime)
        }
    }

    /// The most important problem of the service, or `nil` if none is known.
    private var reportedError: ServiceError? {
        if let networkProblem { return ServiceError(networkProblem) }
        // Without a guard, the error is old, and the missing guard matters more.
        let isCheckedSpare = run == nil && check.isCheckingMachine
        if isRunning || isCheckedSpare, let error = check.machineCondition.error { return error }
        guard let run else {
            let advice = phase == .backingOff ? lastExit.advice : nil
            return (startProblem ?? unkillableProcess).map { ServiceError($0) } ?? advice
        }
        if run.problem == nil, let error = check.runCondition.error { return error }
        let missingSocket = socketProblem.map { "it has no socket: \($0)" }
        return (run.problem ?? unkillableProcess ?? missingSocket).map { ServiceError($0) }
    }

    /// Why the service cannot start; a failed start says that more precisely than an inspection.
    private var startProblem: String? {
        if case .cannotStart(let failure) = phase { return "\(failure)" }
        if phase == .idle, case .cannotStart(let failure) = guardState { return "\(failure)" }
        return startBlocker?.truncated(toBytes: Limits.reportedTextBytes)
    }

    /// Returns whether a unit's `ExecStop=` has outlasted the lease, so that it may overlap with the
    /// service on the next leader.
    private func isUnitOverdue(given node: RaftNode, at now: Instant) -> Bool {
        guard settings.plan.service == .units, !node.isLeader, let run else { return false }
        return now >= run.leaseUntil
    }

    private func reportedHealth<Machine>(
        on peer: RaftServer<Machine>, isStuck: Bool, at now: Instant
    ) -> ServiceHealth {
        var health = peer.addingRecentRuns(to: health(on: peer, at: now))
        if isStuck { health.blocker = .stuck }
        if health.isProven, let time = check.lastSeenWorking(at: now), time < now {
            health.timeSinceSeenWorking = now - time
        }
        // A failure also shows while it decides nothing: during a pause, or without a guard.
        if run == nil, check.condition.isFailing, health.blocker == nil { health.blocker = .check }
        return health
    }

    private func addCheckStatus(to report: inout CommandReport, at now: Instant) {
        if report.isAddressOnly { report.check = check.reportedState(hasRun: run != nil) }
        report.isUnchecked = check.isUnchecked(hasRun: run?.isStandby == false)
        if report.isUnchecked, report.state == .running, let failure = check.ignoredFailure {
            report.uncountedCheckError = failure.error
            report.isCheckOverdue = now >= failure.graceEnd && !isPaused
        }
        report.hasCheckTimedOut = hasCheckTimedOut
        report.mayBeDown =
            isRunning && run?.hasLostMainProcess == true && check.condition == .unknown
    }

    /// Whether the health check that is failing now, or that stopped the last run, took too long.
    var hasCheckTimedOut: Bool {
        guard check.wasLastFailureTimeout else { return false }
        if check.runCondition.isFailing || check.condition.isFailing { return true }
        // The last run does not explain a newer problem.
        if case .cannotStart = phase { return false }
        return lastExit.reason == .check && run?.problem == nil
    }

    private func addEarlierRuns(to report: inout CommandReport, at now: Instant) {
        report.failedCheck = lastExit.reason == .check
        report.killedTerm = killedTerm
        if let run {
            report.failures = history.consecutiveFailures(runningSince: run.startOrderTime, at: now)
        }
        // A process that survives matters more, and a standby's end explains no failed run.
        guard unkillableProcess == nil else { return }
        report.hasLostGuard = lastExit.reason == .lostGuard && !history.wasLastRunStandby
        if phase == .backingOff { report.unitFailure = lastExit.unitFailure }
    }

    func addMetrics(_ report: CommandReport, to text: inout PrometheusText) {
        // `failing-check` pages after a minute, but planned work gets the five of `RaftOutage`.
        let state = isPaused && report.state == .failingCheck ? .running : report.state
        text.addStateGauge(
            "raft_command_state", "What the guarded command is doing.", "state",
            CommandReport.State.allCases, state)
        text.addCounter(
            "raft_command_exits_total",
            "How often the service ended by itself, not counting a standby before its answer.",
            report.exits - history.standbyExits)
        text.addCounter(
            "raft_command_interruptions_total",
            "How often an expired lease has stopped the service on this peer.", interruptions.total)
        text.addGauge(
            "raft_command_last_status", "The last exit status of the service; -1 before the first.",
            report.lastStatus.map { "\($0)" } ?? "-1")
        text.addGauge(
            "raft_command_next_try_seconds",
            "How long until the guarded command is started again; 0 if no restart is planned.",
            (report.timeUntilRestart ?? .zero).inSeconds)
        text.addGauge(
            "raft_command_stopped", "Whether a signal has stopped the guarded command (SIGSTOP).",
            run?.suspendedProcess == nil ? "0" : "1")
        text.addGauge(
            "raft_cleanup_failed", "Whether the cleanup has failed, and is being retried.",
            report.cleanupFailure == nil ? "0" : "1")
    }

    func addCheckMetrics(to text: inout PrometheusText) {
        guard check.machineCondition != .unknown || check.machineResult != nil else { return }
        text.addGauge(
            "raft_check_passing", "Whether the check of --check-on all passes on this machine.",
            check.machineCondition.isFailing ? "0" : "1")
    }
}
