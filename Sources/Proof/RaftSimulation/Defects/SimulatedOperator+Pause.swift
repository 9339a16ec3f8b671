internal import RaftGuard
internal import RaftServer
internal import RaftService
internal import RaftWire

// A pause keeps the service on a machine where it does not work.
extension SimulatedOperator {
    /// How long a paused leader is watched, which is longer than its turn after a failed start.
    private static let watchedPause = Duration.seconds(15)

    /// Ends any earlier pause, and then tests a new one on a leader with a defect.
    mutating func verifyPauseHoldsDespiteRandomDefect() {
        guard hasNoViolations, peers.count > 1 else { return }
        for index in peers.indices where peers[index].isRunning {
            cluster.sendQuery(.pause(false), to: index)
        }
        guard let host = repairAllMachines() else { return }
        let mayLackProgram = cluster.guardPlan.service != .nothing && generator.oneIn(2)
        let defect = mayLackProgram ? .lacksProgram : settings.randomDefect(using: &generator)
        verifyPauseHolds(on: host, despite: defect)
    }

    /// Breaks the service on a leader that has no successor, pauses it, and offers it successors.
    ///
    /// The pause and the defect stay. `PauseChecker` judges the reason for any hand-over.
    mutating func verifyPauseHolds(on host: Int, despite defect: ServiceDefect) {
        let spares = eligibleMachines.filter { $0 != host }
        for spare in spares { cluster.sendQuery(.drain, to: spare) }
        cluster.run(for: .seconds(1))
        cluster.setDefect(defect, at: host)
        cluster.runForAFewSeconds()
        guard cluster.leader == host, peers[host].isRunning else { return }
        cluster.sendQuery(.pause(true), to: host)
        guard peers[host].server.peer.isPaused else { return }
        cluster.record(.custom(.trial, "is paused"), at: host)
        for spare in spares where peers[spare].isRunning { cluster.sendQuery(.undrain, to: spare) }
        cluster.run(for: Self.watchedPause)
        guard hasNoViolations, !mayMoveDuringPause(for: defect) else { return }
        if cluster.leader != host || !peers[host].server.peer.isPaused {
            cluster.reportViolation("its pause has not held", by: host)
        }
    }

    /// Returns whether `raftctl pause --help` lets this defect move a paused service.
    private func mayMoveDuringPause(for defect: ServiceDefect) -> Bool {
        guard let command = settings.command, command.plan.service == .command else { return false }
        if case .exits = defect { return command.exitPolicy != .restart }
        return defect == .lacksProgram && command.exitPolicy == .exit
    }
}
