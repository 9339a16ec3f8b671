internal import RaftPOSIX
internal import Raft
internal import RaftGuard
internal import RaftResources
internal import RaftService

/// Starts the guard process and communicates with it, on behalf of `raftd`.
///
/// The guard is a child process that runs the user's service and stops it before the leader's lease
/// ends, even if `raftd` hangs or dies. This driver sends the server's orders to the guard over a
/// socket pair, and converts the guard's reports into inputs for the server.
///
/// The guard can fail too. A `GuardSupervisor` (in RaftGuard) sees every order and report, and
/// decides when `raftd` has to kill the service itself or replace the guard. This driver makes the
/// system calls for those decisions.
///
/// Several methods take a process to spare. That is the `--on-change` hook, a child of `raftd` that
/// must not be mistaken for an orphan of the service.
struct GuardDriver: ~Copyable {
    private let program: String
    private var options: GuardOptions
    private let resources: LeaderResources
    private let environment: Environment
    private let sharedDescriptors: [CInt]
    private let daemonWatch: ProcessExitMonitor?
    private var supervisor: GuardSupervisor
    private var guardProcess: ProcessID?
    /// The main process of the service's command, as reported by the guard.
    ///
    /// The value is `nil` until the current guard has started a command.
    private var commandProcess: ProcessID?
    private var channel: FileDescriptor?
    private var reportDecoder = GuardMessageReader<GuardReport>()

    /// Starts a guard process.
    ///
    /// From then on, `raftd` adopts the orphans of its children, and must reap them with
    /// `reapOrphans(sparing:)`.
    ///
    /// - Parameters:
    ///   - options: What the guard runs, and how it stops it.
    ///   - environment: The environment of the service's command.
    ///   - socket: The peer's UDP socket, which the guard inherits.
    ///   - lock: The descriptor that holds the lock on the data directory, which the guard
    ///     inherits.
    ///   - resources: The floating addresses and systemd units, which `raftd` releases and stops if
    ///     the guard fails.
    ///   - program: The executable that acts as a guard when given ``GuardOptions/arguments``.
    /// - Throws: `SystemError` if the guard cannot be started.
    init(
        _ options: GuardOptions, environment: Environment, socket: CInt, lock: CInt,
        resources: LeaderResources = LeaderResources(), program: String = "/proc/self/exe"
    ) throws(SystemError) {
        self.program = program
        self.options = options
        self.resources = resources
        self.environment = environment
        sharedDescriptors = [socket, lock]
        daemonWatch = try? ProcessExitMonitor(.current)
        supervisor = GuardSupervisor(options.plan, at: .now)
        try ThisProcess.adoptOrphans()
        try spawnGuardProcess()
    }

    private mutating func spawnGuardProcess() throws(SystemError) {
        var pair = try SocketPair()
        let guardEnd = pair.takeFirst()
        let watched = daemonWatch.map { [$0.descriptor] } ?? []
        var launch = LaunchConfiguration(program, options.arguments, environment: environment)
        launch.name = GuardProcess.name
        launch.inheritedDescriptors = [guardEnd.rawValue] + sharedDescriptors + watched
        guardProcess = try launch.start()
        commandProcess = nil
        channel = pair.takeSecond()
        reportDecoder = GuardMessageReader()
    }

    /// The descriptor that becomes readable when the guard sends a report or exits.
    ///
    /// The value is `nil` while there is no guard.
    var descriptor: CInt? {
        switch channel {
        case .some(let channel): channel.rawValue
        case nil: nil
        }
    }

    /// Returns whether a client of the store's socket is a descendant of the guard process.
    ///
    /// That is true for the service's command, the health check, the cleanup, and everything that
    /// they start.
    func isDescendantOfGuard(_ client: UnixSocketClient) -> Bool {
        guardProcess.map { client.descends(from: $0) } ?? false
    }

    /// The latest time at which `advance(sparing:)` must be called, even if the guard sends
    /// nothing.
    var deadline: Instant? { supervisor.deadline }

    /// Sends orders to the guard process, and returns the resulting inputs for the server.
    ///
    /// `spared` is a child of `raftd` that is not part of the service, and so must not be killed as
    /// an orphan.
    mutating func send(_ orders: [GuardOrder], sparing spared: ProcessID?) -> [ServiceInput] {
        for order in orders { recordLease(in: order) }
        return orders.flatMap { handleSupervisorInput(.order($0), sparing: spared) }
    }

    /// Records when the containers must be killed, whether or not the guard receives the order.
    private func recordLease(in order: GuardOrder) {
        for watch in resources.containers {
            let margin = options.plan.containerKillBeforeEnd
            switch order {
            case .start(_, let until): watch.recordStart(killTime: until - margin)
            case .extend(let until): watch.recordExtension(killTime: until - margin)
            default: break
            }
        }
    }

    /// Reads the reports of the guard process, and handles any deadline that has passed.
    ///
    /// - Returns: Inputs that tell the server how the state of the service or the guard has
    ///   changed.
    mutating func advance(sparing spared: ProcessID?) -> [ServiceInput] {
        // systemd's descriptor does not have to be watched, because the supervisor has a deadline
        // every few milliseconds while it waits for systemd.
        let events = resources.units?.receiveEvents().map(GuardSupervisor.Input.unit) ?? []
        return (readReports() + events + [.clockAdvanced]).flatMap {
            handleSupervisorInput($0, sparing: spared)
        }
    }

