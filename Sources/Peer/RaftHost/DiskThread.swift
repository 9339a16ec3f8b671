internal import RaftPOSIX
internal import Raft
internal import RaftConfiguration
internal import RaftServer
internal import RaftStorage

/// Writes a peer's durable state on a separate thread, so that a disk that stalls for seconds does
/// not delay heartbeats.
///
/// The event loop queues jobs with the `save` methods, waits on `descriptor`, and collects the
/// results in order with `nextResult()`.
///
/// The same thread inspects the data directory every two seconds, so that even an idle peer notices
/// deleted files or a hung disk.
///
/// If the disk is temporarily unwritable, for example because it was remounted read-only, the
/// thread keeps the change and retries it with each inspection. To the server, that write is simply
/// still in progress.
struct DiskThread {
    /// The result of one write to the data directory.
    enum SaveResult: Sendable {
        /// The change to the Raft state has been written.
        ///
        /// If the disk is full, everything but the new log entries was saved, and the outcome says
        /// so.
        case writeEnded(WriteOutcome)
        /// The change to the Raft state failed permanently, and will not be retried.
        case failed(StorageError)
        /// An attempt to save the `ClusterMemory`, which is what this peer remembers about the
        /// other peers, has finished.
        ///
        /// The error is `nil` if the write succeeded.
        case memoryWritten(SystemError?)
        /// The membership record is on disk.
        ///
        /// If a backup of the log was made first, `copy` is its path.
        case recordSaved(copy: String?)
        /// Saving the membership record failed, so the record may not be on disk.
        case recordFailed(StorageError)
    }

    fileprivate enum Job: Sendable {
        case save(DurableChange)
        case saveMemory(ClusterMemory)
        case saveAddressBook(AddressBook)
        case saveRecord([UInt8], setsLogAside: Bool)
        case inspect
    }

    fileprivate struct JobReport: Sendable {
        let result: SaveResult?
        let events: [DiskEvent]
        let isInspection: Bool
    }

    private let worker: WorkerThread<Job, JobReport>
    private var pendingEvents: [DiskEvent] = []

    private enum DirectoryInspectionState: Equatable {
        case due(Instant), underWay(since: Instant), late
    }

    private var inspection = DirectoryInspectionState.due(.now + Self.inspectionInterval)

    /// The interval between inspections of the data directory, which is also the interval between
    /// retries while the disk is unwritable.
    private static let inspectionInterval = Duration.seconds(2)

    /// Starts the disk thread, which takes ownership of the storage.
    init(_ storage: consuming Storage) throws(HostFailure) {
        let runner = DiskJobRunner(storage)
        worker = try HostFailure.wrappingSystemError { () throws(SystemError) in
            try WorkerThread { job in runner.run(job) }
        }
    }

    /// The descriptor that becomes readable when the disk thread has finished a job.
    var descriptor: CInt { worker.descriptor }

    /// Starts saving a change to the Raft state in the background.
    func save(_ change: DurableChange) throws(HostFailure) {
        try HostFailure.wrappingSystemError { () throws(SystemError) in
            try worker.submit(.save(change))
        }
    }

    /// Starts saving what this peer remembers about the other peers.
    ///
    /// A failure is tolerable, because no reply to another peer depends on this data.
    func save(_ memory: ClusterMemory) { try? worker.submit(.saveMemory(memory)) }

    /// Starts saving where the members have last answered.
    ///
    /// A failure is not reported, because the book is only a fallback. Each inspection tries again.
    func save(_ book: AddressBook) { try? worker.submit(.saveAddressBook(book)) }

    /// Starts saving the membership record.
    ///
    /// If `settingLogAside` is `true`, a backup copy of the log is made first.
    func save(record: [UInt8], settingLogAside: Bool) throws(SystemError) {
        try worker.submit(.saveRecord(record, setsLogAside: settingLogAside))
    }

    /// Waits for all queued writes to finish, and closes the storage.
    func close() { worker.finishJobsAndJoin() }

    /// Returns the result of the next finished write, or `nil` if no write has finished.
    mutating func nextResult() throws(HostFailure) -> SaveResult? {
        let worker = worker
        while let report = try HostFailure.wrappingSystemError(worker.nextResult) {
            pendingEvents += report.events
            if report.isInspection {
                if inspection == .late { pendingEvents.append(.inspection(isLate: false)) }
                inspection = .due(.now + Self.inspectionInterval)
            }
            if let result = report.result { return result }
        }
        return nil
    }

    /// Starts an inspection of the data directory if one is due, and returns any new events about
    /// the disk's health.
    ///
    /// Call this method in every iteration of the event loop. It needs no deadline, because the
    /// server's own timers wake the loop often enough.
    mutating func pollDiskHealth(at now: Instant) -> [ServerInput] {
        if case .due(let next) = inspection, now >= next, (try? worker.submit(.inspect)) != nil {
            inspection = .underWay(since: now)
        } else if case .underWay(let since) = inspection, now - since >= Timing.longestTimeout {
            inspection = .late
            pendingEvents.append(.inspection(isLate: true))
        }
        defer { pendingEvents = [] }
        return pendingEvents.map { .disk($0) }
    }
}

