package import Raft
package import RaftConfiguration
internal import RaftPOSIX
package import RaftServer
package import RaftStorage
internal import RaftWire

/// Performs the I/O that every peer needs, whether it runs in `raftd` or in the RaftPeer library.
///
/// This type combines the peer's UDP sockets, its disk thread, host name lookups, and background
/// snapshot jobs. It also binds new sockets if the machine's address changes. None of these block
/// the event loop.
///
/// A ``Host`` has descriptors of its own, which share one `poll` call with those of this type. In
/// each iteration, the host calls ``clearWatchedDescriptors()``, adds its descriptors with
/// ``watch(_:)``, and calls ``wait(until:)``. Afterwards, it collects the peer's inputs, and checks
/// its own descriptors with ``isReady(_:)``.
package struct PeerIO: ~Copyable {
    package var sockets: PeerSockets
    private var disk: DiskThread
    private var lookups = NameLookups()
    private var addressWatch: ListenAddressWatch?
    /// The latest cluster file, kept only if it no longer lists this peer at its current address.
    ///
    /// It is needed to update `redirect` when the listen addresses change.
    private var fileWithoutCurrentAddress: ClusterConfiguration?
    /// An abstract Unix socket name that tells local clients where this peer really listens.
    ///
    /// It exists only while the cluster file omits this peer or gives it a different address.
    private var redirect: AbstractSocketName?
    private var snapshots = BackgroundJobs<SnapshotJob, ServerInput> { $0.run() }
    private var didMemorySaveFail = false
    private var didRebindFail = false
    private var pendingLogLines: [LogLine] = []
    private var pendingRecordResult: ServerInput?

    /// When to next report the wall-clock time to the server.
    ///
    /// The report is repeated because the system clock may be changed.
    private var nextWallClock = Instant.zero

    /// The descriptors of the most recent wait, and which of them were ready.
    private var watched = PollList()

    package init(
        _ sockets: consuming PeerSockets, _ storage: consuming Storage,
        watching addressWatch: ListenAddressWatch? = nil
    ) throws(HostFailure) {
        let disk = try DiskThread(storage)
        self.sockets = sockets
        self.disk = disk
        self.addressWatch = addressWatch
        if let file = addressWatch?.configuration.withoutAddedPeers {
            updateRedirectForLocalClients(for: file)
        }
    }

    /// Clears the list of watched descriptors, in preparation for the next wait.
    package mutating func clearWatchedDescriptors() { watched.removeAll() }

    /// Adds one of the host's descriptors to the next wait.
    package mutating func watch(_ descriptor: CInt?) { watched.add(descriptor) }

    /// Blocks until the peer has an input, one of the host's descriptors is ready, or the deadline
    /// has passed.
    package mutating func wait(until deadline: Instant) throws(HostFailure) {
        watched.add(disk.descriptor)
        watched.add(snapshots.descriptor)
        addressWatch?.startSearchIfDue(lastHeard: sockets.lastHeard, at: .now)
        watched.add(addressWatch?.search?.descriptor)
        for descriptor in lookups.descriptors { watched.add(descriptor) }
        sockets.add(to: &watched)
        let deadline = sockets.hasBufferedDatagrams ? .zero : deadline
        try HostFailure.wrappingSystemError { () throws(SystemError) in
            try watched.wait(until: deadline)
        }
    }

    /// Whether the last wait found this descriptor ready.
    package func isReady(_ descriptor: CInt?) -> Bool { watched.isReady(descriptor) }

    package mutating func nextNetworkInput() throws(HostFailure) -> ServerInput? {
        try sockets.nextInput(&watched)
    }

    /// Returns the results of background work, such as resolved host names, disk events and a
    /// finished snapshot job, as inputs for the server.
    package mutating func collectBackgroundResults() -> [ServerInput] {
        let now = Instant.now
        var inputs: [ServerInput] = []
        if isReady(addressWatch?.search?.descriptor) {
            let findings = addressWatch?.finishSearch(lastHeard: sockets.lastHeard, at: now) ?? []
            inputs = findings.compactMap { handle($0) }
        }
        inputs += lookups.collectResults() + disk.pollDiskHealth(at: now)
        if let input = pendingRecordResult.take() { inputs.append(input) }
        if now >= nextWallClock {
            nextWallClock = now + .seconds(1)
            inputs.append(.wallClock(since1970: WallClock.date))
        }
        if isReady(snapshots.descriptor), let result = snapshots.nextResult() {
            inputs.append(result)
        }
        return inputs
    }

    /// Rechecks the listen addresses after a reload of the cluster file.
    ///
    /// New peers may reach this machine at a different address.
    package mutating func updatePeers(from file: ClusterConfiguration) {
        addressWatch?.updatePeers(from: file)
        updateRedirectForLocalClients(for: file)
    }

    /// Tells clients on this machine where this peer really listens, if they cannot learn that from
    /// `file`.
    ///
    /// That is the case if the file omits this peer or gives it a different address.
    private mutating func updateRedirectForLocalClients(for file: ClusterConfiguration) {
        fileWithoutCurrentAddress = nil
        redirect = nil
        guard let id = addressWatch?.id,
            let address = addressWatch?.currentAddresses.addresses.first,
            file.peer(id)?.address != addressWatch?.configuration.peer(id)?.address
        else { return }
        fileWithoutCurrentAddress = file
        // A failure is harmless, because clients can still find this peer through the other peers.
        redirect = try? AbstractSocketName(LocalRedirect(id, at: address).socketName(for: file))
    }

    private mutating func handle(_ finding: ListenAddressWatch.ListenAddressEvent) -> ServerInput? {
        switch finding {
        case .moved(let found):
            return rebindSockets(
                to: found, keepingSourceAddresses: false,
                logging: .addressChanged(to: found.displayAddresses))
        case .needed(let found):
            return rebindSockets(
                to: found, keepingSourceAddresses: true,
                logging: .addressAdded(to: found.displayAddresses))
        case .lost(let address): pendingLogLines.append(.addressLost(address))
        case .misconfigured(let sentence): pendingLogLines.append(.misconfigured(sentence))
        }
        return nil
    }

    /// Starts listening on new addresses, and logs `successLine` if that works.
    ///
    /// A failure is retried later, because the next address search finds the same addresses again.
    private mutating func rebindSockets(
        to newAddresses: ListenAddresses, keepingSourceAddresses: Bool,
        logging successLine: LogLine
    ) -> ServerInput? {
        do throws(SystemError) {
            try sockets.listen(
                at: newAddresses.addresses, among: addressWatch?.machineAddresses ?? [],
                keepingSourceAddresses: keepingSourceAddresses)
        } catch {
            if !didRebindFail {
                pendingLogLines.append(.misconfigured("\(HostFailure.system(error))"))
            }
            didRebindFail = true
            return nil
        }
        addressWatch?.currentAddresses = newAddresses
        if let file = fileWithoutCurrentAddress { updateRedirectForLocalClients(for: file) }
        didRebindFail = false
        pendingLogLines.append(successLine)
        return .listenAddressesChanged(newAddresses.addresses, reaching: newAddresses.family)
    }

    /// Removes and returns the log lines that the I/O layer has produced since the last call.
    package mutating func drainLogLines() -> [LogLine] {
        guard !pendingLogLines.isEmpty else { return sockets.drainLogLines() }
        defer { pendingLogLines = [] }
        return pendingLogLines + sockets.drainLogLines()
    }

    package mutating func send(_ datagrams: [OutgoingDatagram]) -> [ServerInput] {
        sockets.send(datagrams).compactMap { SendFailure($0).map(ServerInput.undelivered) }
    }

    package mutating func save(_ change: DurableChange) throws(HostFailure) {
        try disk.save(change)
    }

    /// Handles the disk thread's finished jobs, and returns the outcome of a write of the Raft
    /// state if one has finished.
    package mutating func pollSaveOutcome() throws(HostFailure) -> WriteOutcome? {
        guard watched.isReady(disk.descriptor) else { return nil }
        while let answer = try disk.nextResult() {
            switch answer {
            case .writeEnded(let outcome): return outcome
            case .failed(let error): throw .storage(error)
            case .memoryWritten(let failure): logMemorySaveFailure(failure)
            case .recordFailed(let error):
                pendingRecordResult = .recordSaved(failure: error.problem)
            case .recordSaved(let copy):
                if let copy { pendingLogLines.append(.logBackupSaved(at: copy)) }
                pendingRecordResult = .recordSaved(failure: nil)
            }
        }
        return nil
    }

    /// Carries out the server's actions by sending datagrams and starting background jobs.
    ///
    /// - Returns: The inputs that result immediately, such as failures to send.
    package mutating func perform(_ actions: ServerActions) -> [ServerInput] {
        var inputs = send(actions.datagrams)
        inputs += actions.snapshotJobs.compactMap { snapshots.start($0) }
        inputs += actions.lookups.compactMap {
            lookups.startLookup($0, at: actions.names[$0] ?? "")
        }
        do throws(SystemError) {
            if let record = actions.record {
                try disk.save(record: record, settingLogAside: actions.backsUpLog)
            }
        } catch {
            inputs.append(.recordSaved(failure: "\(error)"))
        }
        if let id = addressWatch?.id, let record = actions.record.flatMap(MembershipRecord.init) {
            addressWatch?.updatePeers(recorded: record.addresses(excluding: id))
        }
        if let memory = actions.memory { disk.save(memory) }
        if let book = actions.addressBook {
            disk.save(book)
            addressWatch?.book = book
        }
        return inputs
    }

    /// Waits for all queued writes to finish, and unlocks the data directory.
    package borrowing func closeDisk() { disk.close() }

    /// Logs a failure to save the `ClusterMemory`, unless the previous attempt also failed.
    private mutating func logMemorySaveFailure(_ failure: SystemError?) {
        if let failure, !didMemorySaveFail {
            pendingLogLines.append(.clusterMemorySaveFailed("\(failure)"))
        }
        didMemorySaveFail = failure != nil
    }
}

/// Runs slow jobs one at a time on a background thread, so that they do not block the event loop.
///
/// For example, a job on a large snapshot takes 100 ms. The thread is started when the first job
/// arrives.
package struct BackgroundJobs<Job: Sendable, Result: Sendable> {
    private let run: @Sendable (Job) -> Result
    private var worker: WorkerThread<Job, Result>?

    package init(_ run: @escaping @Sendable (Job) -> Result) { self.run = run }

    /// The descriptor that becomes readable when a job has finished.
    ///
    /// The value is `nil` before the first job.
    package var descriptor: CInt? { worker?.descriptor }

    /// Starts a job on the background thread, or runs it synchronously if no thread is available.
    ///
    /// - Returns: The job's result if it ran synchronously. Otherwise `nil`, and ``nextResult()``
    ///   returns the result later.
    package mutating func start(_ job: Job) -> Result? {
        do throws(SystemError) {
            if worker == nil { worker = try WorkerThread(run) }
            try worker?.submit(job)
            return nil
        } catch {
            return run(job)
        }
    }

    /// Returns the result of the next finished job, or `nil` if no job has finished.
    package func nextResult() -> Result? { try? worker?.nextResult() }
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
