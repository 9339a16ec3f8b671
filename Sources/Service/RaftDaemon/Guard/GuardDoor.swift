internal import RaftPOSIX
internal import Raft
internal import RaftGuard
internal import RaftResources
internal import RaftServer
internal import RaftService

/// Starts the guard and talks to it, as a `GuardSupervisor` (of RaftGuard) decides.
struct GuardDoor: ~Copyable {
    private let program: String
    private var options: GuardOptions
    private let resources: HeldResources
    private let environment: Environment
    private let descriptors: [CInt]
    private let watch: ProcessWatch?
    private var supervisor: GuardSupervisor
    private var process: ProcessID?
    /// The command's main process, as the guard reported it.
    private var command: ProcessID?
    private var channel: FileDescriptor?
    private var lines = GuardLines<GuardReport>()

    /// Starts a guard.
    ///
    /// From then on this process adopts the orphans of its children, and has to reap them: see
    /// ``reapOrphans(sparing:)``.
    ///
    /// - Parameters:
    ///   - options: The guard's duties.
    ///   - environment: The command's environment.
    ///   - socket: The peer's socket; the guard gets a copy.
    ///   - lock: The descriptor that holds the data directory's lock; the guard gets a copy.
    ///   - resources: The addresses and units, which this process ends if the guard fails.
    ///   - program: The program that becomes a guard with the arguments of ``GuardOptions``.
    /// - Throws: ``SystemError``, if the system refuses to start it.
    init(
        _ options: GuardOptions, environment: Environment, socket: CInt, lock: CInt,
        resources: HeldResources = HeldResources(), program: String = "/proc/self/exe"
    ) throws(SystemError) {
        self.program = program
        self.options = options
        self.resources = resources
        self.environment = environment
        descriptors = [socket, lock]
        watch = try? ProcessWatch(.current)
        supervisor = GuardSupervisor(options.plan, at: .now)
        try ThisProcess.adoptOrphans()
        try start()
    }

    private mutating func start() throws(SystemError) {
        var pair = try Channel()
        let theirs = pair.takeFirst()
        let watched = watch.map { [$0.descriptor] } ?? []
        var launch = Launch(program, options.arguments, environment: environment)
        launch.name = GuardProcess.name
        launch.inherited = [theirs.rawValue] + descriptors + watched
        process = try launch.start()
        command = nil
        channel = pair.takeSecond()
        lines = GuardLines()
    }

    /// The descriptor to wait on: readable when the guard has reported something, or is gone.
    var descriptor: CInt? {
        switch channel {
        case .some(let channel): channel.rawValue
        case nil: nil
        }
    }

    /// Whether the guard has started this client: as the command, its check or its clean-up, or
    /// through one of these.
    func hasStarted(_ client: LocalClient) -> Bool {
        process.map { client.descends(from: $0) } ?? false
    }

    /// When to call ``advance(sparing:)``, if nothing comes in before.
    var deadline: Instant? { supervisor.deadline }

    /// Gives orders to the guard, and returns the changes that this causes.
    ///
    /// Here and below, the spared process is a child that does not belong to the command.
    mutating func give(_ orders: [GuardOrder], sparing spared: ProcessID?) -> [ServiceInput] {
        orders.flatMap { handle(.order($0), sparing: spared) }
    }

    /// Reads the guard's reports, and acts if a deadline has passed.
    ///
    /// - Returns: The changes of the command and of the guard.
    mutating func advance(sparing spared: ProcessID?) -> [ServiceInput] {
        // While the supervisor waits for systemd, it has a deadline every few milliseconds.
        let events = resources.units?.receive().map(GuardSupervisor.Input.unit) ?? []
        return (hear() + events + [.clockAdvanced]).flatMap { handle($0, sparing: spared) }
    }

