package import Raft
internal import RaftPOSIX
package import RaftServer
package import RaftStorage

/// The system's side of a peer: its sockets, its disk, the names of the others, and its snapshots.
///
/// A ``Host`` adds its own descriptors to the same wait.
package struct PeerDoors: ~Copyable {
    package var sockets: PeerSockets
    private var disk: Disk
    private var lookups = NameLookups()
    private var addresses: AddressWatch?
    private var snapshots = Jobs<SnapshotJob, ServerInput> { $0.run() }
    private var isMemoryUnsaved = false
    private var records: [LogRecord] = []
    private var recordSaved: ServerInput?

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
    }

    /// Waits for an input of the peer, for one of the host's descriptors, or for the deadline.
    package mutating func wait(for others: [CInt?], until deadline: Instant) throws(HostFailure) {
        watched.removeAll()
        for descriptor in others { watched.add(descriptor) }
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
    ///
    /// - Throws: ``HostFailure/moved(to:)``, if this peer has to listen at another address.
    package mutating func takeResults() throws(HostFailure) -> [ServerInput] {
        switch addresses?.look(heard: sockets.lastHeard, at: .now) {
        case .moved(let place):
            records.append(.addressChanged(to: place.shown))
            throw .moved(to: place.addresses)
        case .lost(let address): records.append(.addressLost(address))
        case nil: break
        }
        var inputs = lookups.answers() + disk.advance(to: .now)
        if let input = recordSaved.take() { inputs.append(input) }
        if isReady(snapshots.descriptor), let result = snapshots.next() { inputs.append(result) }
        return inputs
    }

    /// Takes what the doors have to say in the log.
    package mutating func takeRecords() -> [LogRecord] {
        defer { records = [] }
        return records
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
            case .recorded(let failure): recordSaved = .recordSaved(failure: failure?.problem)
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
            if let record = actions.record { try disk.save(record: record) }
        } catch {
            inputs.append(.recordSaved(failure: "\(error)"))
        }
        if let memory = actions.memory { disk.save(memory) }
        return inputs
    }

    /// Waits for the last write, and unlocks the data directory.
    package borrowing func closeDisk() { disk.close() }

    /// Logs the first of several failures in a row to save the memory of the other peers.
    private mutating func noteMemory(_ failure: SystemError?) {
        if let failure, !isMemoryUnsaved { records.append(.memoryUnsaved("\(failure)")) }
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
