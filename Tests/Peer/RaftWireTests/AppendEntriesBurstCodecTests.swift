import Raft
import RaftWire
import Testing

@Suite("Burst frames: templates for encoding a series of AppendEntries requests")
struct AppendEntriesBurstCodecTests {
    private func entry(_ term: UInt64, _ index: UInt64, bytes: Int = 40) -> LogEntry {
        let command = (0..<bytes).map { UInt8(truncatingIfNeeded: $0 * 7 + Int(index % 256)) }
        return LogEntry(term: Term(term), index: LogIndex(index), command: command)
    }

    private func datagram(_ entries: [LogEntry], after previous: LogEntry) -> Datagram {
        let request = AppendEntries(
            term: Term(5), leader: NodeID(1), previous: previous.position, entries: entries,
            commit: LogIndex(7), cause: .timeout, roundTrip: .microseconds(250))
        return .peer(from: NodeID(1), to: NodeID(2), sequence: 77, .appendEntries(request))
    }

    /// Returns the burst frame that is made from a request with this entry.
    private func frame(of first: LogEntry) throws -> AppendEntriesBurstCodec {
        let previous = entry(first.term.number, first.index.number - 1)
        return try #require(
            AppendEntriesBurstCodec(of: codec.encode(datagram([first], after: previous))))
    }

    @Test(
        "AppendEntriesBurstCodec produces the same bytes as the general codec, and decodes them again",
        arguments: [8, 99, Limits.maximumNumber - 3], [[0], [1, 2, 3], [430]])
    func sameBytes(index: UInt64, sizes: [Int]) throws {
        let first = entry(4, index)
        let next = sizes.indices.map { entry(5, index + 1 + UInt64($0), bytes: sizes[$0]) }
        let frame = try frame(of: first)
        let bytes = try codec.encode(datagram(next, after: first))
        #expect(frame.datagram(with: next, after: first.position, limit: bytes.count) == bytes)
        #expect(frame.datagram(with: next, after: first.position, limit: bytes.count - 1) == nil)
        var entries = [first]
        let isRead = frame.decodeEntries(bytes, into: &entries, in: Term(5))
        #expect(isRead)
        #expect(entries == [first] + next)
    }

    @Test(
        "AppendEntriesBurstCodec rejects entries that do not follow on from the previous entries"
    )
    func invalidEntries() throws {
        let first = entry(4, 8)
        let others = [
            datagram([entry(4, 10)], after: entry(4, 9)),
            datagram([entry(4, 9)], after: entry(3, 8)),
            datagram([entry(3, 9)], after: first), datagram([entry(6, 9)], after: first),
            datagram([entry(4, 9), entry(4, 11)], after: first), datagram([], after: first),
        ]
        for other in others {
            var entries = [first]
            let isRead = try frame(of: first).decodeEntries(
                codec.encode(other), into: &entries, in: Term(5))
            #expect(!isRead, "\(other)")
            #expect(entries == [first], "\(other)")
        }
    }

    @Test(
        "any mutated datagram that AppendEntriesBurstCodec accepts decodes to the same entries with the general codec"
    )
    func mutated() throws {
        let first = entry(4, 8)
        let frame = try frame(of: first)
        let whole = try codec.encode(datagram([entry(4, 9), entry(5, 10, bytes: 2)], after: first))
        var mutations = whole.indices.map { Array(whole[..<$0]) }
        for position in whole.indices {
            for other in ["", "0", "5", "00", " ", "\"", "\\", ",", "}", "="] {
                mutations.append(whole[..<position] + Array(other.utf8) + whole[(position + 1)...])
            }
        }
        var understood = 0
        for bytes in mutations {
            var entries = [first]
            guard frame.decodeEntries(bytes, into: &entries, in: Term(5)) else {
                #expect(entries == [first])
                continue
            }
            understood += 1
            #expect(try codec.decode(bytes) == datagram(Array(entries[1...]), after: first))
        }
        #expect(100...400 ~= understood)
    }
}
