internal import Raft

/// The part of the guard that runs the health check on leaders and followers alike (`--check-on
/// all`).
///
/// Such a check tests the machine, so the guard only reports the results and never stops the
/// service.
extension Guard {
    /// Whether the health check of `--check-on all` may run now.
    ///
    /// No check runs while the guard is killing the service, because the guard then waits until it
    /// has no child processes left. Nor does a check run after `raftd` is gone.
    private var mayCheckMachine: Bool {
        if case .killing = phase { false } else { daemonState == .alive }
    }

    private var isServiceRunning: Bool { if case .running = phase { true } else { false } }

    var machineCheckDeadline: Instant? { mayCheckMachine ? machineChecks?.deadline : nil }

    /// Turns the health checks of the machine on or off, and kills a check that is still running.
    mutating func setMachineChecksEnabled(
        _ isOn: Bool, at now: Instant, _ actions: inout [GuardAction]
    ) {
        if machineChecks?.isRunning == true { actions.append(.kill(.check)) }
        machineChecks =
            isOn ? plan.check.map { HealthCheckSchedule(ofMachine: $0, from: now) } : nil
        if units.isPaused { setMachineChecksPaused(true, at: now, &actions) }
    }

    mutating func setMachineChecksPaused(
        _ isPaused: Bool, at now: Instant, _ actions: inout [GuardAction]
    ) {
        // A check that hangs since the pause would delay those that count.
        if !isPaused, machineChecks?.isOnlyObserving == true {
            discardMachineCheck(at: now, &actions)
        }
        machineChecks?.setMachineChecksPaused(isPaused, at: now)
        if !isPaused { machineChecks?.beginExtraChecks(at: now) }
    }

    private mutating func discardMachineCheck(at now: Instant, _ actions: inout [GuardAction]) {
        if machineChecks?.isRunning == true { actions.append(.kill(.check)) }
        machineChecks?.discardRunningCheck(at: now)
    }

    mutating func advanceMachineChecks(at now: Instant, _ actions: inout [GuardAction]) {
        // A spare has no clients, so nobody waits for its pass.
        if !isServiceRunning { machineChecks?.endExtraChecks() }
        guard mayCheckMachine else { return discardMachineCheck(at: now, &actions) }
        switch machineChecks?.advance(at: now) {
        case .start: actions.append(.spawn(.check, run?.term ?? .zero))
        case .kill(let result):
            actions.append(.kill(.check))
            actions += machineChecks?.takeReports(of: result) ?? []
        case .nothing, nil: break
        }
    }
}
