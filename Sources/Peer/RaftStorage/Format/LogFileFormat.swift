import Raft

/// Encodes and decodes the file `log`, which holds a header, a snapshot, and then the changes to
/// the log in order.
///
/// The difficult part is to distinguish a *torn* last batch, whose write was interrupted by a
/// crash, from a damaged one. A torn batch was never acknowledged, so it can be discarded. A
/// damaged batch may hold committed entries. A batch counts as torn only if nothing follows it, and
/// it is either cut short or has a 512-byte sector that is all zeros.
///
/// Suppose that peer 2 appends entry 40 as a batch in bytes 1,024 to 2,299, and later finds that
/// the checksum of this batch is wrong:
///
/// - If bytes 1,536 to 2,047 are all zeros, the power failed before this sector reached the disk.
///   The flush never finished, so peer 2 never acknowledged entry 40. It discards the batch and
///   starts normally.
/// - If no sector is all zeros, the write was complete, and the disk has corrupted it since. Leader
///   1 may have committed entry 40 with only its own copy and that of peer 2. If peer 2 silently
///   discarded the batch, it could vote for peer 3, which lacks the entry, and a committed entry
///   would be lost. So the log is reported as damaged.
/// - If another batch follows at byte 2,300, the log is damaged even if a sector is all zeros,
///   because a batch is written only after the one before it has been flushed.
struct LogFileFormat {
    /// The smallest sector size that disks have, in bytes.
    ///
    /// After a crash, each sector has either its old contents or its new contents, never a mixture.
    private static let sectorSize = 512

    let owner: DataDirectoryOwner

    /// The contents of the file `log` for a peer that has never run.
    var initialContents: [UInt8] { LogLayout.encodeHeader(for: nil, after: 0, of: owner).bytes }

    /// The artificial byte position at which a backup (`log.replaced`) begins.
    ///
    /// To export the store from a backup, the backup is opened together with a later `state` file.
    /// A log counts as truncated if it ends before the position that `state` records. This value is
    /// far beyond the end of any real log, so a backup always passes that check.
    private static let copyPosition = 1 << 60

    /// Encodes a snapshot and a log as the contents of a backup file (`log.replaced`).
    ///
    /// The file has no preallocated zeros, and the same log always produces the same bytes.
    func encodeBackup(of snapshot: Snapshot?, _ log: Log) -> [UInt8] {
        var (bytes, layout) = LogLayout.encodeHeaderAndSnapshot(
            snapshot, after: Self.copyPosition, of: owner)
        LogBatch.appendBatches(log.entries, to: &bytes, layout)
        return bytes
    }

    /// The snapshot and the entries that were read from a log file, and where in the file they end.
    struct RecoveredLog {
        let layout: LogLayout
        var snapshot: Snapshot?
        var log: Log
        /// The byte range of the last complete batch, which is empty if the file has no batches.
        var lastBatch: Range<Int>

        /// The size of the file in bytes without the preallocated zeros at its end.
        ///
        /// This is greater than `end` if the last write was interrupted.
        let writtenSize: Int

        var end: Int { lastBatch.upperBound }

        init(_ layout: LogLayout, _ snapshot: Snapshot?, writtenSize: Int) {
            self.layout = layout
            self.snapshot = snapshot
            self.writtenSize = writtenSize
            log = Log(after: snapshot?.last ?? .zero)
            lastBatch = layout.firstBatchOffset..<layout.firstBatchOffset
        }
    }

