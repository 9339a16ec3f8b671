import Raft

/// The file `log` as bytes: its layout, and then the changes of the log in order.
struct LogImage {
    /// What a crash leaves either old or new, in bytes: the smallest sector that disks have.
    private static let sectorSize = 512

    let owner: Owner

    /// The log of a peer that has never run.
    var blank: [UInt8] { FileHeader(kind: .log, owner: owner).encoded }

    struct Recovery {
        let layout: LogLayout
        var snapshot: Snapshot?
        var log: Log
        var lastRecord: Range<Int>

        /// The size of the file without the spare room at its end, in bytes.
        let writtenSize: Int

        var end: Int { lastRecord.upperBound }

        init(_ layout: LogLayout, _ snapshot: Snapshot?, writtenSize: Int) {
            self.layout = layout
            self.snapshot = snapshot
            self.writtenSize = writtenSize
            log = Log(after: snapshot?.last ?? .zero)
            lastRecord = layout.start..<layout.start
        }
    }

    /// Reads the log up to its last complete record, but at least the `promised` bytes that were
    /// flushed.
    ///
    /// The file must also have the `size` that was flushed, because a record may have been written
    /// into its spare room since. Both numbers include the files that this one replaced.
    ///
    /// - Throws: ``StorageError`` if something is unreadable, unless an interrupted last write
    /// explains it.
    func recover(
        _ bytes: [UInt8], of file: String, promised: Int, size: Int = 0
    ) throws(StorageError) -> Recovery {
        let (layout, snapshot) = try LogLayout.decode(bytes, of: file, for: owner)
        // The last byte of a record is never zero, so the zeros after it are spare room.
        let writtenSize = layout.hasRoom ? (bytes.lastIndex { $0 != 0 } ?? 0) + 1 : bytes.count
        let (fileSize, leastSize) = (bytes.count, size - layout.precedingBytes)
        let bytes = Array(bytes.prefix(max(writtenSize, layout.start)))
        var recovery = Recovery(layout, snapshot, writtenSize: bytes.count)
        while recovery.end < bytes.count, let record = try next(after: recovery, bytes, file) {
            guard replay(record.record, record.entries, on: &recovery) else {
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

    /// The next record; `nil` if its write was interrupted.
    private func next(
        after recovery: Recovery, _ bytes: [UInt8], _ file: String
    ) throws(StorageError) -> (record: LogRecord, entries: [LogEntry])? {
        let offset = recovery.end
        let record = LogRecord(at: offset, of: bytes, recovery.layout)
        if let record, let entries = record.entries(in: bytes) { return (record, entries) }
        let wasInterrupted =
            record.map { isTorn($0, in: bytes) }
            ?? isHeaderTorn(at: offset, in: bytes, recovery.layout)
        guard wasInterrupted else { throw .damaged(file: file, offset: offset, .entries) }
        return nil
    }

    /// Applies a record to the log; false if it cannot follow the records before it.
    private func replay(
        _ record: LogRecord, _ entries: [LogEntry], on recovery: inout Recovery
    ) -> Bool {
        let next = recovery.log.last.index.next
        guard record.start > recovery.log.base.index, record.start <= next else { return false }
        recovery.log.removeAll(from: record.start)
        for entry in entries {
            guard entry.term >= recovery.log.last.term else { return false }
            recovery.log.append(entry)
        }
        recovery.lastRecord = record.offset..<record.end
        return true
    }
}

extension LogImage {
    /// Whether the file ends before these entries, or a sector of the last record never reached the
    /// disk.
    private func isTorn(_ record: LogRecord, in bytes: [UInt8]) -> Bool {
        if record.end > bytes.count { return true }
        return record.end == bytes.count && hasHole(in: record.offset..<record.end, of: bytes)
    }

    /// Whether a crash explains why there is no header here, and no record after it.
    private func isHeaderTorn(at offset: Int, in bytes: [UInt8], _ layout: LogLayout) -> Bool {
        let end = offset + LogRecord.headerSize
        guard end <= bytes.count else { return true }
        guard hasHole(in: offset..<end, of: bytes) else { return false }
        return !(end..<bytes.count).contains { later in
            LogRecord(at: later, of: bytes, layout) != nil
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
