internal import Raft
internal import RaftGuard

// The service's command is the process that the guard process starts and stops on the leader.
extension SimulatedCluster {
    /// Starts a child process for the guard, and returns the input that reports success or failure
    /// to the guard.
    mutating func spawn(_ task: GuardTask, in term: Term, at index: Int) -> GuardInput {
        switch task {
        case .command: startCommand(in: term, at: index)
        case .check: startHealthCheck(at: index)
        case .cleanup: startCleanup(at: index)
        }
    }

    /// Starts the service's command.
    ///
    /// If `term` is zero, the command starts as a standby, which waits without a lease until its
    /// peer leads.
    private mutating func startCommand(in term: Term, at index: Int) -> GuardInput {
        if isFaulty, generators.processes.oneIn(16) { return .spawnFailed(.command, errno: 2) }
        if term != .zero { beginServiceRun(at: index) }
        guard peers[index].defect != .lacksProgram else {
            endServiceRun(at: index, hasFailed: true)
            return .spawnFailed(.command, errno: 2)
        }
        lastProcessNumber += 1
        statistics[.commands] += 1
        record(
            term == .zero ? .custom(.command, "'s standby starts") : .commandStarted(term),
            at: index)
        reportViolations(
            checker.checkCommandStart(of: index, peers[index], in: term, at: localTime(of: index)),
            by: index
        )
        if guardPlan.holdsAddress, term != .zero, peers[index].address == nil {
            reportViolation("its command starts without the floating address", by: index)
        }
        peers[index].command = makeSimulatedCommand(of: index)
        if isInjecting(.commandEnd), generators.processes.oneIn(4) {
            scheduleCommandEnd(
                of: index, after: generators.processes.longTailedNumber(from: 1_000, doublings: 11))
        }
        return .spawned(.command, process: UInt32(lastProcessNumber))
    }

    /// Creates a simulated service command, which may misbehave according to the enabled faults.
    ///
    /// The faults determine how it reacts to signals and to health checks.
    private mutating func makeSimulatedCommand(of index: Int) -> SimulatedCommand {
        var command = SimulatedCommand(
            processNumber: lastProcessNumber,
            guardIncarnation: peers[index].guardProcess?.incarnation ?? 0,
            peerIncarnation: peers[index].guardProcess?.peerIncarnation ?? 0,
            terminationDelay: 1_000,
            killDelay: 200)
        if isInjecting(.check), guardPlan.check != nil {
            command.failingChecks =
                generators.processes.number(below: 2) * generators.processes.number(below: 9)
        }
        guard isInjecting(.commandEnd) else { return command }
        command.terminationDelay = generators.processes.longTailedNumber(from: 50, doublings: 13)
        if generators.processes.oneIn(4) { command.terminationDelay = nil }
        // Two out of three main processes have a child that they do not wait for.
        let delay = lastProcessNumber % 3 == 1 ? (command.terminationDelay ?? 1_000) * 3 : nil
        if lastProcessNumber % 3 > 0 {
            command.descendants = SimulatedCommand.DescendantProcesses(terminationDelay: delay)
        }
        command.killDelay = generators.processes.number(in: 10...1_000)
        if generators.processes.oneIn(8) {
            command.killDelay = generators.processes.longTailedNumber(from: 5_000, doublings: 13)
        }
        return command
    }

    /// Schedules the end of a machine's current command, which either exits by itself or was
    /// killed.
    mutating func scheduleCommandEnd(of index: Int, after delay: Int64, isKilled: Bool = false) {
        guard let processNumber = peers[index].command?.processNumber else { return }
        schedule(after: delay) { $0.endCommand(index, processNumber, isKilled: isKilled) }
    }

    /// Sends the stop signal to the command's main process and, unless `mainProcessOnly` is true,
    /// to its descendants.
    mutating func terminateCommand(of index: Int, mainProcessOnly: Bool) {
        guard let command = peers[index].command else { return }
        if let delay = command.terminationDelay, !command.hasMainProcessEnded {
            peers[index].command?.end = .signal(15)
            schedule(after: delay) { $0.endMainProcess(index, command.processNumber) }
        }
        if let delay = command.descendants?.terminationDelay, !mainProcessOnly {
            schedule(after: delay) { $0.endDescendants(index, command.processNumber) }
        }
    }

