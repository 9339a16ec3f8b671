internal import RaftPOSIX
internal import Raft
internal import RaftGuard
internal import RaftHost
internal import RaftServer
internal import RaftService
internal import RaftStore

/// The host of the event loop in `raftd`, which manages child processes in addition to a peer's
/// I/O.
protocol DaemonHost: Host, ~Copyable
where HostedServer == ServiceServer<Store>, Failure == HostFailure {
    /// Stops the guard process and the service that it runs, and waits until both have exited.
    ///
    /// - Returns: One input for each process that could not be killed.
    mutating func stopGuard(leaseEnd: Instant) -> [ServiceInput]
}

extension DaemonHost where Self: ~Copyable {
    func shouldEndLoop(after actions: ServiceActions) -> Bool { actions.exitStatus != nil }

    /// Runs the event loop until the server stops, and returns the exit status for `raftd`.
    ///
    /// The service is always stopped before this method returns or throws, even if the disk has
    /// failed.
    ///
    /// - Throws: `HostFailure` if the disk or a system call fails permanently.
    mutating func runUntilServerStops(
        _ loop: inout EventLoop<HostedServer>, using generator: inout some RandomNumberGenerator
    ) throws(HostFailure) -> Int32 {
        do {
            let last = try runLoop(&loop, using: &generator)
            // The server has already waited for the service, and has logged any process that
            // survived.
            _ = stopGuard(leaseEnd: loop.server.serviceLeaseEnd)
            return last.exitStatus ?? 0
        } catch {
            var server = loop.server
            for input in stopGuard(leaseEnd: server.serviceLeaseEnd) {
                write(server.runStep([input], at: now, using: &generator).log)
            }
            throw error
        }
    }
}

/// The production host of `raftd`, which connects the event loop to this machine's sockets, disk,
/// signals and processes.
///
/// The host only carries out the decisions of a `ServiceServer`. It delegates to these parts:
///
/// - `PeerIO` handles the UDP sockets and the data directory.
/// - `GuardDriver` talks to the guard, the process that runs the user's service.
/// - `StoreSocketDriver` serves the Unix socket through which the service uses the store.
/// - `LeaderChangeHook` runs the `--on-change` command.
/// - `SettingsReader` and the various watches report changes on this machine.
///
/// In each iteration, the host waits for the descriptors and deadlines of all parts at once, and
/// then collects their inputs for the server.
struct LocalDaemonHost: DaemonHost, ~Copyable {
    typealias HostedServer = ServiceServer<Store>

    var peerIO: PeerIO
    let signals: SignalPipe
    var guardDriver: GuardDriver
    var hook: LeaderChangeHook
    let settingsFiles: SettingsFiles
    var log: LogWriter
    var storeDriver: StoreSocketDriver
    var listingJobs = BackgroundJobs<KeyListingJob, ServiceInput> { $0.run() }
    var settingsReader = SettingsReader()
    var reloadOutcomeFile: ReloadOutcomeFile?
    var networkWatch = NetworkInterfaceWatch()
    var cloneWatch: CloneWatch?
    var serviceWatch = ServiceStartabilityWatch()
    var bootAndShutdownWatch = BootAndShutdownWatch()
    var historyWriter: HistoryWriter?
    var watchdog = SystemdWatchdog()

    /// The deadline of the event loop's most recent wait.
    ///
    /// Before that time, no client of the store's socket can time out, so the socket is only read
    /// if its descriptor is ready.
    var waitDeadline = Instant.zero

    var now: Instant { .now }

    mutating func wait(until deadline: Instant) throws(HostFailure) {
        waitDeadline = deadline.orEarlier(guardDriver.deadline).orEarlier(storeDriver.deadline)
            .orEarlier(settingsReader.deadline).orEarlier(watchdog.deadline).orEarlier(
                cloneWatch?.search.deadline)
        waitDeadline = waitDeadline.orEarlier(settingsReader.outcomeDeadline)
        peerIO.clearWatchedDescriptors()
        peerIO.watch(signals.descriptor)
        peerIO.watch(guardDriver.descriptor)
        peerIO.watch(storeDriver.descriptor)
        peerIO.watch(listingJobs.descriptor)
        peerIO.watch(settingsReader.descriptor)
        peerIO.watch(networkWatch.descriptor)
        cloneWatch?.watchDescriptors(with: &peerIO)
        try peerIO.wait(until: waitDeadline)
        // A new address must be noticed before the first datagram that has arrived there is read.
        try cloneWatch?.advance(after: peerIO)
    }

    mutating func nextNetworkInput() throws(HostFailure) -> ServerInput? {
        // A stop goes first. If all peers stop at once, a follower could otherwise accept the
        // leader's hand-over, and start an election just before it stops.
        guard !signals.hasStopSignal() else { return nil }
        let input = try peerIO.nextNetworkInput()
        guard case .datagram(let datagram)? = input else { return input }
        return try cloneWatch?.admits(datagram) == false ? nil : input
    }

    mutating func collectLocalInputs(for server: HostedServer) throws(HostFailure) -> [ServiceInput]
    {
        serviceWatch.disprovedDoubts = server.disprovedStartDoubts
        if let outcome = settingsReader.takeOutcome(isAccepted: server.peer.isReloadAccepted) {
            reloadOutcomeFile?.write(outcome)
        }
        notifyWatchdog(about: server)
        return try collectLocalInputs()
    }

    private mutating func notifyWatchdog(about server: HostedServer) {
        let isRunning = server.serviceLeaseEnd != .zero
        guard let text = watchdog.advance(isServiceRunning: isRunning, at: now) else { return }
        ServiceManager.notify(text)
    }

