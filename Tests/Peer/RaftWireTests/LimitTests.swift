import Raft
import RaftWire
import Testing

@Suite("Limits")
struct LimitTests {
    private let maximumNumber = Limits.maximumNumber
    private let digest = ConfigurationDigest(Membership([NodeID(1)]), Timing(), layout: [])
    /// A codec for a cluster with the longest possible name, which leaves the least room in a
    /// datagram.
    private let longNameCodec = DatagramCodec(cluster: String(repeating: "x", count: 64))

    @Test(
        "a datagram of more than 1,200 bytes is refused as too long, even if its JSON is valid",
        arguments: [1_201, 65_536])
    func tooLong(_ count: Int) {
        let query = Example.published[4].json
        let bytes = [UInt8](query.utf8)
        let padded = bytes + Array(repeating: 0x20, count: count - bytes.count)
        #expect(throws: WireError.tooLong(bytes: count)) { try codec.decode(padded) }
    }

    @Test("a datagram of 1,200 bytes is accepted")
    func longest() throws {
        let bytes = [UInt8](Example.published[4].json.utf8)
        let padded = bytes + Array(repeating: 0x20, count: 1_200 - bytes.count)
        #expect(try codec.decode(padded) == .query(.state, sequence: 5))
    }

    @Test("deeply nested brackets are refused, whether or not they fit in a datagram")
    func nesting() {
        #expect(throws: WireError.tooLong(bytes: 5_000)) {
            try codec.decode(Array(repeating: UInt8(ascii: "["), count: 5_000))
        }
        #expect(throws: WireError.notJSON) {
            try codec.decode(Array(repeating: UInt8(ascii: "["), count: 1_200))
        }
        let json = #"{"v":1,"cluster":"demo","x":"# + String(repeating: "[", count: 1_100)
        #expect(throws: WireError.notJSON) { try codec.decode([UInt8](json.utf8)) }
    }

    @Test(
        "a query is padded to leave room for its reply",
        arguments: [
            (Query.state, 768), (.transfer(to: NodeID(2)), 768), (.leaderChanges(after: 0), 1_200),
            (.metrics(after: Limits.maximumNumber), 1_200),
        ])
    func padding(_ query: Query, _ count: Int) throws {
        let bytes = try codec.encode(.query(query, sequence: Limits.maximumNumber))
        #expect(bytes.count == count)
        #expect(bytes.last == UInt8(ascii: " "))
        #expect(query.datagramBytes == count)
        #expect(try codec.decode(bytes) == .query(query, sequence: Limits.maximumNumber))
    }

    @Test(
        "a GetState reply without optional fields is never larger than the query"
    )
    func longestState() throws {
        let id = NodeID(maximumNumber)
        var report = StateReport(
            id: id, role: .candidate, term: Term(maximumNumber), leader: id, votedFor: id,
            commitIndex: LogIndex(maximumNumber),
            lastLog: LogPosition(term: Term(maximumNumber), index: LogIndex(maximumNumber)),
            lease: .milliseconds(maximumNumber), mayVote: false,
            configuration: digest)
        report.isDrained = true
        report.isDiskFull = true
        report.isDiskHung = true
        report.diskFault = .rewritten
        report.isShortened = true
        report.isPaused = true
        report.holdsLease = true
        report.whole = LongReport(id: maximumNumber, totalBytes: LongReport.maximumBytes)
        let bytes = try longNameCodec.encode(
            .reply(.state(report), from: id, sequence: maximumNumber),
            maximumBytes: Limits.queryBytes)
        #expect(
            try longNameCodec.decode(bytes)
                == .reply(.state(report), from: id, sequence: maximumNumber))
    }

    @Test(
        "a typical GetState reply with service, key and store details is no larger than the query"
    )
    func ordinaryState() throws {
        let id = NodeID(3)
        let index = LogIndex(100_000_000)
        var report = StateReport(
            id: id, role: .follower, term: Term(10_000), leader: NodeID(2), votedFor: NodeID(2),
            commitIndex: index, lastLog: LogPosition(term: Term(10_000), index: index),
            cause: "handover", mayVote: true, configuration: digest, key: "0a1b2c3d",
            command: CommandReport(
                state: .running, processID: 1_234_567, timeInState: .seconds(1_000_000)))
        report.electionTimer = .milliseconds(600)
        report.version = "0.2.0"
        report.isDiskFull = true
        report.store = StoreReport(
            revision: index, keys: 10_000, bytes: 4_194_304, logBytes: 4_194_304,
            snapshotIndex: index, snapshotBytes: 4_194_304)
        let bytes = try codec.encode(
            .reply(.state(report), from: id, sequence: maximumNumber),
            maximumBytes: Query.state.datagramBytes)
        #expect(
            try codec.decode(bytes) == .reply(.state(report), from: id, sequence: maximumNumber))
    }

    @Test(
        "a client can pad a GetState query to the maximum datagram size to make room for a long reply"
    )
    func wideQuery() throws {
        #expect(try codec.encode(.query(.state, sequence: 1), maximumBytes: 1_200).count == 1_200)
    }

    @Test(
        "the largest fragment of a key-value store message leaves room in its datagram for a signature"
    )
    func longestPiece() throws {
        let piece = PayloadPiece(
            offset: Int(maximumNumber) / Limits.pieceBytes * Limits.pieceBytes - Limits.pieceBytes,
            totalBytes: Int(maximumNumber),
            data: [UInt8](repeating: 255, count: Limits.pieceBytes))
        let reply = Datagram.reply(
            .store(.response(piece)), from: NodeID(maximumNumber), sequence: maximumNumber)
        let query = Datagram.query(
            .store(StoreDatagram(requestID: maximumNumber, .request(piece))),
            sequence: maximumNumber)
        for datagram in [reply, query] {
            let bytes = try longNameCodec.encode(datagram, maximumBytes: 1_100)
            #expect(try longNameCodec.decode(bytes) == datagram)
        }
    }

    @Test("encoding a reply fails if the reply is longer than the given maximum size")
    func replyTooLong() throws {
        let answer = Example.published[5].datagram
        let count = try codec.encode(answer).count
        #expect(try codec.encode(answer, maximumBytes: count).count == count)
        #expect(throws: WireError.tooLong(bytes: count)) {
            try codec.encode(answer, maximumBytes: count - 1)
        }
    }

    @Test("encoding a message that does not fit in a datagram fails")
    func messageTooLong() {
        let entry = LogEntry(
            term: Term(1), index: LogIndex(1), command: Array(repeating: 7, count: 900))
        #expect(throws: WireError.tooLong(bytes: 1_578)) {
            try codec.encode(append([entry], after: .zero, term: 1))
        }
    }

    @Test("encoding a message with an out-of-range number fails with an error that names the field")
    func numberTooGreat() {
        #expect(throws: WireError.malformed(field: "args.term")) {
            try codec.encode(append([], after: .zero, term: Limits.maximumNumber + 1))
        }
        #expect(throws: WireError.malformed(field: "seq")) {
            try codec.encode(.query(.state, sequence: Limits.maximumNumber + 1))
        }
    }

    @Test(
        "a full batch of log entries fits in a datagram, even with the largest numbers and the longest cluster name",
        arguments: [1, 2, 3, 5, 8, 9])
    func fitting(_ count: Int) throws {
        let previous = LogPosition(term: Term(maximumNumber), index: LogIndex(maximumNumber - 20))
        func entries(_ bytes: Int) -> [LogEntry] {
            (1...UInt64(count)).map { offset in
                LogEntry(
                    term: Term(maximumNumber), index: LogIndex(previous.index.number + offset),
                    command: Array(repeating: 0xFF, count: bytes))
            }
        }
        let most = (0...900).last {
            Limits.replication.entriesThatFit(entries($0)[...]).count == count
        }
        let datagram = append(entries(try #require(most)), after: previous, term: maximumNumber)
        // A signature adds a hundred bytes.
        let bytes = try longNameCodec.encode(datagram, maximumBytes: Limits.datagramBytes - 100)
        #expect(try longNameCodec.decode(bytes) == datagram)
    }

    @Test("the largest log command that fits in a datagram has 430 bytes")
    func longestCommand() {
        func fitting(_ bytes: Int) -> Int {
            let command = [UInt8](repeating: 0, count: bytes)
            return Limits.replication.entriesThatFit(
                [LogEntry(term: .zero, index: .zero, command: command)]
            ).count
        }
        #expect(Limits.replication.commandBytes == 430)
        #expect(fitting(430) == 1)
        #expect(fitting(431) == 0)
    }

    @Test("a round-trip time above five seconds in AppendEntries is clamped instead of rejected")
    func roundTrip() throws {
        for reported: Int64 in [0, 4_999_999, 5_000_000, 5_000_001, 1 << 53 - 1] {
            let request = AppendEntries(
                term: Term(3), leader: NodeID(1), previous: .zero, commit: .zero,
                roundTrip: .microseconds(reported))
            let bytes = try codec.encode(
                .peer(
                    from: NodeID(1), to: NodeID(2), sequence: 1, .appendEntries(request),
                    configuration: nil))
            guard case .peer(_, _, _, .appendEntries(let decoded), _) = try codec.decode(bytes)
            else {
                Issue.record("another message")
                continue
            }
            #expect(decoded.roundTrip == .microseconds(min(reported, 5_000_000)))
        }
    }

    private func append(_ entries: [LogEntry], after: LogPosition, term: UInt64) -> Datagram {
        .peer(
            from: NodeID(maximumNumber), to: NodeID(maximumNumber), sequence: maximumNumber,
            .appendEntries(
                AppendEntries(
                    term: Term(term), leader: NodeID(maximumNumber), previous: after,
                    entries: entries,
                    commit: LogIndex(maximumNumber), cause: .leadershipTransfer,
                    roundTrip: Limits.maximumRoundTrip)),
            configuration: digest)
    }
}
