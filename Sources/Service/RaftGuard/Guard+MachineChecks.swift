internal import Raft

/// With `--check-on all`, the check tests the machine, and the guard only reports its results.
extension Guard {
    /// No check starts while the guard waits for the end of all its children, or is about to end.
    private var mayCheckMachine: Bool {
        if case .killing = phase { false } else { daemon == .alive }
    }

    var machineCheckDeadline: Instant? { mayCheckMachine ? machineChecks?.deadline : nil }

    mutating func checkMachine(_ isOn: Bool, at now: Instant, _ actions: inout [GuardAction]) {
        if machineChecks?.isRunning == true { actions.append(.kill(.check)) }
        machineChecks = isOn ? plan.check.map { CheckSchedule(ofMachine: $0, from: now) } : nil
        if units.isPaused { restartChecks(at: now) }
    }

    mutating func endMachineCheck(
        _ failure: TaskFailure?, at now: Instant, _ actions: inout [GuardAction]
    ) {
        guard let result = machineChecks?.finish(failure, at: now) else { return }
        actions.append(.report(.checked(result)))
    }

    mutating func advanceMachineChecks(at now: Instant, _ actions: inout [GuardAction]) {
        guard mayCheckMachine else {
            if machineChecks?.isRunning == true { actions.append(.kill(.check)) }
            machineChecks?.discard(at: now)
            return
        }
        switch machineChecks?.advance(at: now) {
        case .start: actions.append(.spawn(.check, run?.term ?? .zero))
        case .kill(let result):
            actions.append(.kill(.check))
            if let result { actions.append(.report(.checked(result))) }
        case .nothing, nil: break
        }
    }
}
