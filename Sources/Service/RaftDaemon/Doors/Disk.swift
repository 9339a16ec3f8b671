internal import RaftPOSIX
internal import Raft
internal import RaftServer
internal import RaftStorage

/// Saves on a thread of its own, so that a disk that stalls for seconds delays no heartbeat.
struct Disk {
    /// The result of one save.
    enum Answer: Sendable {
        /// The change is on the disk, except for the log if the disk is full.
        case saved(EventLoop.WriteOutcome)
        /// The change will never be on the disk.
        case failed(StorageError)
        /// The memory of the other peers is written, unless there is an error.
        case remembered(SystemError?)
    }

    private enum Job: Sendable {
        case save(DurableChange)
        case remember(ClusterMemory)
    }

    private let worker: Worker<Job, Answer>

    /// The storage, which only the worker thread uses: that makes `@unchecked Sendable` safe.
    private final class Holder: @unchecked Sendable {
        private var storage: Storage

        init(_ storage: consuming Storage) { self.storage = storage }

        func save(_ change: DurableChange) -> Answer {
            let start = Instant.now
            do throws(StorageError) {
                try storage.save(change)
                return .saved(.saved(Instant.now - start))
            } catch {
                guard storage.isFull, case .failed(let reason) = error else {
                    return .failed(error)
                }
                return .saved(.full("\(reason)"))
            }
        }

        func save(_ memory: ClusterMemory) -> Answer {
            do throws(SystemError) { try storage.save(memory) } catch { return .remembered(error) }
            return .remembered(nil)
        }
    }

    /// Starts the thread, and gives it the storage.
    init(_ storage: consuming Storage) throws(DaemonFailure) {
        let holder = Holder(storage)
        worker = try DaemonFailure.calling { () throws(SystemError) in
            try Worker { job in
                switch job {
                case .save(let change): holder.save(change)
                case .remember(let memory): holder.save(memory)
                }
            }
        }
    }

    /// The descriptor to wait on: readable when a save is done.
    var descriptor: CInt { worker.descriptor }

    /// Starts to save a change.
    func save(_ change: DurableChange) throws(DaemonFailure) {
        try DaemonFailure.calling { () throws(SystemError) in try worker.give(.save(change)) }
    }

    /// Starts to save the memory of the other peers; it may fail, because no reply depends on it.
    func save(_ memory: ClusterMemory) { try? worker.give(.remember(memory)) }

    /// The result of the oldest save; `nil` if it is not done.
    func nextAnswer() throws(DaemonFailure) -> Answer? {
        try DaemonFailure.calling { () throws(SystemError) in try worker.answer() }
    }
}
