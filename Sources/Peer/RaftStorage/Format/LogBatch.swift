import Raft
import RaftChecksum

/// The unit in which entries are appended to the file `log`.
///
/// A batch holds one change to the log, which takes effect completely or not at all. It consists of
/// a header and a body with the entries.
///
/// A batch is never overwritten. When entries are removed from the log, their bytes stay in the
/// file, and a later batch replaces everything from their index on.
struct LogBatch {
    static let headerSize = 32

    /// The maximum total size in bytes of the entries in one batch.
    static let bodyLimit = 1 << 26

    private static let magic = Array("RAFT".utf8)

    /// The byte that ends every batch, so that it can be told apart from the preallocated zeros
    /// after it.
    ///
    /// Only files with preallocated space use it. The last nonzero byte marks the end of the log,
    /// and a single flipped bit cannot turn 0xFF into zero.
    private static let endMark: UInt8 = 0xFF

    /// The offset in the file at which the header of the batch begins.
    let offset: Int
    /// The index of the first entry in the batch.
    ///
    /// The batch replaces any existing entries from this index on.
    let firstIndex: LogIndex
    let bodySize: Int
    private let bodyChecksum: UInt32
    private let hasEndMark: Bool

    var end: Int { offset + Self.headerSize + bodySize }

    /// Encodes a change as a batch that will be written at `offset` in a file with this layout.
    static func encode(_ change: LogChange, at offset: Int, _ layout: LogLayout) -> [UInt8] {
        var batch = [UInt8](repeating: 0, count: headerSize)
        batch.reserveCapacity(change.entries.reduce(headerSize + 1) { $0 + 12 + $1.command.count })
        for entry in change.entries {
            batch.append(number: entry.term.number)
            batch.append(number: UInt32(entry.command.count))
            batch += entry.command
        }
        if layout.hasPreallocatedSpace { batch.append(endMark) }
        precondition(batch.count - headerSize <= bodyLimit + 1, "entries fit in one batch")
        var header = magic
        header.reserveCapacity(headerSize)
        header.append(number: UInt32(batch.count - headerSize))
        header.append(number: UInt64(layout.precedingBytes + offset))
        header.append(number: change.start.number)
        header.append(number: Checksum.of(batch[headerSize...]))
        header.append(number: Checksum.of(header[...], after: layout.headerChecksum))
        batch.replaceSubrange(..<headerSize, with: header)
        return batch
    }

    /// Reads the header of the batch at this offset, and fails if there is no complete and intact
    /// header.
    init?(at offset: Int, of file: [UInt8], _ layout: LogLayout) {
        guard offset + Self.headerSize <= file.count else { return nil }
        let header = file[offset..<(offset + Self.headerSize)]
        guard header.starts(with: Self.magic),
            header.number(at: 8) == UInt64(layout.precedingBytes + offset),
            header.number(at: 28) == Checksum.of(header.dropLast(4), after: layout.headerChecksum)
        else { return nil }
        self.offset = offset
        firstIndex = LogIndex(header.number(at: 16))
        bodySize = Int(header.number(at: 4) as UInt32)
        bodyChecksum = header.number(at: 24)
        hasEndMark = layout.hasPreallocatedSpace
    }

    /// Decodes the entries of the batch, and returns `nil` if the body is incomplete or damaged.
    func entries(in file: [UInt8]) -> [LogEntry]? {
        guard end <= file.count else { return nil }
        var body = file[(end - bodySize)..<end]
        guard Checksum.of(body) == bodyChecksum else { return nil }
        if hasEndMark, body.popLast() != Self.endMark { return nil }
        var entries: [LogEntry] = []
        while !body.isEmpty {
            // An invalid `firstIndex` may overflow here. Such a batch is rejected later, when it is
            // applied to the log.
            let index = LogIndex(firstIndex.number &+ UInt64(entries.count))
            guard let entry = Self.decodeNextEntry(from: &body, at: index) else { return nil }
            entries.append(entry)
        }
        return entries
    }

    private static func decodeNextEntry(
        from body: inout ArraySlice<UInt8>, at index: LogIndex
    ) -> LogEntry? {
        guard body.count >= 12 else { return nil }
        let size = Int(body.number(at: 8) as UInt32)
        guard body.count - 12 >= size else { return nil }
        let command = Array(body.bytes(12, count: size))
        let entry = LogEntry(term: Term(body.number(at: 0)), index: index, command: command)
        body = body.dropFirst(12 + size)
        return entry
    }
}

extension LogBatch {
    /// Encodes these entries as one or more batches, and appends them to the buffer `file`.
    ///
    /// `written` is the number of bytes that precede this buffer in the log file.
    static func appendBatches(
        _ entries: [LogEntry], to file: inout [UInt8], after written: Int = 0, _ layout: LogLayout
    ) {
        for change in splitIntoChanges(entries) {
            file += encode(change, at: written + file.count, layout)
        }
    }

    /// Splits the entries into consecutive changes that each fit in one batch.
    static func splitIntoChanges(_ entries: [LogEntry]) -> [LogChange] {
        var changes: [LogChange] = []
        var rest = entries[...]
        while let first = rest.first {
            var remainingBytes = bodyLimit
            let part = rest.prefix { entry in
                remainingBytes -= 12 + entry.command.count
                return remainingBytes >= 0
            }
            changes.append(LogChange(start: first.index, entries: Array(part)))
            rest = rest.dropFirst(part.count)
        }
        return changes
    }
}