    private mutating func hear() -> [GuardSupervisor.Input] {
        var heard: [GuardSupervisor.Input] = []
        while channel != nil {
            switch (try? channel?.read(maximumBytes: 4_096)) ?? .ended {
            case .bytes(let bytes): heard += lines.take(bytes).map { .report($0) }
            case .wouldBlock: return heard
            case .ended: return heard + [.guardLost]
            }
        }
        return heard
    }

    /// Performs what the supervisor decides, and gives it the results before any other input.
    private mutating func handle(
        _ input: GuardSupervisor.Input, sparing spared: ProcessID?
    ) -> [ServiceInput] {
        var news: [ServiceInput] = []
        var unhandled = [input]
        while !unhandled.isEmpty {
            let input = unhandled.removeFirst()
            if case .report(let report) = input {
                news.append(.guardReport(report))
                if case .started(_, let number) = report {
                    command = ProcessID(rawValue: CInt(clamping: number))
                }
            }
            for action in supervisor.handle(input, at: .now) {
                switch action {
                case .start(let lostTerm):
                    options.lostTerm = lostTerm
                    unhandled += tryToStart()
                case .tell(let order): unhandled += write(order)
                case .killCommand: killCommand()
                case .killGuard: killGuard()
                case .clear: unhandled += leftovers(sparing: spared).clear()
                case .releaseAddress: resources.addresses?.release()
                case .unit(let action):
                    unhandled += resources.units?.perform(action).map { .unit($0) } ?? []
                case .reportDeactivating: news.append(.guardReport(.deactivating))
                case .reportGone: news.append(.guardGone)
                case .reportProblem(let reason): news.append(.guardFailed(reason))
                }
            }
        }
        return news
    }

    private mutating func tryToStart() -> [GuardSupervisor.Input] {
        do throws(SystemError) {
            try start()
            return []
        } catch {
            return [.cannotStart("\(error)")]
        }
    }

    /// If the channel is full, the guard has stopped reading and counts as lost.
    private func write(_ order: GuardOrder) -> [GuardSupervisor.Input] {
        let bytes = order.bytes
        return (try? channel?.write(bytes[...])) == .written(bytes.count) ? [] : [.guardLost]
    }

    /// Kills the command and everything else that the guard has started, with their process groups:
    /// a group includes what a process starts at this very moment.
    ///
    /// The command comes first, because the search for the others may take long: a process may have
    /// many threads, and some kernels have no list of children.
    private func killCommand() {
        guard let guardian = process else { return }
        if let command, command.descends(from: guardian) { command.sendToGroup(.kill) }
        let children = ProcessID.areChildrenListed ? guardian.children : []
        for process in children + guardian.descendants() {
            process.sendToGroup(.kill)
            try? process.send(.kill)
        }
    }

    /// Does not wait for the guard's end: while a debugger holds it, it does not end.
    private mutating func killGuard() {
        killCommand()
        try? process?.send(.kill)
        process = nil
        channel = nil
    }

    /// The descendants of this process, without those of the guard and of the spared child.
    private func leftovers(sparing spared: ProcessID?) -> Leftovers {
        Leftovers(sparing: [process, spared].compactMap { $0 })
    }

    /// Reaps the orphans of the spared child that have ended.
    func reapOrphans(sparing spared: ProcessID?) { leftovers(sparing: spared).reap() }

    /// Waits for the guard.
    ///
    /// It is a function of its own because the optimizer of Swift 6.3 crashes if the call is inside
    /// the loop.
    @inline(never)
    private borrowing func wait() {
        _ = try? Poll.wait(
            for: descriptor.map { [$0] } ?? [], until: supervisor.deadline)
    }

    /// Ends the guard, and returns when it is gone; before that, it has ended the command and sent
    /// the will.
    ///
    /// - Returns: The processes that could not be killed.
    mutating func leave(by leaseEnd: Instant) -> [ServiceInput] {
        var news = handle(.leave(leaseUntil: leaseEnd), sparing: nil)
        while !supervisor.hasLeft {
            wait()
            news += advance(sparing: nil)
        }
        return news.filter { if case .guardReport(.cannotEnd) = $0 { true } else { false } }
    }
}