/// Runs the jobs of a `DiskThread` against the storage.
///
/// Only the disk thread uses this object, which makes `@unchecked Sendable` safe.
private final class DiskJobRunner: @unchecked Sendable {
    private var storage: Storage

    /// The change that could not be saved because the disk is unwritable.
    ///
    /// Each inspection of the data directory retries it. The server regards this write as still in
    /// progress.
    private var blockedChange: DurableChange?

    /// The latest address book, for as long as it is not on the disk.
    private var unsavedBook: AddressBook?

    /// The reason why the disk is unwritable, as last reported to the server.
    ///
    /// The value is `nil` if the disk was writable.
    private var reportedWriteError: StorageError?
    /// The shortage of disk space that was last reported to the server, or `nil` if there was
    /// enough space.
    private var reportedSpace: LowDiskSpace?

    /// How long the disk may be idle before it gets a test write.
    ///
    /// Only a write reveals that a disk hangs.
    private static let probeInterval = Duration.seconds(20)
    private var lastWrite = Instant.now

    init(_ storage: consuming Storage) { self.storage = storage }

    func run(_ job: DiskThread.Job) -> DiskThread.JobReport {
        switch job {
        case .save(let change):
            let size = storage.logCapacity
            let result = save(change)
            // Space runs out only if the log grows or another program writes. Inspections catch the
            // latter.
            let events = collectEvents(
                measuringSpace: reportedSpace != nil || storage.logCapacity != size)
            return DiskThread.JobReport(result: result, events: events, isInspection: false)
        case .saveMemory(let memory):
            return DiskThread.JobReport(result: save(memory), events: [], isInspection: false)
        case .saveAddressBook(let book):
            unsavedBook = book
            saveAddressBook()
            return DiskThread.JobReport(result: nil, events: [], isInspection: false)
        case .saveRecord(let record, let setsLogAside):
            let result = save(record: record, settingLogAside: setsLogAside)
            return DiskThread.JobReport(result: result, events: [], isInspection: false)
        case .inspect:
            if blockedChange == nil { storage.checkAndRestoreFiles() }
            if .now >= lastWrite + Self.probeInterval {
                storage.probeDisk()
                lastWrite = .now
            }
            let result = blockedChange.take().flatMap { save($0) }
            saveAddressBook()
            return DiskThread.JobReport(result: result, events: collectEvents(), isInspection: true)
        }
    }

    private func save(_ change: DurableChange) -> DiskThread.SaveResult? {
        lastWrite = .now
        do throws(StorageError) {
            try storage.save(change)
            return .writeEnded(.saved(Instant.now - lastWrite))
        } catch {
            if storage.isFull {
                return .writeEnded(
                    .full(error.problem, isOutOfDescriptors: error.isOutOfDescriptors))
            }
            guard storage.saveBlocker != nil else { return .failed(error) }
            blockedChange = change
            return nil
        }
    }

    private func save(_ memory: ClusterMemory) -> DiskThread.SaveResult {
        do throws(SystemError) { try storage.save(memory) } catch { return .memoryWritten(error) }
        return .memoryWritten(nil)
    }

    private func saveAddressBook() {
        guard let book = unsavedBook, storage.saveBlocker == nil,
            (try? book.save(in: storage.path)) != nil
        else { return }
        unsavedBook = nil
    }

    private func save(record: [UInt8], settingLogAside: Bool) -> DiskThread.SaveResult {
        do throws(StorageError) {
            return .recordSaved(
                copy: try storage.saveMembershipRecord(record, settingLogAside: settingLogAside))
        } catch {
            return .recordFailed(error)
        }
    }

    /// Returns the changes in the disk's health that have not been reported to the server yet.
    private func collectEvents(measuringSpace: Bool = true) -> [DiskEvent] {
        var events: [DiskEvent] =
            storage.rewrittenFiles.isEmpty ? [] : [.rewritten(storage.rewrittenFiles)]
        storage.rewrittenFiles = []
        if storage.saveBlocker != reportedWriteError {
            reportedWriteError = storage.saveBlocker
            events.append(
                reportedWriteError.map { .unwritable($0.problem, isReadOnly: $0.isReadOnly) }
                    ?? .writable)
        }
        guard measuringSpace || storage.isFull else { return events }
        let currentSpace = storage.lowDiskSpace.map { LowDiskSpace(free: $0.free, log: $0.log) }
        if currentSpace != reportedSpace { events.append(.lowSpace(currentSpace)) }
        reportedSpace = currentSpace
        return events
    }
}

extension StorageError {
    fileprivate var isOutOfDescriptors: Bool {
        if case .failed(let error) = self { error.isOutOfDescriptors } else { false }
    }

    fileprivate var isReadOnly: Bool {
        if case .failed(let error) = self { error.number == .readOnlyFileSystem } else { false }
    }
}
