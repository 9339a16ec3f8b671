internal import RaftPOSIX
internal import Raft
internal import RaftGuard
internal import RaftResources

/// Starts, signals and reaps the guard's child processes: the service's command, the health check
/// and the cleanup.
struct GuardTasks {
    private let options: GuardOptions
    private var running: [(task: GuardTask, process: ProcessID)] = []
    /// The processes that the guard has no permission to kill.
    ///
    /// They are remembered so that each is reported only once.
    private var unkillableProcesses: Set<ProcessID> = []

    /// The child process that was most recently found to have exited.
    ///
    /// It stays a zombie until the next call of `nextExitEvent()`, so that no other process or
    /// process group can reuse its id in the meantime.
    private var unreaped: ProcessID?

    /// The processes that get the stop signal one by one.
    ///
    /// The value is `nil` except between `terminateAll(until:)` and the kill.
    private var stopSignalRecipients: StopSignalRecipients?

    /// Whether `killAll()` has been called since the service's command was last started.
    private var hasKilled = false

    /// The sequence number of the most recently started standby, or `nil` if none has been started.
    ///
    /// A standby is a command that starts without the lease in order to warm up.
    private var standbyRun: UInt64?

    /// The output of the most recent health check, or `nil` if no check has run yet.
    private(set) var checkOutput: ProgramOutput?

    /// Creates an empty set of tasks, and makes the guard a subreaper.
    ///
    /// The guard then adopts all orphans, so a process cannot escape by starting its own session.
    init(_ options: GuardOptions) throws(SystemError) {
        self.options = options
        try ThisProcess.adoptOrphans()
    }

    /// Starts the service's command as a standby, so that it can warm up before this peer leads.
    ///
    /// A standby has no lease and no term yet. So its socket to the key-value store is named after
    /// `run`, and later health checks use that socket too.
    mutating func spawnStandby(run: UInt64) -> GuardInput {
        standbyRun = run
        return spawn(.command, in: .zero)
    }

    /// Starts the process for a task, and returns an input that reports success or failure.
    mutating func spawn(_ task: GuardTask, in term: Term) -> GuardInput {
        guard var launch = makeLaunchConfiguration(for: task).map(options.droppingNetworkRights)
        else {
            return .spawnFailed(task, errno: 0)
        }
        launch.environment["RAFT_TERM"] = term == .zero ? nil : "\(term)"
        // In the guard's own environment, `RAFT_SOCKET` is the directory of the store's sockets. A
        // cleanup gets no socket, because the cleanup may outlast the socket.
        let directory = task == .cleanup ? nil : launch.environment["RAFT_SOCKET"]
        let owner =
            standbyRun.map { StoreSocketDriver.SocketLifetime.standby(run: $0) }
            ?? .leadership(term)
        launch.environment["RAFT_SOCKET"] = directory.map { "\($0)/\(owner.name)" }
        if task == .command, standbyRun != nil { launch.environment["RAFT_STANDBY"] = "1" }
        do throws(SystemError) {
            let process = try start(task, launch)
            running.append((task, process))
            return .spawned(task, process: UInt32(process.rawValue))
        } catch {
            return .spawnFailed(task, errno: UInt32(error.number.rawValue))
        }
    }

    private mutating func start(_ task: GuardTask, _ launch: LaunchConfiguration)
        throws(SystemError)
        -> ProcessID
    {
        switch task {
        case .command:
            stopSignalRecipients = nil
            hasKilled = false
        case .cleanup: break
        case .check:
            let (process, output) = try ProgramOutput.start(launch)
            checkOutput = output
            return process
        }
        return try launch.start()
    }

    private func makeLaunchConfiguration(for task: GuardTask) -> LaunchConfiguration? {
        switch task {
        case .command:
            options.command.first.map {
                LaunchConfiguration($0, Array(options.command.dropFirst()), diesWithParent: true)
            }
        case .check: options.check.map { .forShellCommand($0, adoptingOrphans: true) }
        case .cleanup: options.cleanup.map { .forShellCommand($0, adoptingOrphans: true) }
        }
    }

    /// Checks for exited child processes, and returns the next event for the guard's decision
    /// logic.
    ///
    /// - Returns: `taskEnded` if a task has exited, or `nil` if all children are still running.
    ///   Once no children are left, every call returns `descendantsGone`.
    mutating func nextExitEvent() throws(SystemError) -> GuardInput? {
        while true {
            reapLastExitedChild()
            switch try ChildReaper.findEndedChild() {
            case .running: return nil
            case .none: return .descendantsGone
            case .ended(let process, let exit):
                unreaped = process
                guard let task = running.first(where: { $0.process == process })?.task else {
                    continue
                }
                // Processes that a health check or a cleanup leaves behind are killed without a
                // grace period.
                if task != .command { process.sendToGroup(.kill) }
                let didCommandSucceed = task == .command && exit == .status(0)
                return .taskEnded(
                    task, ProcessEnd(exit),
                    leavingOthers: didCommandSucceed && hasRemainingProcesses(after: process))
            }
        }
    }

    private mutating func reapLastExitedChild() {
        guard let process = unreaped.take() else { return }
        ChildReaper.reap(process)
        running.removeAll { $0.process == process }
    }

    /// Returns whether the service's command has left other processes running after its main
    /// process exited.
    private func hasRemainingProcesses(after main: ProcessID) -> Bool {
        let tasks = running.map(\.process)
        return ProcessID.current.children.contains { !tasks.contains($0) && $0.state != .ended }
    }
}

// Stopping and killing the service's command.
extension GuardTasks {
    /// Sends the stop signal only to the main process of the service's command.
    func terminateMainProcess() { for process in mainProcesses { sendStopSignal(to: process) } }