    /// Kills the command's processes, except for any that the guard cannot find.
    ///
    /// A descendant may have left the command's process group. The guard's first attempt can miss
    /// it, because a search would take too long.
    mutating func killProcessesVisibleToGuard(of index: Int) {
        guard let command = peers[index].command, command.descendants != nil, !command.wasKilled,
            command.processNumber.isMultiple(of: 2)
        else { return killCommand(of: index) }
        killShellProcess(of: index)
        peers[index].command?.wasKilled = true
        guard !command.hasMainProcessEnded else { return }
        peers[index].command?.end = .signal(9)
        schedule(after: command.killDelay) { $0.endMainProcess(index, command.processNumber) }
    }

    /// Kills all processes of the command, and any running health check or cleanup.
    ///
    /// The command usually ends within a millisecond, but a fault can make it take much longer.
    mutating func killCommand(of index: Int) {
        killShellProcess(of: index)
        guard let command = peers[index].command else { return notifyGuardIfDescendantsGone(index) }
        if !command.hasMainProcessEnded { peers[index].command?.end = .signal(9) }
        if command.cannotBeKilled { checkCommandEnd(of: index) }
        scheduleCommandEnd(of: index, after: command.killDelay, isKilled: true)
    }

    /// Ends the command's main process, and also its descendants if the command was killed.
    ///
    /// After the faults have ended, a command no longer exits by itself, unless its machine has a
    /// `ServiceDefect`.
    mutating func endCommand(_ index: Int, _ processNumber: Int, isKilled: Bool) {
        guard let command = peers[index].command, command.processNumber == processNumber,
            isKilled || isFaulty || peers[index].defect != nil
        else { return }
        if !isKilled { statistics.faults[.commandEnd] += 1 }
        if isKilled { peers[index].command?.descendants = nil }
        endMainProcess(index, processNumber)
        if command.hasMainProcessEnded { removeCommandAndNotifyGuard(of: index) }
    }

    /// Ends the command's main process and notifies the guard.
    ///
    /// The descendants of the main process can keep running.
    private mutating func endMainProcess(_ index: Int, _ processNumber: Int) {
        guard let command = peers[index].command, command.processNumber == processNumber,
            !command.hasMainProcessEnded
        else { return }
        peers[index].command?.hasMainProcessEnded = true
        let isLeavingOthers = command.end == .status(0) && command.descendants != nil
        send(.taskEnded(.command, command.end, leavingOthers: isLeavingOthers), toGuardOf: index)
        if command.descendants == nil { removeCommandAndNotifyGuard(of: index) }
    }

    /// Ends the descendants of the command's main process.
    private mutating func endDescendants(_ index: Int, _ processNumber: Int) {
        guard let command = peers[index].command, command.processNumber == processNumber else {
            return
        }
        peers[index].command?.descendants = nil
        if command.hasMainProcessEnded { removeCommandAndNotifyGuard(of: index) }
    }

    private mutating func removeCommandAndNotifyGuard(of index: Int) {
        removeCommand(of: index)
        notifyGuardIfDescendantsGone(index)
    }

    /// Removes a command whose processes have all ended.
    mutating func removeCommand(of index: Int) {
        guard peers[index].command != nil else { return }
        peers[index].command = nil
        endServiceRun(at: index)
        record(.commandEnded, at: index)
        checkCommandEnd(of: index)
    }

    /// Exempts a machine's service from the lease checks if no process is able to stop the service.
    ///
    /// That is the case when the daemon and the guard process are both dead or suspended. The
    /// service may then outlive its lease without a violation. The exemption covers the command,
    /// the floating address and the systemd unit.
    mutating func waiveLeaseChecksIfUnsupervised(of index: Int) {
        waiveAddressAndUnitChecksIfUnsupervised(of: index)
        guard peers[index].command != nil, isUnsupervised(index) else { return }
        checkCommandEnd(of: index)
    }

    /// Exempts a machine's floating address and systemd unit from the lease checks if neither the
    /// daemon nor its guard is running.
    mutating func waiveAddressAndUnitChecksIfUnsupervised(of index: Int) {
        guard isUnsupervised(index) else { return }
        reportViolations(
            checker.commands.waiveAddressAndUnitChecks(of: index, at: localTime(of: index)),
            by: index)
    }

    /// Returns whether the daemon and the guard process of a machine are both dead or suspended.
    private func isUnsupervised(_ index: Int) -> Bool {
        let isDaemonActive = peers[index].isRunning || peers[index].process == .exiting
        let isGuardActive = peers[index].guardProcess?.isSuspended == false
        return !isDaemonActive && !isGuardActive
    }

    private mutating func checkCommandEnd(of index: Int) {
        reportViolations(
            checker.commands.checkCommandEnd(of: index, at: localTime(of: index)), by: index)
    }
}
