package import Raft
package import RaftConfiguration
internal import RaftPOSIX
package import RaftServer
package import RaftStorage
internal import RaftWire

/// The system's side of a peer: its sockets, its disk, the names of the others, and its snapshots.
///
/// A ``Host`` adds its own descriptors to the same wait.
package struct PeerDoors: ~Copyable {
    package var sockets: PeerSockets
    private var disk: Disk
    private var lookups = NameLookups()
    private var addresses: AddressWatch?
    /// The latest file, if it omits or moves this peer, and the peer's signpost for that file.
    private var displacingFile: ClusterConfiguration?
    private var signpost: LocalName?
    private var snapshots = Jobs<SnapshotJob, ServerInput> { $0.run() }
    private var isMemoryUnsaved = false
    private var isPlaceRefused = false
    private var lines: [LogLine] = []
    private var recordSaved: ServerInput?

    /// When to tell the server the time of day again, because the clock may have been set.
    private var nextWallClock = Instant.zero

    /// The descriptors of the last wait, and their states.
    private var watched = PollList()

    package init(
        _ sockets: consuming PeerSockets, _ storage: consuming Storage,
        watching addresses: AddressWatch? = nil
    ) throws(HostFailure) {
        let disk = try Disk(storage)
        self.sockets = sockets
        self.disk = disk
        self.addresses = addresses
        if let file = addresses?.configuration.asListed { putUpSignpost(for: file) }
    }

    /// Forgets the descriptors of the last wait.
    package mutating func beginWait() { watched.removeAll() }

    /// Adds one of the host's descriptors to the next wait.
    package mutating func watch(_ descriptor: CInt?) { watched.add(descriptor) }

    /// Waits for an input of the peer, for one of the host's descriptors, or for the deadline.
    package mutating func wait(until deadline: Instant) throws(HostFailure) {
        watched.add(disk.descriptor)
        watched.add(snapshots.descriptor)
        for descriptor in lookups.descriptors { watched.add(descriptor) }
        sockets.add(to: &watched)
        let deadline = sockets.hasArrivals ? .zero : deadline
        try HostFailure.calling { () throws(SystemError) in try watched.wait(until: deadline) }
    }

    /// Whether the last wait found this descriptor ready.
    package func isReady(_ descriptor: CInt?) -> Bool { watched.isReady(descriptor) }

    package mutating func nextFromNetwork() throws(HostFailure) -> ServerInput? {
        try sockets.next(&watched)
    }

    /// Takes the resolved names, the news about the files, and a finished snapshot.
    package mutating func takeResults() -> [ServerInput] {
        let now = Instant.now
        let findings = addresses?.look(heard: sockets.lastHeard, at: now) ?? []
        var inputs = findings.compactMap { act(on: $0) }
        inputs += lookups.answers() + disk.advance(to: now)
        if let input = recordSaved.take() { inputs.append(input) }
        if now >= nextWallClock {
            nextWallClock = now + .seconds(10)
            inputs.append(.wallClock(secondsSince2026: WallClock.secondsSince2026))
        }
        if isReady(snapshots.descriptor), let result = snapshots.next() { inputs.append(result) }
        return inputs
    }

    /// Takes a reloaded file, whose peers may reach this one at another address of the machine.
    package mutating func follow(_ file: ClusterConfiguration) {
        addresses?.follow(file)
        putUpSignpost(for: file)
    }

    /// Tells this machine's clients where the peer listens, unless this file does.
    private mutating func putUpSignpost(for file: ClusterConfiguration) {
        displacingFile = nil
        signpost = nil
        guard let id = addresses?.id, let address = addresses?.place.addresses.first,
            file.peer(id)?.address != addresses?.configuration.peer(id)?.address
        else { return }
        displacingFile = file
        // Without it, clients still find the peer through the others.
        signpost = try? LocalName(Signpost(id, at: address).name(for: file))
    }

    private mutating func act(on finding: AddressWatch.Finding) -> ServerInput? {
        switch finding {
        case .moved(let place):
            return listen(at: place, isHeard: false, .addressChanged(to: place.shown))
        case .needed(let place):
            return listen(at: place, isHeard: true, .addressAdded(to: place.shown))
        case .lost(let address): lines.append(.addressLost(address))
        case .mistake(let sentence): lines.append(.misconfigured(sentence))
        }
        return nil
    }

    /// Moves the sockets; after a failure, the next search finds the same place again.
    private mutating func listen(
        at place: ListeningPlace, isHeard: Bool, _ news: LogLine
    ) -> ServerInput? {
        do throws(SystemError) {
            try sockets.listen(at: place.addresses, keepingOrigins: isHeard)
        } catch {
            if !isPlaceRefused { lines.append(.misconfigured("\(HostFailure.system(error))")) }
            isPlaceRefused = true
            return nil
        }
        addresses?.place = place
        if let file = displacingFile { putUpSignpost(for: file) }
        isPlaceRefused = false
        lines.append(news)
        return .socketsReach(place.family)
    }

    /// Takes what the doors have to say in the log.
    package mutating func takeLines() -> [LogLine] {
        guard !lines.isEmpty else { return sockets.takeLines() }
        defer { lines = [] }
        return lines + sockets.takeLines()
    }

    package mutating func send(_ datagrams: [OutgoingDatagram]) -> [ServerInput] {
        sockets.send(datagrams).compactMap { SendFailure($0).map(ServerInput.undelivered) }
    }

    package mutating func save(_ change: DurableChange) throws(HostFailure) {
        try disk.save(change)
    }

    package mutating func takeSaved() throws(HostFailure) -> WriteOutcome? {
        guard watched.isReady(disk.descriptor) else { return nil }
        while let answer = try disk.nextAnswer() {
            switch answer {
            case .saved(let outcome): return outcome
            case .failed(let error): throw .storage(error)
            case .remembered(let failure): noteMemory(failure)
            case .unrecorded(let error): recordSaved = .recordSaved(failure: error.problem)
            case .recorded(let copy):
                if let copy { lines.append(.logSetAside(at: copy)) }
                recordSaved = .recordSaved(failure: nil)
            }
        }
        return nil
    }

    /// Performs the peer's actions, and returns the inputs that result at once.
    package mutating func perform(_ actions: ServerActions) -> [ServerInput] {
        var inputs = send(actions.datagrams)
        inputs += actions.snapshotJobs.compactMap { snapshots.start($0) }
        inputs += actions.lookups.compactMap { lookups.start($0, at: actions.names[$0] ?? "") }
        do throws(SystemError) {
            if let record = actions.record {
                try disk.save(record: record, settingLogAside: actions.setsLogAside)
            }
        } catch {
            inputs.append(.recordSaved(failure: "\(error)"))
        }
        if let id = addresses?.id, let record = actions.record.flatMap(MembershipRecord.init) {
            addresses?.follow(recorded: record.addresses(besides: id))
        }
        if let memory = actions.memory { disk.save(memory) }
        return inputs
    }

    /// Waits for the last write, and unlocks the data directory.
    package borrowing func closeDisk() { disk.close() }

    /// Logs the first of several failures in a row to save the memory of the other peers.
    private mutating func noteMemory(_ failure: SystemError?) {
        if let failure, !isMemoryUnsaved { lines.append(.memoryUnsaved("\(failure)")) }
        isMemoryUnsaved = failure != nil
    }
}

/// Runs jobs on a thread that starts with the first one, because a large snapshot takes 100 ms.
package struct Jobs<Job: Sendable, Result: Sendable> {
    private let run: @Sendable (Job) -> Result
    private var worker: Worker<Job, Result>?

    package init(_ run: @escaping @Sendable (Job) -> Result) { self.run = run }

    /// The descriptor to wait on; `nil` before the first job.
    package var descriptor: CInt? { worker?.descriptor }

    /// Starts a job.
    ///
    /// - Returns: Its result, at once, if the system refuses a thread; otherwise `nil`.
    package mutating func start(_ job: Job) -> Result? {
        do throws(SystemError) {
            if worker == nil { worker = try Worker(run) }
            try worker?.give(job)
            return nil
        } catch {
            return run(job)
        }
    }

    /// The result of a finished job; `nil` if there is none.
    package func next() -> Result? { try? worker?.answer() }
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
