internal import Raft
internal import RaftPOSIX
internal import RaftWire

/// Saves the `HistoryFile` on a thread of its own, so that no vote waits for it.
struct HistoryWriter {
    private let directory: String
    private var worker: WorkerThread<SavedHistory, Void>?
    private var isBusy = false
    /// A slow disk gets only the latest contents.
    private var waiting: SavedHistory?

    init(in directory: String) { self.directory = directory }

    mutating func save(_ history: SavedHistory?) {
        if let history { waiting = history }
        advance()
    }

    /// Starts the next save if the previous one has ended.
    mutating func advance() {
        if isBusy, (try? worker?.nextResult()) != nil { isBusy = false }
        guard !isBusy, let history = waiting.take() else { return }
        if worker == nil {
            var file = HistoryFile(in: directory)
            worker = try? WorkerThread { file.save($0) }
        }
        isBusy = (try? worker?.submit(history)) != nil
    }

    /// Saves for the last time, and waits at most a second for the disk.
    mutating func finish(with history: SavedHistory?) {
        let deadline = Instant.now + .seconds(1)
        save(history)
        while isBusy, let worker, Instant.now < deadline {
            _ = try? Poll.wait(for: [worker.descriptor], until: deadline)
            advance()
        }
    }
}
