import RaftPOSIX
import Raft

struct LogFile<Handle: File> {
    private let handle: Handle
    private let layout: LogLayout
    let snapshot: Snapshot?
    private(set) var log: Log

    /// Where the last record ends, and where the spare room after it ends.
    private var size: Int
    private var capacity: Int

    var recordBytes: Int { size - layout.start }

    /// The size of the log on the disk, in bytes, including earlier files.
    var end: Int { layout.precedingBytes + size }

    init(_ handle: Handle, _ recovery: LogImage.Recovery, capacity: Int) {
        self.handle = handle
        layout = recovery.layout
        snapshot = recovery.snapshot
        log = recovery.log
        size = recovery.end
        self.capacity = capacity
    }

    /// Fills an empty file with a snapshot and a log, and returns when they are on the disk.
    init(
        filling handle: Handle, with snapshot: Snapshot?, _ log: Log, after precedingBytes: Int,
        of owner: Owner
    ) throws(SystemError) {
        self.handle = handle
        self.snapshot = snapshot
        self.log = log
        var bytes: [UInt8]
        (bytes, layout) = LogLayout.encode(snapshot, after: precedingBytes, of: owner)
        for change in LogRecord.changes(making: log.entries) {
            bytes += LogRecord.encode(change, at: bytes.count, layout)
        }
        size = bytes.count
        capacity = size + Self.room(behind: size)
        bytes.pad(to: capacity)
        try handle.write(bytes, at: 0)
        try handle.flush()
    }

    /// The spare room after a log, in bytes: a flush is faster if the file does not grow.
    private static func room(behind size: Int) -> Int { min(max(size / 4, 1 << 12), 1 << 20) }

    /// Whether this change needs a new file: a file of version 1 has no room for entries, and no
    /// file has room for a second snapshot.
    func isOutgrown(by change: DurableChange) -> Bool {
        change.snapshot != nil || !layout.hasRoom && change.log?.entries.isEmpty == false
    }

    /// Appends a record, and returns when it is on the disk.
    ///
    /// - Returns: `nil`, or why the disk has no room for the record; then the file is as before.
    mutating func append(_ change: LogChange) throws(SystemError) -> SystemError? {
        guard !(change.entries.isEmpty && change.start > log.last.index) else { return nil }
        var bytes = LogRecord.encode(change, at: size, layout)
        let end = size + bytes.count
        if layout.hasRoom, end > capacity { bytes.pad(to: bytes.count + Self.room(behind: end)) }
        do throws(SystemError) {
            try handle.write(bytes, at: size)
        } catch {
            guard error.isOutOfSpace else { throw error }
            try removeRest(of: bytes.count)
            return error
        }
        try handle.flush()
        log.make(change)
        capacity = max(capacity, size + bytes.count)
        size = end
        return nil
    }

    /// Removes what was written of this many bytes, so that a shorter record can follow.
    private func removeRest(of count: Int) throws(SystemError) {
        try handle.truncate(to: capacity)
        try handle.write([UInt8](repeating: 0, count: min(count, capacity - size)), at: size)
        try handle.flush()
    }
}