    mutating func collectLocalInputs() throws(HostFailure) -> [ServiceInput] {
        defer { write(peerIO.drainLogLines()) }
        let results = peerIO.collectBackgroundResults().map(ServiceInput.peer)
        let hasSignal = peerIO.isReady(signals.descriptor) || signals.hasStopSignal()
        var inputs = hasSignal ? handlePendingSignals() : []
        let now = now
        if let change = bootAndShutdownWatch.advance(at: now, isUrgent: !inputs.isEmpty) {
            inputs.insert(change, at: 0)
        }
        if let contents = settingsReader.advance(settingsFiles, at: now) {
            inputs += applyReloadedSettings(contents)
        }
        if peerIO.isReady(networkWatch.descriptor) { inputs += networkWatch.advance(at: now) }
        if let inspection = serviceWatch.advance(at: now) { inputs.append(inspection) }
        historyWriter?.advance()
        let isGuardDue = guardDriver.deadline.map { now >= $0 } ?? false
        if isGuardDue || peerIO.isReady(guardDriver.descriptor) {
            inputs += guardDriver.advance(sparing: hook.process)
        }
        if inputs.contains(where: \.isEndOfChildProcess) { log.mayFollowPartialLine = true }
        inputs += results
        if now >= waitDeadline || peerIO.isReady(storeDriver.descriptor) {
            inputs += storeDriver.receiveRequests(
                from: { $0.isPrivileged || guardDriver.isDescendantOfGuard($0) },
                isCommand: { guardDriver.isDescendantOfGuard($0) && $0.isKillable })
        }
        if peerIO.isReady(listingJobs.descriptor), let result = listingJobs.nextResult() {
            inputs.append(result)
        }
        return inputs
    }

    /// Converts reloaded settings files into inputs for the server, and passes the new cluster file
    /// to the I/O layer.
    private mutating func applyReloadedSettings(_ contents: SettingsFiles.Contents)
        -> [ServiceInput]
    {
        if case .usable(let file)? = contents.configuration { peerIO.updatePeers(from: file) }
        let read = settingsFiles.inputs(for: contents, currentLogLevel: log.level)
        // Until the server applies the new level, use the more verbose one, so that the change
        // itself is logged.
        log.level = max(log.level, read.compactMap(\.logLevel).max() ?? log.level)
        return read.map(ServiceInput.peer)
    }

    private mutating func handlePendingSignals() -> [ServiceInput] {
        var inputs: [ServiceInput] = []
        while let signal = signals.next() {
            if signal == .childChanged {
                if let end = hook.reap() { inputs.append(end) }
                guardDriver.reapOrphans(sparing: hook.process)
            } else if let known = ServerSignal(signal) {
                inputs.append(.signal(known))
            }
        }
        return inputs
    }

    mutating func send(_ datagrams: [OutgoingDatagram]) -> [ServerInput] { peerIO.send(datagrams) }

    mutating func save(_ change: DurableChange) throws(HostFailure) { try peerIO.save(change) }

    mutating func pollSaveOutcome() throws(HostFailure) -> WriteOutcome? {
        defer { write(peerIO.drainLogLines()) }
        return try peerIO.pollSaveOutcome()
    }

    mutating func perform(_ actions: ServiceActions, of server: HostedServer) -> [ServiceInput] {
        // The watchdog must be armed before the guard is ordered to start the service.
        notifyWatchdog(about: server)
        return perform(actions) + storeDriver.respondToClients(actions, of: server)
    }

    /// Performs all of the server's actions, except for responding to the clients of the store's
    /// socket.
    mutating func perform(_ actions: ServiceActions) -> [ServiceInput] {
        // The store's socket must exist before the guard starts the service.
        var inputs = storeDriver.openIfNeeded(for: actions.guardOrders, at: now)
        inputs += guardDriver.send(actions.guardOrders, sparing: hook.process)
        inputs += peerIO.perform(actions.peer).map(ServiceInput.peer)
        if let book = actions.peer.addressBook { cloneWatch?.search.book = book }
        historyWriter?.save(actions.peer.history)
        if let job = actions.listingJob, let result = listingJobs.start(job) {
            inputs.append(result)
        }
        for action in actions.hook {
            switch action {
            case .run(let notice): if let failure = hook.run(notice) { inputs.append(failure) }
            case .kill: hook.kill()
            }
        }
        if actions.readsFiles { settingsReader.requestReload() }
        if let level = actions.peer.logLevel { log.level = level }
        if !actions.notifications.isEmpty {
            ServiceManager.notify(actions.notifications.map(\.text).joined(separator: "\n"))
        }
        return inputs
    }

    mutating func write(_ lines: [LogLine]) {
        for line in lines { log.write(line) }
    }

    mutating func stopGuard(leaseEnd: Instant) -> [ServiceInput] {
        defer { storeDriver.closeSocketAndRemoveDirectory() }
        return guardDriver.stopGuard(leaseEnd: leaseEnd)
    }
}

extension ServiceInput {
    /// Whether this input reports that a child process has exited.
    ///
    /// Only children that write to the output streams of `raftd` count, because they may have left
    /// a line of the log unfinished.
    fileprivate var isEndOfChildProcess: Bool {
        switch self {
        case .guardReport(.ended), .guardReport(.cleanupFailed), .guardGone, .hookEnded,
            .hookEndedWithError:
            true
        case _: false
        }
    }
}

extension ServerInput {
    fileprivate var logLevel: LogLevel? {
        if case .configurationRead(let change) = self { change.logLevel } else { nil }
    }
}

extension ServerSignal {
    fileprivate init?(_ signal: Signal) {
        switch signal {
        case .terminate: self = .terminate
        case .interrupt: self = .interrupt
        case .hangUp: self = .hangUp
        case .user1: self = .user1
        case .user2: self = .user2
        case .kill, .stop, .resume, .childChanged: return nil
        }
    }
}
