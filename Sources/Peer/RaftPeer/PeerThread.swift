internal import Raft
internal import RaftConfiguration
internal import RaftHost
internal import RaftPOSIX
internal import RaftServer
internal import RaftStorage

/// The host of a peer in the user's process: the peer's doors, and the mailbox of its tasks.
struct PeerThread: Host, ~Copyable {
    typealias Composition = LibraryServer
    typealias Log = @Sendable (String) -> Void

    private var doors: PeerDoors
    private let mailbox: Mailbox
    private let machine: MachineThread
    private let id: NodeID
    private let log: Log?

    /// The level in use, and the level of the file that was read last.
    private var logLevel, wantedLogLevel: LogLevel
    private var callers = Callers()
    private var nextSample = Instant.zero

    /// Runs a peer until it is asked to stop, frees its port and directory, and closes the mailbox.
    static func run(
        _ mailbox: Mailbox, _ machine: MachineThread, listening: PeerAddress?,
        log: Log?
    ) throws {
        var callers = Callers()
        defer {
            mailbox.close()
            callers.end()
        }
        try PeerError.describing {
            guard let files = mailbox.takeFiles() else { return }
            try run(files, mailbox, machine, listening, log, leaving: &callers)
        }
        if let failure = callers.failure { throw failure }
    }

    private static func run(
        _ files: consuming PeerFiles, _ mailbox: Mailbox,
        _ machine: MachineThread, _ listening: PeerAddress?, _ log: Log?,
        leaving callers: inout Callers
    ) throws {
        guard
            let binding = try Binding.bind(
                files, listening: listening, patience: .zero, unless: { mailbox.isAskedToStop })
        else { return }
        var settings = files.settings
        var generator = SystemGenerator()
        settings.timing.leaseNotice = Timing.stopTime(
            at: settings.timing.electionTimeout.lowerBound)
        settings.givesTokens = true
        var loop = EventLoop(
            EmbeddedServer(
                RaftServer(
                    settings, restoring: files.storage.state, log: files.storage.log,
                    snapshot: files.storage.snapshot, machine: DetachedMachine(),
                    reaching: binding.place.family, at: .now, using: &generator)))
        loop.add(.started(files.startup(at: binding)))
        let id = files.id
        let level = files.configuration.logLevel ?? .info
        var thread = PeerThread(
            doors: try files.open(with: binding), mailbox: mailbox, machine: machine, id: id,
            log: log, logLevel: level, wantedLogLevel: level)
        defer {
            thread.callers.cancelWork()
            thread.flushJobs()
            callers = thread.callers
            thread.doors.closeDisk()
        }
        _ = try thread.turn(&loop, using: &generator)
    }

    var now: Instant { .now }

    mutating func wait(until deadline: Instant) throws(HostFailure) {
        flushJobs()
        doors.beginWait()
        doors.watch(mailbox.descriptor)
        try doors.wait(until: deadline)
    }

    /// Wakes the state machine's thread once in a turn, after the datagrams and the save have left.
    private mutating func flushJobs() {
        let jobs = callers.takeJobs()
        if !jobs.isEmpty { machine.add(jobs) }
    }

    mutating func nextFromNetwork() throws(HostFailure) -> ServerInput? {
        try doors.nextFromNetwork()
    }

    mutating func takeFromElsewhere(for server: Composition) throws(HostFailure) -> [Composition
        .Input]
    {
        defer { write(doors.takeLines()) }
        var inputs = doors.takeResults().map(Composition.input)
        if now >= nextSample {
            nextSample = now + .milliseconds(50)
            inputs.append(.sampled(machine.activity))
        }
        guard doors.isReady(mailbox.descriptor) else { return inputs }
        callers.hasLeft = server.peer.hasLeft
        for var request in mailbox.takeRequests() {
            if case .reload(let files) = request { request = .reload(follow(files)) }
            inputs += callers.take(request)
        }
        return inputs
    }

    /// Follows reloaded files, and adds their log level to the change if it is a new one.
    ///
    /// A lower level waits for the server's action, so that the log still reports the change.
    private mutating func follow(_ files: consuming ReloadedFiles) -> ReloadedFiles {
        doors.follow(files.configuration)
        let level = files.configuration.logLevel ?? .info
        files.change.logLevel = level == wantedLogLevel ? nil : level
        wantedLogLevel = level
        logLevel = max(logLevel, level)
        return files
    }

    mutating func send(_ datagrams: [OutgoingDatagram]) -> [ServerInput] { doors.send(datagrams) }

    mutating func save(_ change: DurableChange) throws(HostFailure) { try doors.save(change) }

    mutating func takeSaved() throws(HostFailure) -> WriteOutcome? { try doors.takeSaved() }

    mutating func perform(
        _ actions: Composition.Actions, of server: Composition
    ) -> [Composition.Input] {
        let results = doors.perform(actions.peer).map(Composition.input)
        if let level = actions.peer.logLevel { logLevel = level }
        let node = server.peer.node
        mailbox.publish(
            PeerStatus(
                term: node.durable.term, leader: node.leader, isLeader: node.isLeader,
                isCaughtUp: server.peer.hasCaughtUp, isRemoved: server.peer.node.isRemoved,
                isSnapshotTooLarge: server.peer.isSnapshotTooLarge))
        callers.hasLeft = server.peer.hasLeft
        return results + callers.serve(actions)
    }

    mutating func write(_ lines: [LogLine]) {
        guard let log else { return }
        for line in lines where line.level <= logLevel {
            log("\(line.level.rawValue) peer \(id): \(line.message.forLibrary)")
        }
    }

    func isLast(_ actions: Composition.Actions) -> Bool {
        actions.hasStopped || callers.failure != nil
    }
}
