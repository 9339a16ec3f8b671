internal import RaftPOSIX
internal import Raft
internal import RaftGuard
internal import RaftResources

/// The processes that a guard has started, and their descendants.
struct GuardTasks {
    private let options: GuardOptions
    private var running: [(task: GuardTask, process: ProcessID)] = []
    private var refused: Set<ProcessID> = []

    /// The child whose end was reported last.
    ///
    /// It is reaped at the next call of ``next()``. Until then no other process or group can get
    /// its number.
    private var unreaped: ProcessID?

    /// All processes that got the stop signal, in whatever group.
    private var asked: [ProcessID] = []

    /// Whether the command has already been killed once.
    private var hasKilled = false

    /// The number of the latest run, if the command starts as a standby.
    private var standby: UInt64?

    /// The output of the latest check.
    private(set) var checkOutput: ProgramOutput?

    /// Makes this process adopt orphans, so that a process cannot escape by starting its own
    /// session.
    init(_ options: GuardOptions) throws(SystemError) {
        self.options = options
        try ThisProcess.adoptOrphans()
    }

    /// Starts the command without a term; its checks get the same socket.
    mutating func spawnStandby(run: UInt64) -> GuardInput {
        standby = run
        return spawn(.command, in: .zero)
    }

    /// Starts a process; returns whether that worked.
    mutating func spawn(_ task: GuardTask, in term: Term) -> GuardInput {
        guard var launch = launch(task).map(options.confined) else {
            return .spawnFailed(task, errno: 0)
        }
        launch.environment["RAFT_TERM"] = term == .zero ? nil : "\(term)"
        // In the guard's own environment, this is the directory of the sockets. A clean-up gets no
        // socket, because it may run longer than the socket exists.
        let directory = task == .cleanup ? nil : launch.environment["RAFT_SOCKET"]
        let owner = standby.map { StoreDoor.Owner.standby(run: $0) } ?? .leadership(term)
        launch.environment["RAFT_SOCKET"] = directory.map { "\($0)/\(owner.name)" }
        if task == .command, standby != nil { launch.environment["RAFT_STANDBY"] = "1" }
        do throws(SystemError) {
            let process = try start(task, launch)
            running.append((task, process))
            return .spawned(task, process: UInt32(process.rawValue))
        } catch {
            return .spawnFailed(task, errno: UInt32(error.number.rawValue))
        }
    }

    private mutating func start(_ task: GuardTask, _ launch: Launch) throws(SystemError)
        -> ProcessID
    {
        switch task {
        case .command:
            asked = []
            hasKilled = false
        case .cleanup: break
        case .check:
            let (process, output) = try ProgramOutput.start(launch)
            checkOutput = output
            return process
        }
        return try launch.start()
    }

    private func launch(_ task: GuardTask) -> Launch? {
        switch task {
        case .command:
            options.command.first.map {
                Launch($0, Array(options.command.dropFirst()), diesWithParent: true)
            }
        case .check: options.check.map { .shell($0, adoptingOrphans: true) }
        case .cleanup: options.cleanup.map { .shell($0, adoptingOrphans: true) }
        }
    }

    /// The next change of the children; `nil` if there is none.
    ///
    /// - Returns: The change. If there is no child left, every call returns
    ///   ``GuardInput/descendantsGone``.
    mutating func next() throws(SystemError) -> GuardInput? {
        while true {
            reap()
            switch try Children.next() {
            case .running: return nil
            case .none: return .descendantsGone
            case .ended(let process, let exit):
                unreaped = process
                guard let task = running.first(where: { $0.process == process })?.task else {
                    continue
                }
                // Processes that a check or a clean-up leaves behind get no time to end.
                if task != .command { process.sendToGroup(.kill) }
                return .taskEnded(
                    task, ProcessEnd(exit),
                    leavingOthers: task == .command && exit == .status(0) && leavesOthers(process))
            }
        }
    }

    private mutating func reap() {
        guard let process = unreaped.take() else { return }
        Children.reap(process)
        running.removeAll { $0.process == process }
    }

    /// Whether other processes of the command still run after the end of its main process.
    private func leavesOthers(_ main: ProcessID) -> Bool {
        let tasks = running.map(\.process)
        return ProcessID.current.children.contains { !tasks.contains($0) && $0.state != .ended }
    }
}

