internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

// The health of the service on this peer, by which the peers choose where it runs.
extension LeaderCommand {
    /// Returns everything that this peer knows about whether the service works on its machine.
    func health<Machine>(on peer: RaftServer<Machine>, at now: Instant) -> ServiceHealth {
        var health = history.health
        health.blocker = blocker
        health.readiness = readiness(on: peer, at: now)
        health.hasLeftovers = failedCleanup != nil || unkillableProcess != nil
        return health
    }

    /// Returns this peer's fitness, which tells the other peers how well the service would work
    /// here.
    func fitness<Machine>(on peer: RaftServer<Machine>, at now: Instant) -> Fitness {
        // A missing program is still worth a try, but here even a peer with a failure is better.
        if isStartBlockedBySystemd, networkProblem == nil { return .unableToRunService(.stuck) }
        return health(on: peer, at: now).fitness(lastPassingTerm: check.lastPassingTerm)
    }

    var machineCondition: MachineCondition {
        var machine = MachineCondition()
        machine.isSystemdSilent = isSystemdSilent
        machine.isProgramMissing = blocker == .program
        machine.endOfSocketResignation = nextSocketResignation
        return machine
    }

    /// Whether the service has failed on this peer, and has not been proven here since.
    var hasFailure: Bool { history.health.failure != nil }

    /// What keeps this peer from running the service, or `nil` if nothing is known to.
    private var blocker: ServiceHealth.Blocker? {
        if networkProblem != nil { return .network }
        if work == .stuck { return .stuck }
        if check.barsPeer(hasRun: run != nil) { return .check }
        // A standby is retried on every peer, and counts as warming up until it starts.
        guard !settings.isStandby else { return nil }
        if startBlocker != nil { return .program }
        if case .cannotStart = phase { return .start }
        if case .cannotStart = guardState { return .start }
        return nil
    }

    /// Returns why the service, which has failed on the leader, does not move to this follower.
    ///
    /// The result is `nil` if this peer has a failure of its own, which clients already see.
    func passOverReason(given node: RaftNode) -> CommandReport.PassOverReason? {
        guard let leader = node.leader, leader != node.id, node.host.fitness.failure == nil,
            node.host.recentRuns?.failedPeers.last == leader
        else { return nil }
        if settings.exitPolicy == .restart { return .restartPolicy }
        return node.hasPoorLinks ? .poorLinks : nil
    }

    /// Tells the `history` how the current run is doing.
    mutating func advanceTrial(at now: Instant) {
        guard let run, run.isLeaseConfirmed, now < run.leaseUntil else { return }
        switch run.state {
        case .running, .failingCheck:
            let isHealthy = check.allowsProof && run.problem == nil
            history.recordRunning(since: run.startOrderTime, isHealthy: isHealthy, at: now)
            if isHealthy, let time = check.lastSeenWorking(at: now) {
                history.recordSeenWorking(at: time)
            }
        case .starting: history.recordInactiveUnit(isPaused: isPaused, at: now)
        case .idle, .stopping, .backingOff, .cannotStart: break
        }
        if !hasFailure { self.run?.previousFailureTime = nil }
    }

    /// Restores the failure that made the previous `raftd` exit under `--on-exit exit`, if the
    /// other peers still remember it.
    ///
    /// Otherwise this peer would look untried after each restart. Peers 1 and 2 could then pass a
    /// broken service back and forth, and peer 3 would never get its turn.
    mutating func restoreFailureAfterExit(_ node: RaftNode, at now: Instant) {
        guard settings.exitsAfterFailedRun, !node.isLeader,
            !hasFailure, history.health.failedRuns == 0,
            node.host.recentRuns?.failedPeers.contains(node.id) == true
        else { return }
        history.disqualify(in: node.durable.term, at: now)
    }
}

// The results of the health check.
extension LeaderCommand {
    /// Orders the guard process to start or stop the health check of `--check-on all`.
    ///
    /// The check runs on every peer that may lead. A witness (a peer with priority 0) runs it only
    /// while it is the leader.
    mutating func startOrStopMachineHealthCheck<Machine>(
        on peer: RaftServer<Machine>, _ step: inout ServiceStep
    ) {
        guard settings.checkScope == .all, guardState == .ready else { return }
        check.recordTerm(peer.node.durable.term)
        let isWanted = !peer.isWitness || peer.node.isLeader
        guard isWanted != check.isCheckingMachine else { return }
        check.setCheckingMachine(isWanted)
        step.actions.guardOrders.append(.checkMachine(isWanted))
    }

    /// Records and logs a result under `--check-on all`.
    mutating func handleMachineCheckResult(_ result: HealthCheckResult, _ step: inout ServiceStep) {
        guard check.isCheckingMachine, !check.isOff else { return }
        // The checked server may be down for days, and its failures must not fill the log.
        let isRepetition =
            result.counts ? result.countedFailures > check.failureLimit : check.condition.isFailing
        if !isRepetition { step.log(.healthCheckFinished(settings, result)) }
        guard check.recordMachineResult(result, at: step.now) else { return }
        if blocker == .check, run?.isStandby == false, !check.hasRunReachedLimit {
            check.markLimitReached()
            history.recordFailedMachineCheck(at: step.now)
        }
        applyToRun(result, at: step.now)
    }

    /// Records and logs a result under `--check-on leader`, where the guard acts on it by itself.
    mutating func handleRunCheckResult(_ result: HealthCheckResult, _ step: inout ServiceStep) {
        guard run?.stage == .running, !isPaused else { return }
        applyToRun(result, at: step.now)
        if result.countedFailures == check.failureLimit { check.markLimitReached() }
        step.log(.healthCheckFinished(settings, result))
    }

    /// Keeps the error of a check that does not count, and logs it once after the grace period.
    mutating func handleIgnoredCheck(
        _ failure: TaskFailure, output: String, graceEnd: Instant, _ step: inout ServiceStep
    ) {
        let error = ServiceError(failure, output: output)
        guard isRunning, check.recordIgnoredFailure(error, graceEnd: graceEnd, at: step.now),
            !check.condition.isFailing
        else { return }
        let result = HealthCheckResult.failing(inARow: 0, failure, output: output)
        step.log(.healthCheckFinished(settings, result, isExtraCheck: true))
    }

    mutating func applyToRun(_ result: HealthCheckResult, at now: Instant) {
        guard run?.stage == .running else { return }
        let wasFailing = check.runCondition.isFailing
        check.recordRunResult(result, at: now)
        if check.runCondition.isFailing != wasFailing { enterRunStage(.running, at: now) }
    }
}