    private mutating func readReports() -> [GuardSupervisor.Input] {
        var inputs: [GuardSupervisor.Input] = []
        while channel != nil {
            switch (try? channel?.read(maximumBytes: 4_096)) ?? .ended {
            case .bytes(let bytes): inputs += reportDecoder.decode(bytes).map { .report($0) }
            case .wouldBlock: return inputs
            case .ended: return inputs + [.guardLost]
            }
        }
        return inputs
    }

    /// Passes an input to the supervisor, performs its actions, and returns the resulting inputs
    /// for the server.
    ///
    /// The results of the actions go back to the supervisor before any other input does.
    private mutating func handleSupervisorInput(
        _ input: GuardSupervisor.Input, sparing spared: ProcessID?
    ) -> [ServiceInput] {
        var serverInputs: [ServiceInput] = []
        var unhandled = [input]
        while !unhandled.isEmpty {
            let input = unhandled.removeFirst()
            if case .report(let report) = input {
                serverInputs.append(.guardReport(report))
                if case .started(_, let number) = report {
                    commandProcess = ProcessID(rawValue: CInt(clamping: number))
                }
            }
            for action in supervisor.handle(input, at: .now) {
                switch action {
                case .start(let lostTerm):
                    options.pendingCleanupTerm = lostTerm
                    unhandled += tryToSpawnGuardProcess()
                case .sendOrder(let order): unhandled += write(order)
                case .killCommand: killCommand()
                case .killGuard: killGuard()
                case .killLeftovers: unhandled += orphans(sparing: spared).killAll()
                case .releaseAddress: resources.addresses?.release()
                case .unit(let action):
                    unhandled += resources.units?.perform(action).map { .unit($0) } ?? []
                case .report(let report): serverInputs.append(.guardReport(report))
                case .reportGone: serverInputs.append(.guardGone)
                case .reportStartFailure(let reason): serverInputs.append(.guardFailed(reason))
                }
            }
        }
        return serverInputs
    }

    private mutating func tryToSpawnGuardProcess() -> [GuardSupervisor.Input] {
        do throws(SystemError) {
            try spawnGuardProcess()
            return []
        } catch {
            return [.cannotStart("\(error)")]
        }
    }

    /// Writes an order to the guard's channel, and returns `guardLost` if that fails.
    ///
    /// A full channel means that the guard has stopped reading, so the guard counts as lost.
    private func write(_ order: GuardOrder) -> [GuardSupervisor.Input] {
        let bytes = order.bytes
        return (try? channel?.write(bytes[...])) == .written(bytes.count) ? [] : [.guardLost]
    }

    /// Kills the service's command and every other descendant of the guard process.
    ///
    /// The command is killed first, because finding the other processes can be slow. A process may
    /// have many threads, and some kernels do not list a process's children.
    private func killCommand() {
        guard let guardID = guardProcess else { return }
        if let commandProcess, commandProcess.descends(from: guardID) {
            commandProcess.sendToGroup(.kill)
        }
        var killer = DescendantKiller(below: guardID)
        killer.suspend(foundBy: DescendantSearch(below: guardID))
        killer.killSuspended()
    }

    /// Kills the guard process and everything that it has started.
    ///
    /// This method does not wait for the guard to exit, because a process that a debugger holds
    /// does not exit.
    private mutating func killGuard() {
        killCommand()
        try? guardProcess?.send(.kill)
        guardProcess = nil
        channel = nil
    }

    /// Returns the orphaned processes that `raftd` has adopted.
    ///
    /// These are all of its descendants outside the process trees of the guard and of `spared`.
    private func orphans(sparing spared: ProcessID?) -> AdoptedOrphans {
        AdoptedOrphans(sparing: [guardProcess, spared].compactMap { $0 })
    }

    /// Reaps adopted orphans that have exited, such as processes that the `--on-change` hook left
    /// behind.
    func reapOrphans(sparing spared: ProcessID?) { orphans(sparing: spared).reap() }

    /// Waits until the guard process sends a report or the supervisor's deadline passes.
    ///
    /// This is a separate function because the optimizer of Swift 6.3 crashes if the call is inside
    /// the loop.
    @inline(never)
    private borrowing func waitForReportOrDeadline() {
        _ = try? Poll.wait(
            for: descriptor.map { [$0] } ?? [], until: supervisor.deadline)
    }

    /// Tells the guard process to quit, and waits until it is gone.
    ///
    /// Before the guard exits, it stops the service and tells the other peers that this peer is
    /// gone. Those datagrams are called the last will.
    ///
    /// - Returns: One input for each process that could not be killed.
    mutating func stopGuard(leaseEnd: Instant) -> [ServiceInput] {
        var inputs = handleSupervisorInput(.shutDown(leaseUntil: leaseEnd), sparing: nil)
        while !supervisor.hasShutDown {
            waitForReportOrDeadline()
            inputs += advance(sparing: nil)
        }
        return inputs.filter { if case .guardReport(.cannotEnd) = $0 { true } else { false } }
    }
}
