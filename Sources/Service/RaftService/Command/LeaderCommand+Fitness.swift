package import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

// The peer's fitness, which ranks it among the possible leaders, and the health check that every
// peer runs under `--check-on all`.
extension LeaderCommand {
    /// The state of the health check that runs on every peer under `--check-on all`.
    struct MachineHealthCheck: Hashable {
        /// The latest result of the check, or `nil` until the first check has finished.
        var result: HealthCheckResult?
        /// The last term in which the check passed.
        var lastPassingTerm = Term.zero
    }

    /// Returns this peer's fitness, which tells the other peers how well the service would work
    /// here.
    ///
    /// The fitness includes the term of the service's last failure on this peer. A peer without a
    /// failure ranks first, and an older failure ranks before a newer one, so the peers take turns.
    ///
    /// Suppose that the service runs with `--on-exit resign`, and fails on peer 1 in term 5 and
    /// then on peer 2 in term 6. Peer 3 has no failure, so it leads next. If the service fails
    /// there too, in term 7, peer 3 hands over to peer 1, whose failure is the oldest. Without this
    /// ranking, peers 1 and 2 could pass the service back and forth, and peer 3, where it might
    /// work, would never get its turn.
    func fitness<Machine>(on peer: RaftServer<Machine>, at now: Instant) -> Fitness {
        var fitness =
            fitnessIfUnable
            ?? Fitness(readiness(on: peer, at: now), failure: exitTracker.failures.last)
        fitness.mustNotPreempt = now < exitTracker.failures.unpreferredUntil
        // A peer that expects its start to fail never preempts the leader. It still leads as a last
        // resort, because the start may work after all.
        if startBlocker != nil, !settings.isStandby {
            fitness.failure = fitness.failure ?? Fitness.ServiceFailure(.start)
            fitness.mustNotPreempt = true
        }
        return fitness
    }

    /// The fitness (suitability as a leader) to report when this peer is known to be unable to run
    /// the service.
    ///
    /// The cause is a network problem, a process that cannot be killed, or a failing health check.
    /// The value is `nil` if none of these applies.
    private var fitnessIfUnable: Fitness? {
        guard networkProblem == nil else { return .unableToRunService(.network) }
        guard work != .stuck else { return .unableToRunService(.stuck) }
        // A single failed check keeps a peer from getting the service, but is not enough to move a
        // running service away.
        guard let machineHealthCheck, case .failing(let count, _, _) = machineHealthCheck.result,
            run == nil || count >= failureLimit
        else { return nil }
        return .unableToRunService(.check, since: machineHealthCheck.lastPassingTerm)
    }

    /// How many health checks must fail in a row before the service is moved.
    private var failureLimit: UInt32 { settings.plan.check?.failures ?? 1 }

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
        step.actions.guardOrders.append(.checkMachine(isWanted))
    }

    /// Records and logs a result of the health check that runs under `--check-on all`.
    mutating func handleMachineHealthResult(_ result: HealthCheckResult, _ step: inout ServiceStep)
    {
        machineHealthCheck?.result = result
        applyHealthCheckResult(result, at: step.now)
        // The checked server may be down for days, and its failures must not fill the log.
        if case .failing(let count, _, _) = result, count > failureLimit { return }
        step.log(.healthCheckFinished(settings.name, result))
    }

    /// Adds the result of the `--check-on all` health check to a report, if the service is not
    /// running on this peer.
    func addMachineHealth(to report: inout CommandReport) {
        guard let machineHealthCheck, run == nil else { return }
        report.isUnchecked = machineHealthCheck.result == nil
        report.reason =
            machineHealthCheck.result?.failure.map { "its check \($0)" } ?? report.reason
    }
}

extension ServiceServer {
    /// Returns how much longer this peer must wait before it may take over from a leader with a
    /// lower priority.
    ///
    /// The result is zero unless the service has recently failed here.
    package func remainingPreemptionDelay(at now: Instant) -> Duration {
        max(.zero, (command?.exitTracker.failures.unpreferredUntil ?? .zero) - now)
    }
}
