import RaftPOSIX
import Raft

/// The length of the log on the disk in bytes, without and with its preallocated space.
///
/// Both lengths count from the start of the peer's first log file, so they include the files that
/// have since been replaced.
struct LogByteLengths: Hashable {
    /// The position at which the last batch ends.
    let end: Int

    /// The position at which the file ends, including the preallocated zeros after the last batch.
    let size: Int
}

/// The open file `log`, together with an in-memory copy of the snapshot and the entries that it
/// holds.
///
/// Each change is appended as one `LogBatch` and flushed. The file ends with preallocated zeros,
/// because a flush is faster if the file does not grow. The snapshot is never modified: to save a
/// new one, `DataDirectory` writes a new file and renames it over this one.
struct LogFile<Handle: File> {
    let handle: Handle
    private let layout: LogLayout
    let snapshot: Snapshot?
    private(set) var log: Log

    /// The offset in the file at which the last batch ends.
    private(set) var usedSize: Int
    /// The size of the file in bytes, including the preallocated zeros after the last batch.
    private(set) var capacity: Int

    private(set) var truncationDetector = TruncationDetector()

    var batchBytes: Int { usedSize - layout.firstBatchOffset }

    var extent: LogByteLengths {
        LogByteLengths(
            end: layout.precedingBytes + usedSize, size: layout.precedingBytes + capacity)
    }

    init(_ handle: Handle, _ recovery: LogFileFormat.RecoveredLog, capacity: Int) {
        self.handle = handle
        layout = recovery.layout
        snapshot = recovery.snapshot
        log = recovery.log
        usedSize = recovery.end
        self.capacity = capacity
    }

    /// Writes a snapshot and a log to an empty file, and waits until they are on the disk.
    init(
        filling handle: Handle, with snapshot: Snapshot?, _ log: Log, after precedingBytes: Int,
        of owner: DataDirectoryOwner, freeBytes: Int?
    ) throws(SystemError) {
        self.handle = handle
        self.snapshot = snapshot
        self.log = log
        let header = LogLayout.encodeHeader(for: snapshot, after: precedingBytes, of: owner)
        var bytes = header.bytes
        layout = header.layout
        var written = 0
        // A snapshot can be as large as 64 MiB, so it is written directly instead of being copied
        // into `bytes`.
        if let data = snapshot?.data, layout.firstBatchOffset > bytes.count {
            try handle.write(bytes, at: 0)
            try handle.write(data, at: bytes.count)
            bytes = []
            written = layout.firstBatchOffset
        }
        LogBatch.appendBatches(log.entries, to: &bytes, after: written, layout)
        usedSize = written + bytes.count
        capacity =
            usedSize + Self.preallocationSize(forLogSize: usedSize, (freeBytes ?? .max) - usedSize)
        bytes.pad(to: capacity - written)
        try handle.write(bytes, at: written)
        try handle.flush()
    }

    /// Returns how many bytes to preallocate at the end of a log of this size.
    ///
    /// Preallocation helps because a flush is faster if the file does not grow. The result is only
    /// a small share of the disk's free space, because the next snapshot needs that space.
    private static func preallocationSize(forLogSize size: Int, _ freeBytes: Int) -> Int {
        max(min(size / 4, 1 << 20, freeBytes / 16), 1 << 12)
    }

    /// The batch size in bytes from which the log file is extended with `fallocate`.
    ///
    /// For smaller batches, space is preallocated by writing zeros, which speeds up later flushes.
    /// For large batches, the zeros would cost more time than they save.
    private static var largeBatchSize: Int { 1 << 15 }

    /// Returns whether this change must be saved in a new log file instead of being appended.
    ///
    /// A new snapshot always needs a new file. New entries need one if this file has format version
    /// 1.
    func needsNewFile(for change: DurableChange) -> Bool {
        if change.snapshot != nil { return true }
        let addsEntries = change.log?.entries.isEmpty == false
        return addsEntries && !layout.hasPreallocatedSpace
    }

    /// Appends a change as one batch, and waits until it is on the disk.
    ///
    /// - Returns: The error if the disk has no space for the batch, in which case the file is left
    ///   unchanged, or `nil` on success.
    mutating func appendChange(
        _ change: LogChange, in directory: some Directory
    ) throws(SystemError) -> SystemError? {
        let changesNothing = change.entries.isEmpty && change.start > log.last.index
        guard !changesNothing else { return nil }
        let bytes = LogBatch.encode(change, at: usedSize, layout)
        let end = usedSize + bytes.count
        var newFileSize = end
        if layout.hasPreallocatedSpace, end > capacity {
            // Take the size of the batch into account too. Otherwise a short log of large batches
            // would have to grow with every batch.
            newFileSize += Self.preallocationSize(
                forLogSize: max(end, 64 * bytes.count), (directory.freeBytes ?? .max) - bytes.count)
        }
        var detector = truncationDetector
        defer { self.truncationDetector = detector }
        do throws(SystemError) {
            if end < capacity {
                try handle.write(bytes, at: usedSize)
            } else {
                try detector.writeCheckingForTruncation(to: handle, expectedSize: capacity) {
                    () throws(SystemError) in
                    try grow(to: newFileSize, with: bytes)
                }
            }
        } catch {
            guard error.isOutOfSpace else { throw error }
            try detector.writeCheckingForTruncation(to: handle, expectedSize: capacity) {
                () throws(SystemError) in
                try erasePartialWrite(of: newFileSize - usedSize)
            }
            return error
        }
        try handle.flush()
        log.apply(change)
        capacity = max(capacity, newFileSize)
        usedSize = end
        return nil
    }

    /// Writes a batch, and extends the file to `fileSize` bytes with preallocated space.
    private func grow(to fileSize: Int, with batch: [UInt8]) throws(SystemError) {
        // For a stream of large batches, writing zeros would double the amount of data written.
        guard batch.count >= Self.largeBatchSize, fileSize > usedSize + batch.count,
            handle.reserve(upTo: fileSize)
        else {
            var bytes = batch
            bytes.pad(to: fileSize - usedSize)
            return try handle.write(bytes, at: usedSize)
        }
        try handle.write(batch, at: usedSize)
        try handle.writeZeroToLastByte(fileSize: fileSize)
    }

    /// Erases the remains of a failed write of `count` bytes.
    ///
    /// Otherwise, a shorter batch written in the same place would be followed by garbage.
    private func erasePartialWrite(of count: Int) throws(SystemError) {
        try handle.truncate(to: capacity)
        try handle.write(
            [UInt8](repeating: 0, count: min(count, capacity - usedSize)), at: usedSize)
        try handle.flush()
    }
}

extension File {
    /// Writes a zero to the last byte of a log's preallocated space, so that the next flush saves
    /// the size of the file.
    ///
    /// Many releases of ZFS do not save a size that was only set with `fallocate`.
    func writeZeroToLastByte(fileSize size: Int) throws(SystemError) {
        try write([0], at: size - 1)
    }
}
