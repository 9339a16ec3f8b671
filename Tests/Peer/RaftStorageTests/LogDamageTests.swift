import Raft
import Testing

@testable import RaftStorage

/// A `log` file with several records, and the log after each record.
struct LogSample: Sendable, CustomTestStringConvertible {
    let testDescription: String
    private(set) var bytes: [UInt8]
    let layout: LogLayout

    /// The end offset of each record and the log up to it, starting with the empty log.
    private(set) var records: [(end: Int, log: Log)]

    /// The number of preallocated bytes after the last record.
    let room: Int

    private init(
        _ name: String, _ file: (bytes: [UInt8], layout: LogLayout), after base: LogPosition,
        room: Int
    ) {
        testDescription = name
        bytes = file.bytes
        layout = file.layout
        self.room = room
        var log = Log(after: base)
        records = [(bytes.count, log)]
        for (terms, start, size) in [
            ([5, 5], 1, 5), ([6, 6, 6], 2, 5), ([6], 5, 700), ([7], 3, 90),
        ] {
            let change = change(
                terms.map { UInt64($0) }, from: base.index.number + UInt64(start), bytes: size)
            bytes += LogBatch.encode(change, at: bytes.count, layout)
            log.apply(change)
            records.append((bytes.count, log))
        }
        bytes += [UInt8](repeating: 0, count: room)
    }

    /// A version 1 file, a file without a snapshot, and a file with one.
    static let all = [
        LogSample(
            "version 1",
            (FileHeader(kind: .log, owner: owner).encoded, LogLayout(version1For: owner)),
            after: .zero,
            room: 0),
        LogSample(
            "no snapshot", LogLayout.encodeHeaderAndSnapshot(nil, after: 500, of: owner),
            after: .zero, room: 900),
        LogSample(
            "a snapshot", LogLayout.encodeHeaderAndSnapshot(base, after: 5_000, of: owner),
            after: base.last,
            room: 90),
    ]

    private static let base = snapshot(term: 5, index: 70, bytes: 600)

    /// The bounds of the last record, and the log before it.
    var last: (start: Int, end: Int, before: Log) {
        let one = records[records.count - 2]
        let other = records[records.count - 1]
        return (one.end, other.end, one.log)
    }

    func recover(
        _ bytes: some Sequence<UInt8>, promised: Int = 0
    ) throws(StorageError) -> LogFileFormat.RecoveredLog {
        try LogFileFormat(owner: owner).recoverLog(Array(bytes), of: "log", savedEnd: promised)
    }
}

@Suite("Damage to the log file")
struct LogDamageTests {
    @Test("a truncated log file is read up to its last complete record", arguments: LogSample.all)
    func prefixes(of sample: LogSample) throws {
        for size in sample.layout.firstBatchOffset...sample.bytes.count {
            let read = try sample.recover(sample.bytes.prefix(size))
            let expected = sample.records.last { $0.end <= size }
            #expect(read.log == expected?.log)
            #expect(read.end == expected?.end)
        }
    }

    @Test(
        "a log file that is truncated within its header or snapshot is refused",
        arguments: LogSample.all)
    func prefixesOfHeader(of sample: LogSample) {
        for size in 0..<sample.layout.firstBatchOffset {
            #expect(throws: StorageError.self) { try sample.recover(sample.bytes.prefix(size)) }
        }
    }

    @Test(
        "a truncated log file is refused if the state file records that the log was longer",
        arguments: LogSample.all)
    func promised(of sample: LogSample) {
        let start = sample.records[1].end
        let end = sample.records[2].end
        for size in start..<end {
            let refusal = StorageError.damaged(file: "log", offset: start, .endsBefore(end))
            #expect(throws: refusal) {
                try sample.recover(
                    sample.bytes.prefix(size), promised: end + sample.layout.precedingBytes)
            }
        }
    }

    @Test(
        "a log file with a flipped bit in any byte is refused, and the error gives the offset",
        arguments: LogSample.all)
    func flipped(_ sample: LogSample) {
        for offset in 0..<sample.last.end {
            var bytes = sample.bytes
            bytes[offset] ^= 1 << (offset % 8)
            let damageOffset =
                sample.records.last { $0.end <= offset }?.end
                ?? [0, 96, 132].last { $0 <= offset && $0 < sample.layout.firstBatchOffset }
            let damage: StorageError.Damage =
                offset >= sample.layout.firstBatchOffset
                ? .entries : offset < 96 ? .header : .snapshot
            #expect(throws: StorageError.damaged(file: "log", offset: damageOffset ?? 0, damage)) {
                try sample.recover(bytes)
            }
        }
    }

    @Test(
        "a flipped bit in the free space after the log never loses entries silently",
        arguments: LogSample.all)
    func flippedRoom(_ sample: LogSample) {
        for offset in sample.last.end..<sample.bytes.count {
            var bytes = sample.bytes
            bytes[offset] ^= 1 << (offset % 8)
            do throws(StorageError) {
                #expect(try sample.recover(bytes).log == sample.records.last?.log)
            } catch {
                #expect(error == .damaged(file: "log", offset: sample.last.end, .entries))
            }
        }
    }

    @Test("an index that overflows counts as damage, even with a valid checksum")
    func lastIndex() {
        let entry = LogEntry(term: Term(1), index: LogIndex(.max), command: [])
        let change = LogChange(start: entry.index, entries: [entry, entry])
        let sample = LogSample.all[0]
        let blank = sample.bytes.prefix(sample.layout.firstBatchOffset)
        #expect(throws: StorageError.damaged(file: "log", offset: blank.count, .entries)) {
            try sample.recover(blank + LogBatch.encode(change, at: blank.count, sample.layout))
        }
    }

    @Test(
        "a last record with an unwritten sector is treated as a torn write and dropped",
        arguments: LogSample.all)
    func tornSector(of sample: LogSample) throws {
        let (start, end, before) = sample.last
        for sector in stride(from: start / 512 * 512, to: end, by: 512) {
            var bytes = sample.bytes
            for offset in max(sector, start)..<min(sector + 512, end) { bytes[offset] = 0 }
            let read = try sample.recover(bytes)
            #expect(read.log == before)
            #expect(read.end == start)
        }
    }

    @Test(
        "a zeroed record in the middle of the log is reported as damage", arguments: LogSample.all)
    func lostRecord(of sample: LogSample) {
        for (before, after) in zip(sample.records.dropLast(2), sample.records.dropFirst()) {
            var bytes = sample.bytes
            for offset in before.end..<after.end { bytes[offset] = 0 }
            let refusal = StorageError.damaged(file: "log", offset: before.end, .entries)
            #expect(throws: refusal) { try sample.recover(bytes) }
        }
    }

    @Test("a randomly corrupted log is refused", arguments: UInt64(0)..<20)
    func anyBytes(seed: UInt64) {
        var generator = SplitMix64(seed: seed)
        for sample in LogSample.all {
            var bytes = sample.bytes
            for _ in 0..<Int.random(in: 1...200, using: &generator) {
                bytes[Int.random(in: 0..<sample.last.end, using: &generator)] = generator.next()
            }
            #expect(throws: StorageError.self) { try sample.recover(bytes) }
        }
    }
}
