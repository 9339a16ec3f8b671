import Raft
import RaftChecksum
import Testing

@testable import RaftStorage

/// Checks the byte layouts that the tables in the documentation on crash safety specify.
@Suite("The format of the data files")
struct FormatTests {
    private let owner = DataDirectoryOwner(cluster: "demo", id: NodeID(0x0102))

    @Test("CRC-32C gives the values of RFC 3720")
    func checksum() {
        #expect(Checksum.of(Array("123456789".utf8)[...]) == 0xE306_9283)
        #expect(Checksum.of([UInt8](repeating: 0, count: 32)[...]) == 0x8A91_36AA)
        #expect(Checksum.of([UInt8](repeating: 0xFF, count: 32)[...]) == 0x62A8_AB43)
        #expect(Checksum.of([]) == 0)
    }

    @Test("a checksum is that of one byte after the other, at every length and offset")
    func checksumInPieces() {
        let bytes = (0..<80).map { UInt8(truncatingIfNeeded: $0 &* 167) }
        for start in 0..<9 {
            for end in start...bytes.count {
                let part = bytes[start..<end]
                let expected = part.reduce(7) { Checksum.of([$1], after: $0) }
                #expect(Checksum.of(part, after: 7) == expected)
            }
        }
    }

    @Test("the file header has the documented layout")
    func header() {
        let bytes = FileHeader(kind: .identity, owner: owner).encoded
        #expect(bytes.count == 96)
        #expect(Array(bytes[..<8]) == Array("RAFTIDEN".utf8))
        #expect(Array(bytes[8..<16]) == [1, 0, 0, 0, 4, 0, 0, 0])
        #expect(Array(bytes[16..<24]) == [2, 1, 0, 0, 0, 0, 0, 0])
        #expect(Array(bytes[24..<92]) == Array("demo".utf8) + [UInt8](repeating: 0, count: 64))
        #expect(bytes[92...].number(at: 0) == Checksum.of(bytes[..<92]))
    }

    @Test("a state record has the documented layout")
    func state() {
        let state = DurableState(
            term: Term(3), vote: NodeID(4),
            votingRights: VotingRights(
                floor: Term(5), log: LogPosition(term: Term(6), index: LogIndex(7))))
        var record = StateRevision(sequence: 2, state: state, logEnd: 0x0809)
        record.logSize = 0x0A0B
        record.diskID = 0x0C0D
        let bytes = record.encoded(for: owner)
        #expect(bytes.count == 184)
        #expect(Array(bytes[172..<180]) == [0x0D, 0x0C, 0, 0, 0, 0, 0, 0])
        #expect(bytes[180...].number(at: 0) == Checksum.of(bytes[172..<180]))
        #expect(Array(bytes[160..<168]) == [0x0B, 0x0A, 0, 0, 0, 0, 0, 0])
        #expect(bytes[168...].number(at: 0) == Checksum.of(bytes[160..<168]))
        // An earlier release writes zeros after the first checksum.
        let earlier = Array(bytes[..<160]) + [UInt8](repeating: 0, count: 24)
        #expect(StateRevision(copy: earlier[...])?.diskID == nil)
        #expect(StateRevision(copy: earlier[...])?.log == LogByteLengths(end: 0x0809, size: 0x0809))
        #expect(Array(bytes[..<96]) == FileHeader(kind: .state, owner: owner).encoded)
        let numbers = stride(from: 96, to: 152, by: 8).map { bytes[...].number(at: $0) as UInt64 }
        #expect(numbers == [2, 3, 4, 5, 6, 7, 0x0809])
        #expect(Array(bytes[152..<156]) == [3, 0, 0, 0])
        #expect(bytes[156...].number(at: 0) == Checksum.of(bytes[..<156]))
        #expect(StateRevision(copy: bytes[...])?.state == state)
    }

    @Test(
        "a state record stores the duration of the promise not to vote after the flags, with zero for none"
    )
    func promiseDuration() {
        var record = StateRevision(sequence: 0, state: .empty, logEnd: 96)
        for (duration, bytes) in [(nil, [0, 0]), (.milliseconds(0x0B04), [4, 11])]
            as [(Duration?, [UInt8])]
        {
            record.promiseDuration = duration
            #expect(Array(record.encoded(for: owner)[154..<156]) == bytes)
            #expect(StateRevision(copy: record.encoded(for: owner)[...]) == record)
        }
    }

    @Test("the drained flag is one bit, and zero means not drained")
    func drained() {
        for isDrained in [false, true] {
            let bytes = StateRevision(
                sequence: 0, state: .empty, isDrained: isDrained, logEnd: 96
            ).encoded(for: owner)
            #expect(Array(bytes[152..<156]) == [isDrained ? 4 : 0, 0, 0, 0])
            #expect(StateRevision(copy: bytes[...])?.isDrained == isDrained)
            #expect(StateRevision(copy: bytes[...])?.state == .empty)
        }
    }

    @Test("the absence of a vote is encoded differently from a vote for peer 0")
    func nobody() {
        for vote in [nil, NodeID(0)] {
            let state = DurableState(term: Term(1), vote: vote, votingRights: nil)
            let bytes = StateRevision(sequence: 0, state: state, logEnd: 96).encoded(for: owner)
            #expect(bytes[152] == (vote == nil ? 0 : 1))
            #expect(StateRevision(copy: bytes[...])?.state == state)
        }
    }

    @Test("a log record has the documented layout")
    func log() {
        let entry = LogEntry(term: Term(9), index: LogIndex(3), command: [0xAA, 0xBB])
        let change = LogChange(start: LogIndex(3), entries: [entry])
        let bytes = LogBatch.encode(change, at: 96, LogLayout(version1For: owner))
        #expect(Array(bytes[..<8]) == Array("RAFT".utf8) + [14, 0, 0, 0])
        #expect(Array(bytes[8..<24]) == [96] + [0, 0, 0, 0, 0, 0, 0, 3] + [0, 0, 0, 0, 0, 0, 0])
        #expect(bytes[24...].number(at: 0) == Checksum.of(bytes[32...]))
        let covered = FileHeader(kind: .log, owner: owner).encoded + bytes[..<28]
        #expect(bytes[28...].number(at: 0) == Checksum.of(covered[...]))
        #expect(
            Array(bytes[32...]) == [9, 0, 0, 0, 0, 0, 0, 0] + [2, 0, 0, 0] + [0xAA, 0xBB])
    }

    @Test("a snapshot in the log has the documented layout")
    func snapshot() {
        let last = LogPosition(term: Term(9), index: LogIndex(3))
        let (bytes, layout) = LogLayout.encodeHeaderAndSnapshot(
            Snapshot(last: last, data: [0xAA, 0xBB]), after: 0x0102, of: owner)
        #expect(Array(bytes[..<8]) == Array("RAFTLOGS".utf8))
        #expect(Array(bytes[8..<12]) == [2, 0, 0, 0])
        let numbers = [96, 104, 112].map { bytes[$0...].number(at: 0) as UInt64 }
        #expect(numbers == [0x0102, 9, 3])
        #expect(Array(bytes[120..<124]) == [2, 0, 0, 0])
        #expect(bytes[124...].number(at: 0) == Checksum.of(bytes[132...]))
        #expect(bytes[128...].number(at: 0) == Checksum.of(bytes[..<128]))
        #expect(Array(bytes[132...]) == [0xAA, 0xBB])
        #expect(layout.firstBatchOffset == 134)
        #expect(layout.headerChecksum == Checksum.of(bytes[..<132]))
    }
}
