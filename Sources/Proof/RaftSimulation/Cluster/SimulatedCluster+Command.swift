internal import Raft
internal import RaftGuard

// The command: a process that the guard starts and ends.
extension SimulatedCluster {
    mutating func spawn(_ task: GuardTask, in term: Term, at index: Int) -> GuardInput {
        switch task {
        case .command: startCommand(in: term, at: index)
        case .check: startCheck(at: index)
        case .cleanup: startCleanup(at: index)
        }
    }

    private mutating func startCommand(in term: Term, at index: Int) -> GuardInput {
        if isFaulty, chance.processes.oneIn(16) { return .spawnFailed(.command, errno: 2) }
        if peers[index].defect == .lacksProgram { return .spawnFailed(.command, errno: 2) }
        children += 1
        statistics[.commands] += 1
        record(
            term == .zero ? .told(.command, "'s standby starts") : .commandStarted(term), at: index)
        report(
            checker.noteCommandStart(of: index, peers[index], in: term, at: clock(index)), by: index
        )
        if guardPlan.holdsAddress, term != .zero, peers[index].address == nil {
            report("its command starts without the floating address", by: index)
        }
        peers[index].command = newCommand(of: index)
        if case .exits(let span) = peers[index].defect { planCommandEnd(of: index, after: span) }
        if suffers(.commandEnd), chance.processes.oneIn(4) {
            planCommandEnd(
                of: index, after: chance.processes.longTailed(from: 1_000, doublings: 11))
        }
        return .spawned(.command, process: UInt32(children))
    }

    private mutating func newCommand(of index: Int) -> SimulatedCommand {
        var command = SimulatedCommand(
            run: children, guardian: peers[index].guardian?.incarnation ?? 0,
            peerIncarnation: peers[index].guardian?.peerIncarnation ?? 0, terminationDelay: 1_000,
            death: 200)
        if suffers(.check), guardPlan.check != nil {
            command.failingChecks = chance.processes.below(2) * chance.processes.below(9)
        }
        guard suffers(.commandEnd) else { return command }
        command.terminationDelay = chance.processes.longTailed(from: 50, doublings: 13)
        if chance.processes.oneIn(4) { command.terminationDelay = nil }
        // Two out of three main processes have a child that they do not wait for.
        let delay = children % 3 == 1 ? (command.terminationDelay ?? 1_000) * 3 : nil
        if children % 3 > 0 { command.rest = SimulatedCommand.Rest(terminationDelay: delay) }
        command.death = chance.processes.number(in: 10...1_000)
        if chance.processes.oneIn(8) {
            command.death = chance.processes.longTailed(from: 5_000, doublings: 13)
        }
        return command
    }

    mutating func planCommandEnd(of index: Int, after span: Int64, isKilled: Bool = false) {
        guard let run = peers[index].command?.run else { return }
        plan(after: span) { $0.endCommand(index, run, isKilled: isKilled) }
    }

    /// Sends the stop signal to the main process and, unless `isMainAlone`, to its descendants.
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

    /// Kills the processes that the guard finds.
    ///
    /// The first attempt can miss processes that left the command's group, because a search would
    /// take too long.
    mutating func killWhatIsFound(of index: Int) {
        guard let command = peers[index].command, command.rest != nil, !command.wasKilled,
            command.run.isMultiple(of: 2)
        else { return killCommand(of: index) }
        killShell(of: index)
        peers[index].command?.wasKilled = true
        guard !command.isMainGone else { return }
        peers[index].command?.end = .signal(9)
        plan(after: command.death) { $0.endMain(index, command.run) }
    }

    /// Kills a command; it is gone a moment later, or much later.
    mutating func killCommand(of index: Int) {
        killShell(of: index)
        guard let command = peers[index].command else { return tellIfAllGone(index) }
        if !command.isMainGone { peers[index].command?.end = .signal(9) }
        if command.cannotBeKilled { noteCommandEnd(of: index) }
        planCommandEnd(of: index, after: command.death, isKilled: true)
    }

    /// Ends a command, including its descendants if it was killed.
    ///
    /// Once the cluster is healed, a command exits by itself only on a machine with a defect.
    mutating func endCommand(_ index: Int, _ run: Int, isKilled: Bool) {
        guard let command = peers[index].command, command.run == run,
            isKilled || isFaulty || peers[index].defect != nil
        else { return }
        if !isKilled { statistics.faults[.commandEnd] += 1 }
        if isKilled { peers[index].command?.rest = nil }
        endMain(index, run)
        if command.isMainGone { finishCommand(of: index) }
    }

    /// Ends the main process and notifies the guard; descendants can keep running.
    private mutating func endMain(_ index: Int, _ run: Int) {
        guard let command = peers[index].command, command.run == run, !command.isMainGone
        else { return }
        peers[index].command?.isMainGone = true
        let isLeavingOthers = command.end == .status(0) && command.rest != nil
        write(.taskEnded(.command, command.end, leavingOthers: isLeavingOthers), toGuardOf: index)
        if command.rest == nil { finishCommand(of: index) }
    }

    /// Ends the descendants of the main process.
    private mutating func endRest(_ index: Int, _ run: Int) {
        guard let command = peers[index].command, command.run == run else { return }
        peers[index].command?.rest = nil
        if command.isMainGone { finishCommand(of: index) }
    }

    private mutating func finishCommand(of index: Int) {
        removeCommand(of: index)
        tellIfAllGone(index)
    }

    /// Removes a command whose processes have all ended.
    mutating func removeCommand(of index: Int) {
        guard peers[index].command != nil else { return }
        peers[index].command = nil
        record(.commandEnded, at: index)
        noteCommandEnd(of: index)
    }

    /// Excuses a command that cannot be stopped because neither its guard nor its peer is running.
    mutating func excuseCommand(of index: Int) {
        excuseResources(of: index)
        let peer = peers[index]
        guard peer.command != nil, !peer.isRunning, peer.process != .leaving,
            peer.guardian?.isStopped != false
        else { return }
        noteCommandEnd(of: index)
    }

    /// Excuses an address and a unit, in the same way.
    mutating func excuseResources(of index: Int) {
        guard !peers[index].isRunning, peers[index].process != .leaving,
            peers[index].guardian?.isStopped != false
        else { return }
        report(checker.commands.excuseResources(of: index, at: clock(index)), by: index)
    }

    private mutating func noteCommandEnd(of index: Int) {
        report(checker.commands.noteEnd(of: index, at: clock(index)), by: index)
    }
}
