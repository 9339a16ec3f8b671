package import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

// The peer's place in the order of leaders, and the check of `--check-on all`.
extension LeaderCommand {
    struct MachineCheck: Hashable {
        /// `nil` until the first check has ended.
        var result: CheckResult?
        /// The last term in which the check has passed.
        var passedIn = Term.zero
    }

    func fitness<Machine>(on peer: RaftServer<Machine>, at now: Instant) -> Fitness {
        var fitness =
            inability ?? Fitness(readiness(on: peer, at: now), failure: attempts.failures.last)
        fitness.hasFailedLately = now < attempts.failures.unpreferredUntil
        // Such a peer never preempts. It still leads as a last resort, because a start may work.
        if obstacleToStart != nil, !settings.isStandby {
            fitness.failure = fitness.failure ?? Fitness.Failure(.start)
            fitness.hasFailedLately = true
        }
        return fitness
    }

    /// The fitness of a peer that knows without leading that it cannot serve.
    private var inability: Fitness? {
        guard networkProblem == nil else { return .unable(.network) }
        guard work != .stuck else { return .unable(.stuck) }
        // One failure is a reason not to get the address, but not yet a reason to move it.
        guard let machineCheck, case .failing(let count, _, _) = machineCheck.result,
            run == nil || count >= failureLimit
        else { return nil }
        return .unable(.check, since: machineCheck.passedIn)
    }

    private var failureLimit: UInt32 { settings.plan.check?.failures ?? 1 }

    /// Has the guard check this machine as long as the peer may lead.
    mutating func checkMachine<Machine>(of peer: RaftServer<Machine>, _ turn: inout ServiceTurn) {
        guard settings.checkScope == .all, guarding == .ready else { return }
        if machineCheck?.result == .passing { machineCheck?.passedIn = peer.node.durable.term }
        let isWanted = !peer.isWitness || peer.node.isLeader
        guard isWanted != (machineCheck != nil) else { return }
        machineCheck = isWanted ? MachineCheck() : nil
        turn.actions.guardOrders.append(.checkMachine(isWanted))
    }

    mutating func noteMachine(_ result: CheckResult, _ turn: inout ServiceTurn) {
        machineCheck?.result = result
        apply(result, at: turn.now)
        // A server may be down for days, which must not fill the log.
        if case .failing(let count, _, _) = result, count > failureLimit { return }
        turn.note(.commandChecked(settings.name, result))
    }

    func addMachineCheck(to report: inout CommandReport) {
        guard let machineCheck, run == nil else { return }
        report.isUnchecked = machineCheck.result == nil
        report.reason = machineCheck.result?.failure.map { "its check \($0)" } ?? report.reason
    }
}

extension ServiceServer {
    /// How long no leader should hand over to this peer for its priority alone.
    package func unpreferred(at now: Instant) -> Duration {
        max(.zero, (command?.attempts.failures.unpreferredUntil ?? .zero) - now)
    }
}
