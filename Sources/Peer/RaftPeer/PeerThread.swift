internal import Raft
internal import RaftConfiguration
internal import RaftHost
internal import RaftPOSIX
internal import RaftServer
internal import RaftStorage

/// Runs the event loop of a `Peer` on a dedicated thread.
///
/// This is the library's `Host`. It uses `PeerIO` for the sockets and the disk, receives the
/// requests of the user's tasks from the `Mailbox`, and tracks them in `PendingCalls`. It never
/// touches the state machine, but queues jobs for the `StateMachineThread`.
struct PeerThread: Host, ~Copyable {
    typealias HostedServer = LibraryServer
    typealias Log = @Sendable (PeerLogLine) -> Void

    private var peerIO: PeerIO
    private let mailbox: Mailbox
    private let stateMachineThread: StateMachineThread
    private let id: NodeID
    private let log: Log?

    /// The least severe level that is currently logged.
    private var logLevel: LogLevel

    /// The log level in the most recently loaded cluster file, which may not be in effect yet.
    private var wantedLogLevel: LogLevel
    private var pendingCalls = PendingCalls()
    private var nextActivitySampleTime = Instant.zero

    /// How long a peer waits for its data directory or its port.
    ///
    /// A child that the program spawns has copies of a stopped peer's descriptors until its `exec`.
    static let releaseTimeout = Duration.seconds(1)

    private static let missingKey = PeerError.failed(
        "found no cluster to join, and creates none without a signing key; pass every peer the "
            + "same key from raftctl keygen, as keys: or keyFile:. If you trust everybody who can "
            + #"reach the peers, pass keys: [], or set "unsigned": "accepted" in your cluster file"#
    )

    /// Runs a peer until it is asked to stop, and then frees its port and data directory and closes
    /// the mailbox.
    static func runPeerUntilStopped(
        _ mailbox: Mailbox, _ machine: StateMachineThread, listening: PeerAddress?,
        log: Log?
    ) throws {
        var callers = PendingCalls()
        defer {
            mailbox.close()
            callers.failAll()
        }
        try PeerError.wrappingErrors {
            guard let files = mailbox.takeOwnershipOfPeerFiles() else { return }
            try bindAndRun(files, mailbox, machine, listening, log, unfinishedCalls: &callers)
        }
        if let failure = callers.failure { throw failure }
    }

    private static func bindAndRun(
        _ files: consuming PeerFiles, _ mailbox: Mailbox,
        _ stateMachineThread: StateMachineThread, _ listening: PeerAddress?, _ log: Log?,
        unfinishedCalls pendingCalls: inout PendingCalls
    ) throws {
        guard
            let binding = try BoundSockets.bindSockets(
                files, listening: listening, timeout: releaseTimeout,
                unless: { mailbox.hasStopRequest })
        else { return }
        var settings = files.settings
        var generator = SystemGenerator()
        settings.timing.leaseNotice = Timing.serviceStopAllowance(
            forTimeout: settings.timing.electionTimeout.lowerBound)
        settings.usesFencingTokens = true
        var loop = EventLoop(
            EmbeddedServer(
                RaftServer(
                    settings, restoring: files.storage.state, log: files.storage.log,
                    snapshot: files.storage.snapshot, stateMachine: DetachedStateMachine(),
                    reaching: binding.listenAddresses.family, at: .now, using: &generator)))
        loop.add(.started(files.startupReport(for: binding)))
        let id = files.id
        let level = files.configuration.logLevel ?? .info
        var thread = PeerThread(
            peerIO: try files.makeIO(with: binding), mailbox: mailbox,
            stateMachineThread: stateMachineThread, id: id,
            log: log, logLevel: level, wantedLogLevel: level)
        defer {
            thread.pendingCalls.cancelLeaderWork()
            thread.flushStateMachineJobs()
            pendingCalls = thread.pendingCalls
            thread.peerIO.closeDisk()
        }
        _ = try thread.runLoop(&loop, using: &generator)
    }

