internal import Raft
internal import RaftGuard
internal import RaftService

// Makes the simulated service act out its machine's defect, and keeps the `ServiceHistory`.
extension SimulatedCluster {
    /// The status with which systemd reports that it could not execute a unit's program.
    private static let missingProgramStatus: UInt32 = 203

    /// Gives a machine a defect, which also affects a service that is running there.
    ///
    /// A defect of `nil` repairs the machine.
    mutating func setDefect(_ defect: ServiceDefect?, at index: Int) {
        let previous = peers[index].defect
        guard defect != previous else { return }
        peers[index].defect = defect
        record(.custom(.trial, defect.map { "has the defect \($0)" } ?? "is repaired"), at: index)
        // This is the only repair that a follower can see without running the service.
        if previous == .lacksProgram { serviceHistory.forgetFailure(on: index) }
        if defect == .lacksProgram, peers[index].command?.isStandingBy == true {
            scheduleCommandEnd(of: index, after: 0)
        }
        if [previous, defect].contains(.lacksProgram) { scheduleInspection(of: index) }
        scheduleDefectiveExit(at: index)
    }

    /// Tells a daemon within half a second whether its program exists, as the real inspection does.
    mutating func scheduleInspection(of index: Int, within limit: Int64 = 500_000) {
        let delay = generators.processes.number(in: 0...limit)
        scheduleDaemonAction(inIncarnationOf: index, after: delay) { cluster in
            guard cluster.peers[index].isRunning else { return }
            let isMissing = cluster.peers[index].defect == .lacksProgram
            let inspection = ServiceInspection(startBlocker: isMissing ? "no such file" : nil)
            cluster.peers[index].knowsProgramIsMissing = isMissing
            cluster.handle(.inspected(inspection), at: index)
        }
    }

    mutating func beginServiceRun(at index: Int, activeAfter delay: Duration = .zero) {
        serviceHistory.beginRun(on: index, at: now, activation: now + delay.microseconds)
        scheduleDefectiveExit(at: index)
    }

    /// Records the end of a machine's run, unless that has been done already.
    ///
    /// Failures amid random faults are not recorded, because the daemon may never hear of them.
    mutating func endServiceRun(at index: Int, hasFailed: Bool = false) {
        serviceHistory.endRun(on: index, hasFailed: hasFailed && !isFaulty, at: now)
    }

    /// Expects no memory of failures once every daemon has ended, because none is on a disk.
    ///
    /// A daemon that has only just started cannot have been told of them. A cluster of one is not
    /// excused, because its peer knows that it may have forgotten some.
    mutating func forgetFailuresIfAllDaemonsHaveEnded() {
        let mayRemember = peers.indices.contains {
            peers[$0].isUp && now - checker.machines[$0].startTime > ServiceHistory.reportingDelay
        }
        if peers.count > 1, !mayRemember { serviceHistory.forgetAllFailures() }
    }

    /// Records the end of a run that the guard is about to stop.
    ///
    /// `HealthChecker` verifies that the guard counts the failed checks correctly.
    mutating func endServiceRun(ifStoppedBy action: GuardAction, at index: Int) {
        if case .report(.checked(.failing(let count, _, _))) = action,
            count == settings.command?.plan.check?.failures, !settings.checksMachines
        {
            endServiceRun(at: index, hasFailed: true)
        }
        if action == .terminateMain || action == .terminateAll || action == .unit(.shutGate) {
            endServiceRun(at: index)
        }
    }

    /// Returns whether a machine's defect makes a health check fail that starts now.
    func defectFailsCheck(at index: Int) -> Bool {
        switch peers[index].defect {
        case nil, .activatesSlowly: false
        case .failsCheck, .hangsCheck, .lacksProgram: true
        case .exits(_, _, let passesCheck): !passesCheck
        case .hangs(let lifetime):
            serviceHistory.current.map {
                $0.machine == index && now - $0.start >= lifetime.microseconds
            } ?? false
        case .warmsUp(let duration):
            serviceHistory.current.map {
                !$0.hasPassedCheck && now - $0.start < duration.microseconds
            } ?? true
        }
    }

    private mutating func scheduleDefectiveExit(at index: Int) {
        switch peers[index].defect {
        case .exits(let status, let lifetime, _): scheduleExit(status, after: lifetime, at: index)
        case .lacksProgram:
            scheduleExit(Self.missingProgramStatus, after: .milliseconds(1), at: index)
        case nil, .failsCheck, .hangsCheck, .hangs, .warmsUp, .activatesSlowly: break
        }
    }

    /// Makes the current run exit, unless it is stopped or its machine is repaired first.
    private mutating func scheduleExit(_ status: UInt32, after delay: Duration, at index: Int) {
        guard let run = serviceHistory.current, run.machine == index,
            guardPlan.service != .units || peers[index].unit.hasProcesses
        else { return }
        let defect = peers[index].defect
        schedule(after: delay.microseconds) { cluster in
            guard cluster.serviceHistory.current?.start == run.start,
                cluster.peers[index].defect == defect
            else { return }
            cluster.exitService(status: status, at: index)
        }
    }

    private mutating func exitService(status: UInt32, at index: Int) {
        let isPeriodic = settings.isPeriodicExit(
            status: status, hasPassedCheck: serviceHistory.current?.hasPassedCheck == true)
        if !isPeriodic || guardPlan.check != nil {
            endServiceRun(at: index, hasFailed: !isPeriodic)
        }
        guard let command = peers[index].command else {
            return endUnit(with: .status(status), at: index)
        }
        peers[index].command?.end = .status(status)
        endCommand(index, command.processNumber, isKilled: false)
    }
}
