internal import Raft
internal import RaftGuard

// The service's command is the process that the guard process starts and stops on the leader.
extension SimulatedCluster {
    /// Starts a child process for the guard, and returns the input that reports success or failure
    /// to the guard.
    mutating func spawn(_ task: GuardTask, in term: Term, at index: Int) -> GuardInput {
        switch task {
        case .command: startCommand(in: term, at: index)
        case .check: startCheck(at: index)
        case .cleanup: startCleanup(at: index)
        }
    }

    /// Starts the service's command, which is a standby without a lease if `term` is zero.
    private mutating func startCommand(in term: Term, at index: Int) -> GuardInput {
        if isFaulty, generators.processes.oneIn(16) { return .spawnFailed(.command, errno: 2) }
        if peers[index].defect == .lacksProgram { return .spawnFailed(.command, errno: 2) }
        children += 1
        statistics[.commands] += 1
        record(
            term == .zero ? .custom(.command, "'s standby starts") : .commandStarted(term),
            at: index)
        report(
            checker.checkCommandStart(of: index, peers[index], in: term, at: clock(index)),
            by: index
        )
        if guardPlan.holdsAddress, term != .zero, peers[index].address == nil {
            report("its command starts without the floating address", by: index)
        }
        peers[index].command = newCommand(of: index)
        if case .exits(let runTime) = peers[index].defect {
            planCommandEnd(of: index, after: runTime)
        }
        if suffers(.commandEnd), generators.processes.oneIn(4) {
            planCommandEnd(
                of: index, after: generators.processes.longTailed(from: 1_000, doublings: 11))
        }
        return .spawned(.command, process: UInt32(children))
    }

    /// Creates a command whose reactions to signals and health checks are drawn from the enabled
    /// faults.
    private mutating func newCommand(of index: Int) -> SimulatedCommand {
        var command = SimulatedCommand(
            run: children, guardian: peers[index].guardian?.incarnation ?? 0,
            peerIncarnation: peers[index].guardian?.peerIncarnation ?? 0, terminationDelay: 1_000,
            death: 200)
        if suffers(.check), guardPlan.check != nil {
            command.failingChecks = generators.processes.below(2) * generators.processes.below(9)
        }
        guard suffers(.commandEnd) else { return command }
        command.terminationDelay = generators.processes.longTailed(from: 50, doublings: 13)
        if generators.processes.oneIn(4) { command.terminationDelay = nil }
        // Two out of three main processes have a child that they do not wait for.
        let delay = children % 3 == 1 ? (command.terminationDelay ?? 1_000) * 3 : nil
        if children % 3 > 0 { command.rest = SimulatedCommand.Rest(terminationDelay: delay) }
        command.death = generators.processes.number(in: 10...1_000)
        if generators.processes.oneIn(8) {
            command.death = generators.processes.longTailed(from: 5_000, doublings: 13)
        }
        return command
    }

    /// Schedules the end of a machine's current command, which either exits by itself or was
    /// killed.
    mutating func planCommandEnd(of index: Int, after delay: Int64, isKilled: Bool = false) {
        guard let run = peers[index].command?.run else { return }
        plan(after: delay) { $0.endCommand(index, run, isKilled: isKilled) }
    }

    /// Sends the stop signal to the command's main process and, unless `isMainAlone` is true, to
    /// its descendants.
    mutating func terminateCommand(of index: Int, isMainAlone: Bool) {
        guard let command = peers[index].command else { return }
        if let delay = command.terminationDelay, !command.isMainGone {
            peers[index].command?.end = .signal(15)
            plan(after: delay) { $0.endMain(index, command.run) }
        }
        if let delay = command.rest?.terminationDelay, !isMainAlone {
            plan(after: delay) { $0.endRest(index, command.run) }
        }
    }

