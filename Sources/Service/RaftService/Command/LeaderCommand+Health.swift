package import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

// The health of the service on this peer, including the check that every peer runs under
// `--check-on all`.
extension LeaderCommand {
    /// The state of the health check that runs on every peer under `--check-on all`.
    struct MachineHealthCheck: Hashable {
        /// The latest result that counts for this peer's fitness, or `nil` if there is none yet.
        var result: HealthCheckResult?
        /// The last term in which the check passed.
        var lastPassingTerm = Term.zero
    }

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
        let lastPassingTerm = machineHealthCheck?.lastPassingTerm ?? .zero
        var fitness = health(on: peer, at: now).fitness(lastPassingTerm: lastPassingTerm)
        // A missing program is still worth a try, but here even a peer with a failure is better.
        if isStartBlockedBySystemd, networkProblem == nil { fitness = .unableToRunService(.stuck) }
        if now < history.unpreferredUntil || isSystemdSilent { fitness.mustNotPreempt = true }
        return fitness
    }

    /// Whether the service has failed on this peer, and has not been proven here since.
    var hasFailure: Bool { history.health.failure != nil }

    /// What keeps this peer from running the service, or `nil` if nothing is known to.
    private var blocker: ServiceHealth.Blocker? {
        if networkProblem != nil { return .network }
        if work == .stuck { return .stuck }
        // A single failed check keeps a peer from getting the service, but is not enough to move a
        // running service away.
        if case .failing(let count, _, _) = machineHealthCheck?.result,
            run == nil || count >= failureLimit
        {
            return .check
        }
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
            let isChecked = settings.plan.check == nil || run.hasCurrentCheckPass
            let hasProblem = run.problem != nil || blocker == .check
            history.recordRunning(
                since: run.startOrderTime, isHealthy: isChecked && !hasProblem, at: now)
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

    /// How many health checks must fail in a row before the service is moved.
    var failureLimit: UInt32 { settings.plan.check?.failures ?? 1 }

    /// Orders the guard process to start or stop the health check of `--check-on all`.
    ///
    /// The check runs on every peer that may lead. A witness (a peer with priority 0) runs it only
    /// while it is the leader.
    mutating func startOrStopMachineHealthCheck<Machine>(
        on peer: RaftServer<Machine>, _ step: inout ServiceStep
    ) {
        guard settings.checkScope == .all, guardState == .ready else { return }
        if machineHealthCheck?.result == .passing {
            machineHealthCheck?.lastPassingTerm = peer.node.durable.term
        }
        let isWanted = !peer.isWitness || peer.node.isLeader
        guard isWanted != (machineHealthCheck != nil) else { return }
        machineHealthCheck = isWanted ? MachineHealthCheck() : nil
        if !isWanted { serverCondition = .unknown }
        step.actions.guardOrders.append(.checkMachine(isWanted))
    }

    /// Records and logs a result of the health check that runs under `--check-on all`.
    mutating func handleMachineHealthResult(_ result: HealthCheckResult, _ step: inout ServiceStep)
    {
        guard machineHealthCheck != nil, !isCheckOff else { return }
        let wasFailing = serverCondition.isFailing
        serverCondition.record(result, at: step.now)
        // The checked server may be down for days, and its failures must not fill the log.
        var isLogged = true
        var counts = !isPaused
        if case .failing(let count, let failure, _) = result {
            lastCheckFailure = failure
            isLogged = count == 0 ? !wasFailing : count <= failureLimit
            if count == 0 { counts = false }
        }
        if isLogged { step.log(.healthCheckFinished(settings, result)) }
        if counts { countMachineHealthResult(result, at: step.now) }
    }

    /// Lets a result change this peer's fitness, which can move the address.
    private mutating func countMachineHealthResult(_ result: HealthCheckResult, at now: Instant) {
        machineHealthCheck?.result = result
        if result == .passing { run?.hasCountedMachineCheck = false }
        if blocker == .check, let run, !run.isStandby, !run.hasCountedMachineCheck {
            self.run?.hasCountedMachineCheck = true
            history.recordFailedMachineCheck(at: now)
        }
        applyHealthCheckResult(result, at: now)
    }

    /// Whether the health check that is failing now, or that stopped the last run, took too long.
    var hasCheckTimedOut: Bool {
        guard lastCheckFailure == .tookTooLong else { return false }
        if run?.checkFailure != nil || serverCondition.isFailing { return true }
        // The last run does not explain a newer problem.
        if case .cannotStart = phase { return false }
        return lastExit.hasFailedCheck && run?.problem == nil
    }
}

extension ServiceServer {
    /// Returns how much longer this peer must wait before it may take over from a leader with a
    /// lower priority.
    ///
    /// The result is zero unless the service has recently failed here, or keeps losing its lease.
    package func remainingPreemptionDelay(at now: Instant) -> Duration {
        max(.zero, (command?.history.unpreferredUntil ?? .zero) - now)
    }
}
