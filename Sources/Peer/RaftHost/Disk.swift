internal import RaftPOSIX
internal import Raft
internal import RaftServer
internal import RaftStorage

/// Saves on a thread of its own, so that a disk that stalls for seconds delays no heartbeat.
///
/// The same thread inspects the files, so that an idle peer notices their loss, or a hung disk.
struct Disk {
    /// The result of one save.
    enum Answer: Sendable {
        /// The change is on the disk, except for the log if the disk is full.
        case saved(WriteOutcome)
        /// The change will never be on the disk.
        case failed(StorageError)
        /// The memory of the other peers is written, unless there is an error.
        case remembered(SystemError?)
        /// The membership record is on the disk, and so is the copy of the log at this path, if any.
        case recorded(copy: String?)
        /// The membership record may not be on the disk.
        case unrecorded(StorageError)
    }

    fileprivate enum Job: Sendable {
        case save(DurableChange)
        case remember(ClusterMemory)
        case record([UInt8], setsLogAside: Bool)
        case inspect
    }

    fileprivate struct Report: Sendable {
        let answer: Answer?
        let news: [DiskNews]
        let isInspection: Bool
    }

    private let worker: Worker<Job, Report>
    private var news: [DiskNews] = []

    private enum Inspection: Equatable { case due(Instant), underWay(since: Instant), late }

    private var inspection = Inspection.due(.now + Self.inspectionPause)

    /// The pause between two inspections, and between two attempts to save despite an obstacle.
    private static let inspectionPause = Duration.seconds(2)

    /// Starts the thread, and gives it the storage.
    init(_ storage: consuming Storage) throws(HostFailure) {
        let keeper = StorageKeeper(storage)
        worker = try HostFailure.calling { () throws(SystemError) in
            try Worker { job in keeper.run(job) }
        }
    }

    /// The descriptor to wait on: readable when a job is done.
    var descriptor: CInt { worker.descriptor }

    /// Starts to save a change.
    func save(_ change: DurableChange) throws(HostFailure) {
        try HostFailure.calling { () throws(SystemError) in try worker.give(.save(change)) }
    }

    /// Starts to save the memory of the other peers; it may fail, because no reply depends on it.
    func save(_ memory: ClusterMemory) { try? worker.give(.remember(memory)) }

    /// Starts to save the membership record, and before it a copy of the log if that is asked for.
    func save(record: [UInt8], settingLogAside: Bool) throws(SystemError) {
        try worker.give(.record(record, setsLogAside: settingLogAside))
    }

    /// Waits for the last save, and closes the storage.
    func close() { worker.finish() }

    /// The result of the oldest save; `nil` if it is not done.
    mutating func nextAnswer() throws(HostFailure) -> Answer? {
        let worker = worker
        while let report = try HostFailure.calling(worker.answer) {
            news += report.news
            if report.isInspection {
                if inspection == .late { news.append(.inspection(isLate: false)) }
                inspection = .due(.now + Self.inspectionPause)
            }
            if let answer = report.answer { return answer }
        }
        return nil
    }

    /// Starts an inspection if it is due, and returns the news about the files.
    ///
    /// Call this in every turn; a server's own timers are frequent enough.
    mutating func advance(to now: Instant) -> [ServerInput] {
        if case .due(let next) = inspection, now >= next, (try? worker.give(.inspect)) != nil {
            inspection = .underWay(since: now)
        } else if case .underWay(let since) = inspection, now - since >= Timing.longestTimeout {
            inspection = .late
            news.append(.inspection(isLate: true))
        }
        defer { news = [] }
        return news.map { .disk($0) }
    }
}

/// The storage, which only the worker thread uses: that makes `@unchecked Sendable` safe.
private final class StorageKeeper: @unchecked Sendable {
    private var storage: Storage

    /// The change that met an obstacle; to the server, its write is still under way.
    private var waiting: DurableChange?

    /// What the server was last told.
    private var obstacle: StorageError?
    private var room: DiskRoom?

    /// Only a write shows that a disk hangs, so an idle disk gets one after this pause.
    private static let probePause = Duration.seconds(20)
    private var lastWrite = Instant.now

    init(_ storage: consuming Storage) { self.storage = storage }

    func run(_ job: Disk.Job) -> Disk.Report {
        switch job {
        case .save(let change):
            let size = storage.logCapacity
            let answer = save(change)
            // Only a log that grows, or another program, can make the room short.
            let news = takeNews(measuringRoom: room != nil || storage.logCapacity != size)
            return Disk.Report(answer: answer, news: news, isInspection: false)
        case .remember(let memory):
            return Disk.Report(answer: save(memory), news: [], isInspection: false)
        case .record(let record, let setsLogAside):
            let answer = save(record: record, settingLogAside: setsLogAside)
            return Disk.Report(answer: answer, news: [], isInspection: false)
        case .inspect:
            if waiting == nil { storage.inspect() }
            if .now >= lastWrite + Self.probePause {
                storage.probe()
                lastWrite = .now
            }
            let answer = waiting.take().flatMap { save($0) }
            return Disk.Report(answer: answer, news: takeNews(), isInspection: true)
        }
    }

    private func save(_ change: DurableChange) -> Disk.Answer? {
        lastWrite = .now
        do throws(StorageError) {
            try storage.save(change)
            return .saved(.saved(Instant.now - lastWrite))
        } catch {
            if storage.isFull { return .saved(.full(error.problem)) }
            guard storage.obstacle != nil else { return .failed(error) }
            waiting = change
            return nil
        }
    }

    private func save(_ memory: ClusterMemory) -> Disk.Answer {
        do throws(SystemError) { try storage.save(memory) } catch { return .remembered(error) }
        return .remembered(nil)
    }

    private func save(record: [UInt8], settingLogAside: Bool) -> Disk.Answer {
        do throws(StorageError) {
            return .recorded(
                copy: try storage.save(record: record, settingLogAside: settingLogAside))
        } catch {
            return .unrecorded(error)
        }
    }

    private func takeNews(measuringRoom: Bool = true) -> [DiskNews] {
        var news: [DiskNews] = storage.rewritten.isEmpty ? [] : [.rewritten(storage.rewritten)]
        storage.rewritten = []
        if storage.obstacle != obstacle {
            obstacle = storage.obstacle
            news.append(
                obstacle.map { .unwritable($0.problem, isReadOnly: $0.isReadOnly) } ?? .writable)
        }
        guard measuringRoom || storage.isFull else { return news }
        let present = storage.room.map { DiskRoom(free: $0.free, log: $0.log) }
        if present != room { news.append(.room(present)) }
        room = present
        return news
    }
}

extension StorageError {
    fileprivate var isReadOnly: Bool {
        if case .failed(let error) = self { error.number == .readOnlyFileSystem } else { false }
    }
}