    /// Kills those processes of the command that the guard is able to find.
    ///
    /// The guard's first attempt can miss descendants that have left the command's process group,
    /// because searching for them would take too long.
    mutating func killVisibleProcesses(of index: Int) {
        guard let command = peers[index].command, command.rest != nil, !command.wasKilled,
            command.run.isMultiple(of: 2)
        else { return killCommand(of: index) }
        killShell(of: index)
        peers[index].command?.wasKilled = true
        guard !command.isMainGone else { return }
        peers[index].command?.end = .signal(9)
        plan(after: command.death) { $0.endMain(index, command.run) }
    }

    /// Kills all processes of the command, and any running health check or cleanup.
    ///
    /// The command usually ends within a millisecond, but a fault can make it take much longer.
    mutating func killCommand(of index: Int) {
        killShell(of: index)
        guard let command = peers[index].command else { return notifyGuardIfDescendantsGone(index) }
        if !command.isMainGone { peers[index].command?.end = .signal(9) }
        if command.cannotBeKilled { checkCommandEnd(of: index) }
        planCommandEnd(of: index, after: command.death, isKilled: true)
    }

    /// Ends the command's main process, and also its descendants if the command was killed.
    ///
    /// Once the cluster is healed, a command exits by itself only on a machine that has a `Defect`.
    mutating func endCommand(_ index: Int, _ processNumber: Int, isKilled: Bool) {
        guard let command = peers[index].command, command.run == processNumber,
            isKilled || isFaulty || peers[index].defect != nil
        else { return }
        if !isKilled { statistics.faults[.commandEnd] += 1 }
        if isKilled { peers[index].command?.rest = nil }
        endMain(index, processNumber)
        if command.isMainGone { finishCommand(of: index) }
    }

    /// Ends the command's main process and notifies the guard.
    ///
    /// The descendants of the main process can keep running.
    private mutating func endMain(_ index: Int, _ processNumber: Int) {
        guard let command = peers[index].command, command.run == processNumber, !command.isMainGone
        else { return }
        peers[index].command?.isMainGone = true
        let isLeavingOthers = command.end == .status(0) && command.rest != nil
        write(.taskEnded(.command, command.end, leavingOthers: isLeavingOthers), toGuardOf: index)
        if command.rest == nil { finishCommand(of: index) }
    }

    /// Ends the descendants of the command's main process.
    private mutating func endRest(_ index: Int, _ processNumber: Int) {
        guard let command = peers[index].command, command.run == processNumber else { return }
        peers[index].command?.rest = nil
        if command.isMainGone { finishCommand(of: index) }
    }

    private mutating func finishCommand(of index: Int) {
        removeCommand(of: index)
        notifyGuardIfDescendantsGone(index)
    }

    /// Removes a command whose processes have all ended.
    mutating func removeCommand(of index: Int) {
        guard peers[index].command != nil else { return }
        peers[index].command = nil
        record(.commandEnded, at: index)
        checkCommandEnd(of: index)
    }

    /// Exempts a machine's command, floating address and systemd unit from the lease checks if
    /// neither the daemon nor its guard is running.
    ///
    /// In that state no process could stop the service in time, so an overrun is not a violation.
    mutating func excuseCommand(of index: Int) {
        excuseResources(of: index)
        guard peers[index].command != nil, isUnsupervised(index) else { return }
        checkCommandEnd(of: index)
    }

    /// Exempts a machine's floating address and systemd unit from the lease checks if neither the
    /// daemon nor its guard is running.
    mutating func excuseResources(of index: Int) {
        guard isUnsupervised(index) else { return }
        report(checker.commands.excuseResources(of: index, at: clock(index)), by: index)
    }

    /// Returns whether the daemon and the guard process of a machine are both dead or suspended.
    private func isUnsupervised(_ index: Int) -> Bool {
        let isDaemonActive = peers[index].isRunning || peers[index].process == .leaving
        let isGuardActive = peers[index].guardian?.isStopped == false
        return !isDaemonActive && !isGuardActive
    }

    private mutating func checkCommandEnd(of index: Int) {
        report(checker.commands.checkEnd(of: index, at: clock(index)), by: index)
    }
}