    /// Sends the stop signal to every process of the service's command.
    ///
    /// The command's process group gets a single signal, and processes that have left the group are
    /// signaled one by one. If `deadline` comes first, `continueTerminating(until:)` does the rest.
    mutating func terminateAll(until deadline: Instant? = nil) {
        let groups = mainProcesses
        for group in groups {
            group.sendToGroup(signalNumber: stopSignalNumber)
            // A stopped process handles the signal only after it is resumed.
            group.sendToGroup(.resume)
        }
        let search = DescendantSearch(below: .current, except: otherTaskProcesses)
        stopSignalRecipients = StopSignalRecipients(foundBy: search, outside: groups)
        continueTerminating(until: deadline)
    }

    /// Sends the stop signal to the processes that `terminateAll(until:)` has not reached yet.
    mutating func continueTerminating(until deadline: Instant?) {
        let spared = otherTaskProcesses
        while let process = stopSignalRecipients?.next(before: deadline, except: spared) {
            sendStopSignal(to: process)
        }
    }

    /// Whether a deadline has interrupted the stop signal before it has reached every process.
    var isStopSignalPending: Bool { stopSignalRecipients?.isComplete == false }

    private var otherTaskProcesses: [ProcessID] {
        running.filter { $0.task != .command }.map(\.process)
    }

    private var mainProcesses: [ProcessID] {
        running.filter { $0.task == .command }.map(\.process)
    }

    private var stopSignalNumber: CInt { CInt(options.stopSignal.number) }

    private func sendStopSignal(to process: ProcessID) {
        try? process.send(signalNumber: stopSignalNumber)
        try? process.send(.resume)
    }

    /// Kills every descendant of the guard that can be found.
    ///
    /// Two sets of processes are already known, and are suspended before anything else: the tasks'
    /// process groups, and the processes that were found for the stop signal. Any others need
    /// `search`, which is slow if the kernel does not list a process's children. On such a kernel,
    /// the first call skips the search. That keeps the guard free to notice promptly when the
    /// command has exited.
    ///
    /// - Returns: One input for each process that could not be killed and has not been reported
    ///   before.
    mutating func killAll(search: DescendantSearch = DescendantSearch(below: .current))
        -> [GuardInput]
    {
        var killer = DescendantKiller(below: .current)
        for task in running { task.process.sendToGroup(.stop) }
        killer.suspend(known: stopSignalRecipients.take()?.knownProcesses ?? [])
        for task in running { task.process.sendToGroup(.kill) }
        if ProcessID.areChildrenListed || hasKilled { killer.suspend(foundBy: search) }
        hasKilled = true
        return killer.killSuspended()
            .filter { unkillableProcesses.insert($0.process).inserted }
            .map { .killRefused(process: UInt32($0.process.rawValue), errno: $0.errno) }
    }

    /// Kills the process of one task, such as a health check, with all its descendants.
    ///
    /// The other tasks keep running.
    func kill(_ task: GuardTask) {
        for entry in running where entry.task == task { entry.process.killTree() }
    }
}

// Details about the processes that the guard's decision logic cannot find out by itself.
extension GuardTasks {
    /// The id of a suspended process of the service's command, for example after SIGSTOP.
    ///
    /// The value is `nil` if none is found.
    var suspendedProcess: UInt32? {
        mainProcesses.first?.firstStoppedInTree.map { UInt32($0.rawValue) }
    }

    /// Returns the report with diagnostics for the log filled in.
    ///
    /// Examples are the reason why the command could not start, and the output of a failed health
    /// check.
    func addingDiagnostics(to report: GuardReport, units: UnitDriver? = nil) -> GuardReport {
        switch report {
        case .cannotStart(let term, let errno, _):
            let problem = options.command.first.flatMap {
                LaunchConfiguration.explainLaunchFailure(
                    ofProgram: $0, error: ErrorNumber(rawValue: CInt(errno)))
            }
            return .cannotStart(term, errno: errno, because: problem ?? "")
        case .lingers(let term, _):
            return .lingers(term, because: describeSurvivingProcess(units: units))
        case .checked(.failing(let count, let failure, _)):
            checkOutput?.readNewOutput()
            return .checked(.failing(inARow: count, failure, output: checkOutput?.text ?? ""))
        case .checkIgnored(let failure, let graceEnd, _):
            checkOutput?.readNewOutput()
            return .checkIgnored(failure, graceEnd: graceEnd, output: checkOutput?.text ?? "")
        case .ready, .started, .cleaning, .ended, .cannotEnd, .suspended, .checked(.passing),
            .cleanupFailed, .cleanupRetryEnded, .activating, .deactivating, .address, .crashed,
            .workMayRemain, .systemd, .mainProcessEnded, .checkFailed, .checkPassed,
            .addressesExpired, .operatorStop:
            return report
        }
    }

    /// Returns a log message that names a process that has survived the kill, and says why it
    /// survived.
    private func describeSurvivingProcess(units: UnitDriver?) -> String {
        let survivors = (ProcessID.current.descendants() + (units?.processes ?? [])).filter {
            $0.state != .ended
        }
        guard
            let process = survivors.first(where: { $0.state == .waitingInKernel })
                ?? survivors.first
        else {
            return units == nil ? "no process of it can be found" : "systemd has not stopped it yet"
        }
        let name = "process \(process) (\(process.name ?? "unnamed"))"
        if unkillableProcesses.contains(process) { return "\(name) has other rights than raftd" }
        return switch process.state {
        case .waitingInKernel:
            "\(name) waits in the kernel, usually for a disk or a network file system"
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
