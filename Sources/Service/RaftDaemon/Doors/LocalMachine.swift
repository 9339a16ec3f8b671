internal import RaftPOSIX
internal import Raft
internal import RaftConfiguration
internal import RaftGuard
internal import RaftHost
internal import RaftServer
internal import RaftService
internal import RaftStore

/// The host of `raftd`, which owns processes besides its peer.
protocol DaemonHost: Host, ~Copyable
where Composition == ServiceServer<Store>, Failure == HostFailure {
    /// Ends the guard, and with it the command; returns when both are gone.
    ///
    /// - Returns: The processes that could not be killed.
    mutating func leave(by leaseEnd: Instant) -> [ServiceInput]
}

extension DaemonHost where Self: ~Copyable {
    func isLast(_ actions: ServiceActions) -> Bool { actions.exitStatus != nil }

    /// Runs a server until it ends, and returns the status to exit with.
    ///
    /// The command always ends first, even if the disk has failed.
    ///
    /// - Throws: if the disk or a system call failed for good.
    mutating func run(
        _ loop: inout EventLoop<Composition>, using generator: inout some RandomNumberGenerator
    ) throws(HostFailure) -> Int32 {
        do {
            let last = try turn(&loop, using: &generator)
            // The server has waited for the command, and has logged what cannot end.
            _ = leave(by: loop.server.commandUntil)
            return last.exitStatus ?? 0
        } catch {
            var server = loop.server
            for input in leave(by: server.commandUntil) {
                write(server.handle([input], at: now, using: &generator).log)
            }
            throw error
        }
    }
}

/// The machine that the daemon runs on: the doors of its peer, its signals and its processes.
struct LocalMachine: DaemonHost, ~Copyable {
    typealias Composition = ServiceServer<Store>

    var doors: PeerDoors
    let signals: SignalPipe
    var guardDoor: GuardDoor
    var hook: Hook
    let files: SettingsFiles
    var log: LogWriter
    var storeDoor: StoreDoor
    var lister = Jobs<ListingJob, ServiceInput> { $0.run() }
    var reader = SettingsReader()
    var network = NetworkWatch()
    var service = ServiceWatch()
    var systemState = SystemStateWatch()
    var watchdog = SystemdWatchdog()

    /// The deadline of the last wait; before it, only a ready descriptor has news.
    var due = Instant.zero

    var now: Instant { .now }

    mutating func wait(until deadline: Instant) throws(HostFailure) {
        due = deadline.orEarlier(guardDoor.deadline).orEarlier(storeDoor.deadline)
            .orEarlier(reader.deadline).orEarlier(watchdog.deadline)
        doors.beginWait()
        doors.watch(signals.descriptor)
        doors.watch(guardDoor.descriptor)
        doors.watch(storeDoor.descriptor)
        doors.watch(lister.descriptor)
        doors.watch(reader.descriptor)
        doors.watch(network.descriptor)
        try doors.wait(until: due)
    }

    mutating func nextFromNetwork() throws(HostFailure) -> ServerInput? {
        try doors.nextFromNetwork()
    }

    mutating func takeFromElsewhere(for server: Composition) throws(HostFailure) -> [ServiceInput] {
        try takeFromElsewhere()
    }

    mutating func takeFromElsewhere() throws(HostFailure) -> [ServiceInput] {
        defer { write(doors.takeLines()) }
        let results = doors.takeResults().map(ServiceInput.peer)
        var inputs = doors.isReady(signals.descriptor) ? takeSignals() : []
        let now = now
        if let change = systemState.advance(at: now, isUrgent: !inputs.isEmpty) {
            inputs.insert(change, at: 0)
        }
        if let contents = reader.advance(files, at: now) { inputs += reload(contents) }
        if doors.isReady(network.descriptor) { inputs += network.look() }
        if let inspection = service.advance(at: now) { inputs.append(inspection) }
        watchdog.advance(at: now)
        if guardDoor.deadline.map({ now >= $0 }) == true || doors.isReady(guardDoor.descriptor) {
            inputs += guardDoor.advance(sparing: hook.process)
        }
        if inputs.contains(where: \.isEndOfCommand) { log.followsCommand = true }
        inputs += results
        if now >= due || doors.isReady(storeDoor.descriptor) {
            inputs += storeDoor.receive(
                from: { $0.isPrivileged || guardDoor.hasStarted($0) },
                isCommand: { guardDoor.hasStarted($0) && $0.isKillable })
        }
        if doors.isReady(lister.descriptor), let result = lister.next() { inputs.append(result) }
        return inputs
    }

    private mutating func reload(_ contents: SettingsFiles.Contents) -> [ServiceInput] {
        if case .usable(let file)? = contents.configuration { doors.follow(file) }
        let read = files.inputs(of: contents, at: log.level)
        // Log the change of the level at the more verbose of the two levels.
        log.level = max(log.level, read.compactMap(\.logLevel).max() ?? log.level)
        return read.map(ServiceInput.peer)
    }

    private mutating func takeSignals() -> [ServiceInput] {
        var inputs: [ServiceInput] = []
        while let signal = signals.next() {
            if signal == .childChanged {
                if hook.reap() { inputs.append(.hookEnded) }
                guardDoor.reapOrphans(sparing: hook.process)
            } else if let known = ServerSignal(signal) {
                inputs.append(.signal(known))
            }
        }
        return inputs
    }

    mutating func send(_ datagrams: [OutgoingDatagram]) -> [ServerInput] { doors.send(datagrams) }

    mutating func save(_ change: DurableChange) throws(HostFailure) { try doors.save(change) }

    mutating func takeSaved() throws(HostFailure) -> WriteOutcome? {
        defer { write(doors.takeLines()) }
        return try doors.takeSaved()
    }

    mutating func perform(_ actions: ServiceActions, of server: Composition) -> [ServiceInput] {
        perform(actions) + storeDoor.serve(actions, by: server)
    }

    /// Performs all actions except the answers to the clients of the socket.
    mutating func perform(_ actions: ServiceActions) -> [ServiceInput] {
        // The socket must exist before the command starts.
        var inputs = storeDoor.open(for: actions.guardOrders, at: now)
        inputs += guardDoor.give(actions.guardOrders, sparing: hook.process)
        inputs += doors.perform(actions.peer).map(ServiceInput.peer)
        if let job = actions.listingJob, let result = lister.start(job) { inputs.append(result) }
        for action in actions.hook {
            switch action {
            case .run(let notice): if let failure = hook.run(notice) { inputs.append(failure) }
            case .kill: hook.kill()
            }
        }
        if actions.readsFiles { reader.ask() }
        if let level = actions.peer.logLevel { log.level = level }
        if !actions.notifications.isEmpty {
            ServiceManager.notify(actions.notifications.map(\.text).joined(separator: "\n"))
        }
        return inputs
    }

    mutating func write(_ lines: [LogLine]) {
        for line in lines { log.write(line) }
    }

    mutating func leave(by leaseEnd: Instant) -> [ServiceInput] {
        defer { storeDoor.close() }
        return guardDoor.leave(by: leaseEnd)
    }
}

extension ServiceInput {
    /// Whether a process has ended that writes to this process's own streams.
    fileprivate var isEndOfCommand: Bool {
        switch self {
        case .guardReport(.ended), .guardReport(.cleanupFailed), .guardGone, .hookEnded: true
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
