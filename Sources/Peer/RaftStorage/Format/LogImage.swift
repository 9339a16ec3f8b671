import Raft

/// The file `log` as bytes: its layout, and then the changes of the log in order.
struct LogImage {
    /// What a crash leaves either old or new, in bytes: the smallest sector that disks have.
    private static let sectorSize = 512

    let owner: Owner

    /// The log of a peer that has never run.
    var blank: [UInt8] { FileHeader(kind: .log, owner: owner).encoded }

    /// The position at which a copy begins: beyond every length that `state` can promise.
    ///
    /// So the copy can be opened with any later `state` of its directory, to export the store.
    private static let copyPosition = 1 << 60

    /// A log as a file without spare room; the same log always has the same bytes.
    func copy(of snapshot: Snapshot?, _ log: Log) -> [UInt8] {
        var (bytes, layout) = LogLayout.encode(snapshot, after: Self.copyPosition, of: owner)
        LogBatch.append(log.entries, to: &bytes, layout)
        return bytes
    }

    struct Recovery {
        let layout: LogLayout
        var snapshot: Snapshot?
        var log: Log
        var lastBatch: Range<Int>

        /// The size of the file without the spare room at its end, in bytes.
        let writtenSize: Int

        var end: Int { lastBatch.upperBound }

        init(_ layout: LogLayout, _ snapshot: Snapshot?, writtenSize: Int) {
            self.layout = layout
            self.snapshot = snapshot
            self.writtenSize = writtenSize
            log = Log(after: snapshot?.last ?? .zero)
            lastBatch = layout.start..<layout.start
        }
    }

    /// Reads the log up to its last complete batch, but at least the `promised` bytes that were
    /// flushed.
    ///
    /// The file must also have the `size` that was flushed, because a batch may have been written
    /// into its spare room since. Both numbers include the files that this one replaced.
    ///
    /// - Throws: ``StorageError`` if something is unreadable, unless an interrupted last write
    /// explains it.
    func recover(
        _ bytes: [UInt8], of file: String, promised: Int, size: Int = 0
    ) throws(StorageError) -> Recovery {
        let (layout, snapshot) = try LogLayout.decode(bytes, of: file, for: owner)
        // The last byte of a batch is never zero, so the zeros after it are spare room.
        let writtenSize = layout.hasRoom ? (bytes.lastIndex { $0 != 0 } ?? 0) + 1 : bytes.count
        let fileSize = bytes.count
        let leastSize = size - layout.precedingBytes
        let bytes = Array(bytes.prefix(max(writtenSize, layout.start)))
        var recovery = Recovery(layout, snapshot, writtenSize: bytes.count)
        while recovery.end < bytes.count, let batch = try next(after: recovery, bytes, file) {
            guard replay(batch.batch, batch.entries, on: &recovery) else {
                throw .damaged(file: file, offset: recovery.end, .entries)
            }
        }
        guard layout.precedingBytes + recovery.end >= promised else {
            throw .damaged(
                file: file, offset: recovery.end, .endsBefore(promised - layout.precedingBytes))
        }
        guard fileSize >= leastSize else {
            throw .damaged(file: file, offset: fileSize, .truncated(from: leastSize))
        }
        return recovery
    }

    /// The next batch; `nil` if its write was interrupted.
    private func next(
        after recovery: Recovery, _ bytes: [UInt8], _ file: String
    ) throws(StorageError) -> (batch: LogBatch, entries: [LogEntry])? {
        let offset = recovery.end
        let batch = LogBatch(at: offset, of: bytes, recovery.layout)
        if let batch, let entries = batch.entries(in: bytes) { return (batch, entries) }
        let wasInterrupted =
            batch.map { isTorn($0, in: bytes) }
            ?? isHeaderTorn(at: offset, in: bytes, recovery.layout)
        guard wasInterrupted else { throw .damaged(file: file, offset: offset, .entries) }
        return nil
    }

    /// Applies a batch to the log; false if it cannot follow the batches before it.
    private func replay(
        _ batch: LogBatch, _ entries: [LogEntry], on recovery: inout Recovery
    ) -> Bool {
        let next = recovery.log.last.index.next
        guard batch.start > recovery.log.base.index, batch.start <= next else { return false }
        recovery.log.removeAll(from: batch.start)
        for entry in entries {
            guard entry.term >= recovery.log.last.term, entry.term <= .last else { return false }
            recovery.log.append(entry)
        }
        recovery.lastBatch = batch.offset..<batch.end
        return true
    }
}

extension LogImage {
    /// Whether the file ends before these entries, or a sector of the last batch never reached the
    /// disk.
    private func isTorn(_ batch: LogBatch, in bytes: [UInt8]) -> Bool {
        if batch.end > bytes.count { return true }
        return batch.end == bytes.count && hasHole(in: batch.offset..<batch.end, of: bytes)
    }

    /// Whether a crash explains why there is no header here, and no batch after it.
    private func isHeaderTorn(at offset: Int, in bytes: [UInt8], _ layout: LogLayout) -> Bool {
        let end = offset + LogBatch.headerSize
        guard end <= bytes.count else { return true }
        guard hasHole(in: offset..<end, of: bytes) else { return false }
        return !(end..<bytes.count).contains { later in
            LogBatch(at: later, of: bytes, layout) != nil
        }
    }

    /// Whether one of the sectors in this range has only zeros, like one that was never written.
    private func hasHole(in range: Range<Int>, of bytes: [UInt8]) -> Bool {
        let firstSector = range.lowerBound / Self.sectorSize * Self.sectorSize
        let sectors = stride(from: firstSector, to: range.upperBound, by: Self.sectorSize)
        return sectors.contains { sector in
            bytes[range.clamped(to: sector..<(sector + Self.sectorSize))].allSatisfy { $0 == 0 }
        }
    }
}
