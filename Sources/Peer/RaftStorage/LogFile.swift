import RaftPOSIX
import Raft

/// How much of the log is on the disk, in bytes, including the files that the present one replaced.
struct LogExtent: Hashable {
    /// Where the last batch ends.
    let end: Int

    /// Where the spare room after it ends.
    let size: Int
}

struct LogFile<Handle: File> {
    let handle: Handle
    private let layout: LogLayout
    let snapshot: Snapshot?
    private(set) var log: Log

    /// Where the last batch ends, and where the spare room after it ends.
    private(set) var size: Int
    private(set) var capacity: Int

    private(set) var watch = CutWatch()

    var batchBytes: Int { size - layout.start }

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
            : LogLayout.header(for: snapshot, after: precedingBytes, of: owner)
        var written = 0
        // A snapshot can have 64 MiB, so it is written without a copy.
        if let data = snapshot?.data, layout.start > bytes.count {
            try handle.write(bytes, at: 0)
            try handle.write(data, at: bytes.count)
            bytes = []
            written = layout.start
        }
        LogBatch.append(log.entries, to: &bytes, after: written, layout)
        size = written + bytes.count
        capacity = size
        if layout.hasRoom { capacity += Self.room(behind: size, (freeBytes ?? .max) - size) }
        bytes.pad(to: capacity - written)
        try handle.write(bytes, at: written)
        try handle.flush()
    }

    /// The spare room after a log, in bytes: a flush is faster if the file does not grow.
    ///
    /// It takes only a small share of the free bytes, because the next snapshot needs them.
    private static func room(behind size: Int, _ freeBytes: Int) -> Int {
        max(min(size / 4, 1 << 20, freeBytes / 16), 1 << 12)
    }

    /// From this size on, a batch gains less from written room than the writing costs, in bytes.
    private static var largeBatch: Int { 1 << 15 }

    /// Whether this change needs a new file: a file of version 1 has no room for entries, and no
    /// file has room for a second snapshot.
    func isOutgrown(by change: DurableChange) -> Bool {
        change.snapshot != nil || !layout.hasRoom && change.log?.entries.isEmpty == false
    }

    /// Appends a batch, and returns when it is on the disk.
    ///
    /// - Returns: `nil`, or why the disk has no room for the batch; then the file is as before.
    mutating func append(
        _ change: LogChange, in directory: some Directory
    ) throws(SystemError) -> SystemError? {
        guard !(change.entries.isEmpty && change.start > log.last.index) else { return nil }
        let bytes = LogBatch.encode(change, at: size, layout)
        let end = size + bytes.count
        var extent = end
        if layout.hasRoom, end > capacity {
            // A short log of large batches would otherwise grow with each of them.
            extent += Self.room(
                behind: max(end, 64 * bytes.count), (directory.freeBytes ?? .max) - bytes.count)
        }
        var watch = watch
        defer { self.watch = watch }
        do throws(SystemError) {
            if end < capacity {
                try handle.write(bytes, at: size)
            } else {
                try watch.around(handle, of: capacity) { () throws(SystemError) in
                    try grow(to: extent, with: bytes)
                }
            }
        } catch {
            guard error.isOutOfSpace else { throw error }
            try watch.around(handle, of: capacity) { () throws(SystemError) in
                try removeRest(of: extent - size)
            }
            return error
        }
        try handle.flush()
        log.make(change)
        capacity = max(capacity, extent)
        size = end
        return nil
    }

    /// Writes a batch, and spare room after it up to this size of the file.
    private func grow(to extent: Int, with batch: [UInt8]) throws(SystemError) {
        // Zeros would double what a stream of large batches writes.
        guard batch.count >= Self.largeBatch, extent > size + batch.count,
            handle.reserve(upTo: extent)
        else {
            var bytes = batch
            bytes.pad(to: extent - size)
            return try handle.write(bytes, at: size)
        }
        try handle.write(batch, at: size)
        try handle.writeSize(extent)
    }

    /// Removes what was written of this many bytes, so that a shorter batch can follow.
    private func removeRest(of count: Int) throws(SystemError) {
        try handle.truncate(to: capacity)
        try handle.write([UInt8](repeating: 0, count: min(count, capacity - size)), at: size)
        try handle.flush()
    }
}

extension File {
    /// Writes the last zero of a log's spare room, so that the next flush saves the file's size.
    ///
    /// Many releases of ZFS do not save a size that only `fallocate` has set.
    func writeSize(_ size: Int) throws(SystemError) { try write([0], at: size - 1) }
}
