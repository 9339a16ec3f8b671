import Raft

/// A batch of the file `log`: a change of the log, which takes effect as a whole or not at all.
///
/// A batch is never overwritten: the bytes of a removed entry stay in the file, but a later batch
/// says that the entry is gone.
struct LogBatch {
    static let headerSize = 32

    /// The size limit of all entries in one batch, in bytes.
    static let bodyLimit = 1 << 26

    private static let mark = Array("RAFT".utf8)

    /// The last byte of a batch before spare room: one flipped bit does not make it a zero.
    private static let endMark: UInt8 = 0xFF

    let offset: Int
    let start: LogIndex
    let bodySize: Int
    private let bodyChecksum: UInt32
    private let hasEndMark: Bool

    var end: Int { offset + Self.headerSize + bodySize }

    /// Encodes a change as the batch at this offset of a file with this layout.
    static func encode(_ change: LogChange, at offset: Int, _ layout: LogLayout) -> [UInt8] {
        var batch = [UInt8](repeating: 0, count: headerSize)
        batch.reserveCapacity(change.entries.reduce(headerSize + 1) { $0 + 12 + $1.command.count })
        for entry in change.entries {
            batch.append(number: entry.term.number)
            batch.append(number: UInt32(entry.command.count))
            batch += entry.command
        }
        if layout.hasRoom { batch.append(endMark) }
        precondition(batch.count - headerSize <= bodyLimit + 1, "entries fit in one batch")
        var header = mark
        header.reserveCapacity(headerSize)
        header.append(number: UInt32(batch.count - headerSize))
        header.append(number: UInt64(layout.precedingBytes + offset))
        header.append(number: change.start.number)
        header.append(number: Checksum.of(batch[headerSize...]))
        header.append(number: Checksum.of(header[...], after: layout.seal))
        batch.replaceSubrange(..<headerSize, with: header)
        return batch
    }

    /// Reads the header of the batch at this offset; `nil` if there is no whole one.
    init?(at offset: Int, of file: [UInt8], _ layout: LogLayout) {
        guard offset + Self.headerSize <= file.count else { return nil }
        let header = file[offset..<(offset + Self.headerSize)]
        guard header.starts(with: Self.mark),
            header.number(at: 8) == UInt64(layout.precedingBytes + offset),
            header.number(at: 28) == Checksum.of(header.dropLast(4), after: layout.seal)
        else { return nil }
        self.offset = offset
        start = LogIndex(header.number(at: 16))
        bodySize = Int(header.number(at: 4) as UInt32)
        bodyChecksum = header.number(at: 24)
        hasEndMark = layout.hasRoom
    }

    /// The entries; `nil` if they are not all there as they were written.
    func entries(in file: [UInt8]) -> [LogEntry]? {
        guard end <= file.count else { return nil }
        var body = file[(end - bodySize)..<end]
        guard Checksum.of(body) == bodyChecksum else { return nil }
        if hasEndMark, body.popLast() != Self.endMark { return nil }
        var entries: [LogEntry] = []
        while !body.isEmpty {
            // An impossible `start` may overflow here. The change is then rejected when it is
            // applied.
            let index = LogIndex(start.number &+ UInt64(entries.count))
            guard let entry = Self.takeEntry(from: &body, at: index) else { return nil }
            entries.append(entry)
        }
        return entries
    }

    private static func takeEntry(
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
    /// Appends the batches of these entries to the bytes of a file.
    static func append(
        _ entries: [LogEntry], to file: inout [UInt8], after written: Int = 0, _ layout: LogLayout
    ) {
        for change in changes(making: entries) {
            file += encode(change, at: written + file.count, layout)
        }
    }

    /// Splits a log of these entries into changes that fit in one batch each.
    static func changes(making entries: [LogEntry]) -> [LogChange] {
        var changes: [LogChange] = []
        var rest = entries[...]
        while let first = rest.first {
            var room = bodyLimit
            let part = rest.prefix { entry in
                room -= 12 + entry.command.count
                return room >= 0
            }
            changes.append(LogChange(start: first.index, entries: Array(part)))
            rest = rest.dropFirst(part.count)
        }
        return changes
    }
}
