internal import RaftPOSIX
internal import Raft
internal import RaftConfiguration
internal import RaftGuard
internal import RaftServer
internal import RaftStorage

/// The machine that the daemon runs on: its clock, its network, its disk and its processes.
struct LocalMachine: Machine, ~Copyable {
    var sockets: PeerSockets
    let signals: SignalPipe
    var disk: Disk
    var guardDoor: GuardDoor
    var hook: Hook
    var lookups: NameLookups
    let files: SettingsFiles
    var log: LogWriter
    var addresses: AddressWatch?
    var storeDoor: StoreDoor
    var jobs = Jobs()

    var isMemoryUnsaved = false

    /// The descriptors of the last wait, and their states.
    var watched = PollList()

    /// The deadline of the last wait; before it, only a ready descriptor has news.
    var due = Instant.zero

    var now: Instant { .now }

    mutating func wait(until deadline: Instant) throws(DaemonFailure) {
        watched.removeAll()
        watched.add(signals.descriptor)
        watched.add(disk.descriptor)
        watched.add(guardDoor.descriptor)
        watched.add(storeDoor.descriptor)
        watched.add(jobs.descriptor)
        for descriptor in lookups.descriptors { watched.add(descriptor) }
        sockets.add(to: &watched)
        due = deadline.orEarlier(guardDoor.deadline).orEarlier(storeDoor.deadline)
        try DaemonFailure.calling { () throws(SystemError) in
            try watched.wait(until: due)
        }
    }

    mutating func nextFromNetwork() throws(DaemonFailure) -> ServerInput? {
        try sockets.next(&watched)
    }

    mutating func takeFromElsewhere() throws(DaemonFailure) -> [ServerInput] {
        try checkAddresses()
        var inputs = watched.isReady(signals.descriptor) ? takeSignals() : []
        let isDue = now >= due
        if isDue || watched.isReady(guardDoor.descriptor) {
            inputs += guardDoor.advance(sparing: hook.process)
        }
        if inputs.contains(where: \.isEndOfCommand) { log.followsCommand = true }
        inputs += lookups.answers() + disk.advance(to: now)
        if isDue || watched.isReady(storeDoor.descriptor) {
            inputs += storeDoor.receive { $0.isPrivileged || guardDoor.hasStarted($0) }
        }
        if watched.isReady(jobs.descriptor), let result = jobs.next() { inputs.append(result) }
        return inputs
    }

    /// - Throws: ``DaemonFailure/moved(to:)``, if this peer has to listen at another address.
    private mutating func checkAddresses() throws(DaemonFailure) {
        switch addresses?.look(heard: sockets.lastHeard, at: .now) {
        case .moved(let place):
            log.write(.addressChanged(to: place.shown))
            throw .moved(to: place.addresses)
        case .lost(let address): log.write(.addressLost(address))
        case nil: break
        }
    }

    private mutating func takeSignals() -> [ServerInput] {
        var inputs: [ServerInput] = []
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

    mutating func send(_ datagrams: [OutgoingDatagram]) -> [ServerInput] {
        datagrams.compactMap { datagram in
            SendFailure(sockets.send(datagram)).map { ServerInput.undelivered($0) }
        }
    }

    mutating func save(_ change: DurableChange) throws(DaemonFailure) { try disk.save(change) }

    mutating func takeSaved() throws(DaemonFailure) -> EventLoop.WriteOutcome? {
        guard watched.isReady(disk.descriptor) else { return nil }
        while let answer = try disk.nextAnswer() {
            switch answer {
            case .saved(let outcome): return outcome
            case .failed(let error): throw .storage(error)
            case .remembered(let failure): noteMemory(failure)
            }
        }
        return nil
    }

    mutating func perform(_ actions: ServerActions) -> [ServerInput] {
        // The socket must exist before the command starts.
        var inputs = storeDoor.open(for: actions.guardOrders, at: now)
        inputs += guardDoor.give(actions.guardOrders, sparing: hook.process)
        inputs += send(actions.datagrams)
        inputs += actions.jobs.compactMap { jobs.start($0) }
        for action in actions.hook {
            switch action {
            case .run(let notice): if let failure = hook.run(notice) { inputs.append(failure) }
            case .kill: hook.kill()
            }
        }
        if actions.readsFiles {
            let read = files.read(at: log.level)
            // Log the change of the level at the more verbose of the two levels.
            log.level = max(log.level, read.compactMap(\.logLevel).max() ?? log.level)
            inputs += read
        }
        if let level = actions.logLevel { log.level = level }
        inputs += actions.lookups.compactMap { lookups.start($0) }
        if !actions.notifications.isEmpty {
            ServiceManager.notify(actions.notifications.map(\.text).joined(separator: "\n"))
        }
        if let memory = actions.memory { disk.save(memory) }
        return inputs
    }

    /// Logs the first of several failures in a row to save the memory of the other peers.
    private mutating func noteMemory(_ failure: SystemError?) {
        if let failure, !isMemoryUnsaved { log.write(.memoryUnsaved("\(failure)")) }
        isMemoryUnsaved = failure != nil
    }

    mutating func serve(_ answers: [ClientAnswer], by server: RaftServer) {
        storeDoor.serve(answers, by: server)
    }

    mutating func write(_ records: [LogRecord]) {
        for record in records { log.write(record) }
    }

    mutating func leave(by leaseEnd: Instant) -> [ServerInput] {
        defer { storeDoor.close() }
        return guardDoor.leave(by: leaseEnd)
    }
}

extension ServerInput {
    init(_ failure: DeliveryFailure) {
        self =
            switch failure {
            case .refused(let address): .refused(by: address)
            case .unreachable: .undelivered(.unreachable)
            case .tooLong: .undelivered(.tooLong)
            case .other: .undelivered(.other)
            }
    }

    /// Whether a process has ended that writes to this process's own streams.
    fileprivate var isEndOfCommand: Bool {
        switch self {
        case .guardReport(.ended), .guardReport(.cleanupFailed), .guardGone, .hookEnded: true
        case _: false
        }
    }

    fileprivate var logLevel: LogLevel? {
        if case .configurationRead(let change) = self { change.logLevel } else { nil }
    }
}

extension SendFailure {
    fileprivate init?(_ outcome: SendOutcome) {
        switch outcome {
        case .sent: return nil
        case .wouldBlock: self = .bufferFull
        case .unreachable: self = .unreachable
        case .tooLong: self = .tooLong
        case .failed: self = .other
        }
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

/// Runs the server's jobs on a thread of their own, because a large snapshot takes 100 ms.
struct Jobs {
    private var worker: Worker<ServerJob, ServerInput>?

    /// The descriptor to wait on; `nil` before the first job.
    var descriptor: CInt? { worker?.descriptor }

    /// Starts a job.
    ///
    /// - Returns: Its result, at once, if the system refuses a thread; otherwise `nil`.
    mutating func start(_ job: ServerJob) -> ServerInput? {
        do throws(SystemError) {
            if worker == nil { worker = try Worker { job in job.run() } }
            try worker?.give(job)
            return nil
        } catch {
            return job.run()
        }
    }

    /// The result of a finished job; `nil` if there is none.
    func next() -> ServerInput? { try? worker?.answer() }
}