    /// Decodes a log file up to its last complete batch, and checks that nothing is missing from
    /// its end.
    ///
    /// `savedEnd` and `savedSize` come from the file `state`. Both count from the start of the
    /// peer's first log file, so they include the files that have since been replaced.
    ///
    /// The batches must reach at least `savedEnd`, because that many bytes are known to have been
    /// flushed. The file itself must reach at least `savedSize`, because later batches may have
    /// been written into its preallocated space.
    ///
    /// - Throws: ``StorageError`` if the file is too short, or if a part is unreadable and an
    ///   interrupted last write does not explain it.
    func recoverLog(
        _ bytes: [UInt8], of file: String, savedEnd: Int, savedSize: Int = 0
    ) throws(StorageError) -> RecoveredLog {
        let (layout, snapshot) = try LogLayout.decodeHeaderAndSnapshot(bytes, of: file, for: owner)
        // The last byte of a batch is never zero, so all trailing zeros are preallocated space.
        let writtenSize =
            layout.hasPreallocatedSpace ? (bytes.lastIndex { $0 != 0 } ?? 0) + 1 : bytes.count
        let fileSize = bytes.count
        let minimumSize = savedSize - layout.precedingBytes
        let bytes = Array(bytes.prefix(max(writtenSize, layout.firstBatchOffset)))
        var recovery = RecoveredLog(layout, snapshot, writtenSize: bytes.count)
        while recovery.end < bytes.count, let batch = try readBatch(after: recovery, bytes, file) {
            guard replayBatch(batch.batch, batch.entries, on: &recovery) else {
                throw .damaged(file: file, offset: recovery.end, .entries)
            }
        }
        guard layout.precedingBytes + recovery.end >= savedEnd else {
            throw .damaged(
                file: file, offset: recovery.end, .endsBefore(savedEnd - layout.precedingBytes))
        }
        guard fileSize >= minimumSize else {
            throw .damaged(file: file, offset: fileSize, .truncated(from: minimumSize))
        }
        return recovery
    }

    /// Reads the batch that follows those already recovered, and returns `nil` if its write was
    /// interrupted.
    ///
    /// - Throws: ``StorageError`` if the batch is damaged.
    private func readBatch(
        after recovery: RecoveredLog, _ bytes: [UInt8], _ file: String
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

    /// Applies a batch to the recovered log, and returns false if its indexes or terms cannot
    /// follow the earlier batches.
    private func replayBatch(
        _ batch: LogBatch, _ entries: [LogEntry], on recovery: inout RecoveredLog
    ) -> Bool {
        let next = recovery.log.last.index.next
        guard batch.firstIndex > recovery.log.base.index, batch.firstIndex <= next else {
            return false
        }
        recovery.log.removeAll(from: batch.firstIndex)
        for entry in entries {
            guard entry.term >= recovery.log.last.term, entry.term <= .last else { return false }
            recovery.log.append(entry)
        }
        recovery.lastBatch = batch.offset..<batch.end
        return true
    }
}

extension LogFileFormat {
    /// Returns whether an interrupted write explains why the entries of this batch are unreadable.
    ///
    /// That is the case if the file ends before the batch does, or if this is the last batch and
    /// one of its sectors never reached the disk.
    private func isTorn(_ batch: LogBatch, in bytes: [UInt8]) -> Bool {
        if batch.end > bytes.count { return true }
        return batch.end == bytes.count
            && hasUnwrittenSector(in: batch.offset..<batch.end, of: bytes)
    }

    /// Returns whether an interrupted write explains why there is no valid batch header at this
    /// offset.
    ///
    /// That is the case if the file ends within the header, or if a sector of the header never
    /// reached the disk and no valid batch follows.
    private func isHeaderTorn(at offset: Int, in bytes: [UInt8], _ layout: LogLayout) -> Bool {
        let end = offset + LogBatch.headerSize
        guard end <= bytes.count else { return true }
        guard hasUnwrittenSector(in: offset..<end, of: bytes) else { return false }
        return !(end..<bytes.count).contains { later in
            LogBatch(at: later, of: bytes, layout) != nil
        }
    }

    /// Returns whether any sector in this byte range is all zeros, as if it had never been written.
    ///
    /// If the range covers only part of a sector, only that part is checked.
    private func hasUnwrittenSector(in range: Range<Int>, of bytes: [UInt8]) -> Bool {
        let firstSector = range.lowerBound / Self.sectorSize * Self.sectorSize
        let sectors = stride(from: firstSector, to: range.upperBound, by: Self.sectorSize)
        return sectors.contains { sector in
            bytes[range.clamped(to: sector..<(sector + Self.sectorSize))].allSatisfy { $0 == 0 }
        }
    }
}