    var now: Instant { .now }

    mutating func wait(until deadline: Instant) throws(HostFailure) {
        flushStateMachineJobs()
        peerIO.clearWatchedDescriptors()
        peerIO.watch(mailbox.descriptor)
        try peerIO.wait(until: deadline)
    }

    /// Passes the collected jobs to the state machine's thread.
    ///
    /// This is done just before the event loop waits, so that thread is woken only once per
    /// iteration. By then, the datagrams have been sent and any disk write has started.
    private mutating func flushStateMachineJobs() {
        let jobs = pendingCalls.drainStateMachineJobs()
        if !jobs.isEmpty { stateMachineThread.enqueue(jobs) }
    }

    mutating func nextNetworkInput() throws(HostFailure) -> ServerInput? {
        try peerIO.nextNetworkInput()
    }

    mutating func collectLocalInputs(for server: HostedServer) throws(HostFailure) -> [HostedServer
        .Input]
    {
        defer { write(peerIO.drainLogLines()) }
        var inputs = peerIO.collectBackgroundResults().map(HostedServer.makeInput)
        if now >= nextActivitySampleTime {
            nextActivitySampleTime = now + .milliseconds(50)
            inputs.append(.stateMachineSampled(stateMachineThread.activity))
        }
        guard peerIO.isReady(mailbox.descriptor) else { return inputs }
        pendingCalls.isShuttingDown = server.peer.isReadyToExit
        for var request in mailbox.drainRequests() {
            if case .reload(let files) = request { request = .reload(applyReload(files)) }
            inputs += pendingCalls.handle(request)
        }
        return inputs
    }

    /// Applies reloaded settings to the I/O layer and the log.
    ///
    /// A more verbose log level takes effect at once. A less verbose one waits until the server has
    /// handled the reload, so that the change of level is still logged.
    ///
    /// - Returns: A copy of `files` that also says whether the log level has changed.
    private mutating func applyReload(_ files: consuming ReloadedFiles) -> ReloadedFiles {
        peerIO.updatePeers(from: files.configuration)
        let level = files.configuration.logLevel ?? .info
        files.change.logLevel = level == wantedLogLevel ? nil : level
        wantedLogLevel = level
        logLevel = max(logLevel, level)
        return files
    }

    mutating func send(_ datagrams: [OutgoingDatagram]) -> [ServerInput] { peerIO.send(datagrams) }

    mutating func save(_ change: DurableChange) throws(HostFailure) { try peerIO.save(change) }

    mutating func pollSaveOutcome() throws(HostFailure) -> WriteOutcome? {
        try peerIO.pollSaveOutcome()
    }

    mutating func perform(
        _ actions: HostedServer.Actions, of server: HostedServer
    ) -> [HostedServer.Input] {
        let results = peerIO.perform(actions.peer).map(HostedServer.makeInput)
        if let level = actions.peer.logLevel { logLevel = level }
        let node = server.peer.node
        mailbox.publish(
            PeerStatus(
                term: node.durable.term, leader: server.trustedLeader, isLeader: node.isLeader,
                isCaughtUp: server.peer.hasCaughtUp, isRemoved: server.peer.node.isRemoved,
                isSnapshotTooLarge: server.peer.isSnapshotTooLarge))
        pendingCalls.isShuttingDown = server.peer.isReadyToExit
        // `raftd` only logs this, but a program may have no log.
        if server.peer.isWaitingForKey(at: now) { pendingCalls.failure = Self.missingKey }
        return results + pendingCalls.dispatch(actions)
    }

    mutating func write(_ lines: [LogLine]) {
        guard let log else { return }
        for line in lines where line.level <= logLevel {
            log(PeerLogLine(level: .init(line.level), message: line.message, peer: id))
        }
    }

    func shouldEndLoop(after actions: HostedServer.Actions) -> Bool {
        actions.hasStopped || pendingCalls.failure != nil
    }
}