// How the command ends.
extension GuardTasks {
    /// Sends the stop signal to the command's main process alone.
    func terminateMain() { for process in mainProcesses { ask(process) } }

    /// Sends the stop signal to all processes: to the command's group at once, and to those outside
    /// the group one by one.
    mutating func terminateAll() {
        let groups = mainProcesses
        for group in groups {
            group.sendToGroup(number: signal)
            // A stopped process handles the signal only after it is resumed.
            group.sendToGroup(.resume)
        }
        let others = running.filter { $0.task != .command }.map(\.process)
        asked = ProcessID.current.descendants(except: others)
        for process in asked where !groups.contains(where: { $0 == process.group }) { ask(process) }
    }

    private var mainProcesses: [ProcessID] {
        running.filter { $0.task == .command }.map(\.process)
    }

    private var signal: CInt { CInt(options.stopSignal.number) }

    private func ask(_ process: ProcessID) {
        try? process.send(number: signal)
        try? process.send(.resume)
    }

    /// Kills all processes that can be found; returns each process that the system protects once.
    ///
    /// The groups come first, and the processes that got the stop signal, because they need no
    /// search. If the kernel has no list of children, the search is slow and waits for the second
    /// call. So the end of a command that stayed in its group is noticed at once.
    mutating func killAll() -> [GuardInput] {
        for task in running { task.process.sendToGroup(.kill) }
        let isSearched = ProcessID.areChildrenListed || hasKilled
        hasKilled = true
        let found =
            isSearched
            ? ProcessID.current.descendants() : asked.filter { $0.descends(from: .current) }
        return found.compactMap { kill($0) }
    }

    private mutating func kill(_ process: ProcessID) -> GuardInput? {
        guard let errno = process.kill(), refused.insert(process).inserted else { return nil }
        return .killRefused(process: UInt32(process.rawValue), errno: errno)
    }

    /// Kills one task with all that it has started, and spares the command.
    func kill(_ task: GuardTask) {
        for entry in running where entry.task == task { entry.process.killTree() }
    }
}

// Facts that the guard as a value cannot know.
extension GuardTasks {
    /// A process of the command that a signal has stopped, if there is one.
    var stopped: UInt32? {
        mainProcesses.first?.firstStopped.map { UInt32($0.rawValue) }
    }

    /// The report, with the reason in words if it has one.
    func explain(_ report: GuardReport, beside units: UnitHolder? = nil) -> GuardReport {
        switch report {
        case .cannotStart(let term, let errno, _):
            let problem = options.command.first.flatMap {
                Launch.problem(ofProgram: $0, after: ErrorNumber(rawValue: CInt(errno)))
            }
            return .cannotStart(term, errno: errno, because: problem ?? "")
        case .lingers(let term, _): return .lingers(term, because: remainder(beside: units))
        case .checked(.failing(let count, let failure, _)):
            checkOutput?.read()
            return .checked(.failing(inARow: count, failure, output: checkOutput?.text ?? ""))
        case .ready, .started, .cleaning, .ended, .cannotEnd, .stopped, .checked(.passing),
            .cleanupFailed, .repeated, .activating, .deactivating, .address, .crashed:
            return report
        }
    }

    /// A process that still exists after the command was killed, and the reason.
    private func remainder(beside units: UnitHolder?) -> String {
        let left = (ProcessID.current.descendants() + (units?.processes ?? [])).filter {
            $0.state != .ended
        }
        guard let process = left.first(where: { $0.state == .waitingInKernel }) ?? left.first else {
            return units == nil ? "no process of it can be found" : "systemd has not stopped it yet"
        }
        let name = "process \(process) (\(process.name ?? "unnamed"))"
        if refused.contains(process) { return "\(name) has other rights than raftd" }
        return switch process.state {
        case .waitingInKernel:
            "\(name) waits in the kernel, mostly for a disk or a network file system"
        case .traced: "\(name) is held by a debugger"
        case .stopped, .ended, .other, nil: "\(name) has not ended yet"
        }
    }
}

extension ProcessEnd {
    init(_ exit: ChildExit) {
        switch exit {
        case .status(let status): self = .status(UInt32(status))
        case .signal(let number): self = .signal(UInt32(number))
        }
    }
}
