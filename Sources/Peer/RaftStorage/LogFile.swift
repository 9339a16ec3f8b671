import RaftPOSIX
import Raft

/// How much of the log is on the disk, in bytes, including the files that the present one replaced.
struct LogExtent: Hashable {
    /// Where the last record ends.
    let end: Int

    /// Where the spare room after it ends.
    let size: Int
}

struct LogFile<Handle: File> {
    let handle: Handle
    private let layout: LogLayout
    let snapshot: Snapshot?
    private(set) var log: Log

    /// Where the last record ends, and where the spare room after it ends.
    private(set) var size: Int
    private(set) var capacity: Int

    var recordBytes: Int { size - layout.start }

    var extent: LogExtent {
        LogExtent(end: layout.precedingBytes + size, size: layout.precedingBytes + capacity)
    }

    init(_ handle: Handle, _ recovery: LogImage.Recovery, capacity: Int) {
        self.handle = handle
        layout = recovery.layout
        snapshot = recovery.snapshot
        log = recovery.log
        size = recovery.end
        self.capacity = capacity
    }

    /// Fills an empty file with a snapshot and a log, and returns when they are on the disk.
    ///
    /// A peer that never had an entry keeps version 1, which earlier programs can read.
    init(
        filling handle: Handle, with snapshot: Snapshot?, _ log: Log, after precedingBytes: Int,
        of owner: Owner, freeBytes: Int?
    ) throws(SystemError) {
        self.handle = handle
        self.snapshot = snapshot
        self.log = log
        var bytes: [UInt8]
        (bytes, layout) =
            log.last == .zero && precedingBytes <= FileHeader.size
            ? (LogImage(owner: owner).blank, LogLayout(original: owner))
            : LogLayout.encode(snapshot, after: precedingBytes, of: owner)
        for change in LogRecord.changes(making: log.entries) {
            bytes += LogRecord.encode(change, at: bytes.count, layout)
        }
        size = bytes.count
        capacity = size
        if layout.hasRoom { capacity += Self.room(behind: size, (freeBytes ?? .max) - size) }
        bytes.pad(to: capacity)
        try handle.write(bytes, at: 0)
        try handle.flush()
    }

    /// The spare room after a log, in bytes: a flush is faster if the file does not grow.
    ///
    /// It takes only a small share of the free bytes, because the next snapshot needs them.
    private static func room(behind size: Int, _ freeBytes: Int) -> Int {
        max(min(size / 4, 1 << 20, freeBytes / 16), 1 << 12)
    }

    /// From this size on, a record gains less from written room than the writing costs, in bytes.
    private static var largeRecord: Int { 1 << 15 }

    /// Whether this change needs a new file: a file of version 1 has no room for entries, and no
    /// file has room for a second snapshot.
    func isOutgrown(by change: DurableChange) -> Bool {
        change.snapshot != nil || !layout.hasRoom && change.log?.entries.isEmpty == false
    }

    /// Appends a record, and returns when it is on the disk.
    ///
    /// - Returns: `nil`, or why the disk has no room for the record; then the file is as before.
    mutating func append(
        _ change: LogChange, in directory: some Directory
    ) throws(SystemError) -> SystemError? {
        guard !(change.entries.isEmpty && change.start > log.last.index) else { return nil }
        var bytes = LogRecord.encode(change, at: size, layout)
        let end = size + bytes.count
        var extent = end
        if layout.hasRoom, end > capacity {
            // A short log of large records would otherwise grow with each of them.
            let room = Self.room(
                behind: max(end, 64 * bytes.count), (directory.freeBytes ?? .max) - bytes.count)
            extent += room
            // Zeros would double what a stream of large records writes.
            if bytes.count < Self.largeRecord || !handle.reserve(upTo: extent) {
                bytes.pad(to: bytes.count + room)
            }
        }
        do throws(SystemError) {
            try handle.write(bytes, at: size)
        } catch {
            guard error.isOutOfSpace else { throw error }
            try removeRest(of: bytes.count)
            return error
        }
        try handle.flush()
        log.make(change)
        capacity = max(capacity, extent)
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
