import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire
import Testing

extension RealProcesses {
    @Suite("Bad input")
    struct BadInputTests {
        /// The sequence number of all bad datagrams, which any reply to them would echo.
        private static let sequence: UInt64 = 42

        @Test(
            "10,000 invalid datagrams get no reply, cause no election, and do not delay heartbeats",
            .long)
        func flood() throws {
            let cluster = try startedCluster(3, proxied: true)
            let proxy = try #require(cluster.proxy)
            let leadership = try cluster.waitForLeader()
            let outsider = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            _ = proxy.takeCapturedDatagrams()
            var bad = BadDatagrams(sequence: Self.sequence, term: leadership.term)
            for _ in 1...500 {
                for _ in 1...10 {
                    send(bad.next(), from: outsider, to: cluster)
                    inject(bad.nextUnreadable(), into: cluster)
                }
                try cluster.watchReports(for: .milliseconds(1)) { _ in }
            }
            try expectPunctual(proxy, leadership, cluster)
            for bytes in BadDatagrams.edgeCases { send(bytes, from: outsider, to: cluster) }
            try cluster.expectUnchanged(leadership, for: .seconds(1))
            #expect(try outsider.receive(maximumBytes: 1) == nil)
            #expect(!proxy.captured.contains { $0.sequence == Self.sequence })
        }

        private func send(
            _ bytes: [UInt8], from outsider: borrowing UDPSocket, to cluster: Cluster
        ) {
            for peer in cluster.peers { _ = outsider.send(bytes, to: peer.address) }
        }

        /// Sends invalid bytes from the address of a peer.
        private func inject(_ bytes: [UInt8], into cluster: Cluster) {
            let ids = cluster.ids.shuffled()
            cluster.proxy?.inject(bytes, on: Route(from: ids[0], to: ids[1]))
        }

        /// Expects that the leader sent its heartbeats on time, measured by its own clock.
        ///
        /// Only the median counts, because a busy machine can delay any single heartbeat. A long gap
        /// would show as an election.
        private func expectPunctual(
            _ proxy: DatagramProxy, _ leadership: LeaderAndTerm, _ cluster: Cluster
        ) throws {
            for follower in cluster.others(than: leadership.leader) {
                let sent = proxy.heartbeats(from: leadership.leader, to: follower)
                let intervals = zip(sent, sent.dropFirst()).map { $1 - $0 }.sorted()
                try #require(intervals.count >= 3)
                #expect(intervals[intervals.count / 2] < .milliseconds(150))
            }
        }
    }
}

/// A generator of datagrams that every peer must reject.
private struct BadDatagrams {
    private let codec = DatagramCodec(cluster: "test")
    private let validDatagrams: [[UInt8]]

    /// Prepares valid messages with this sequence number, in this term or a later one, which are
    /// then mutated.
    init(sequence: UInt64, term: Term) {
        let position = LogPosition(term: .zero, index: .zero)
        let later = Term(term.number + 1_000)
        let messages: [Message] = [
            .requestVote(RequestVote(term: later, candidate: NodeID(1), lastLog: position)),
            .requestVoteReply(RequestVote.Reply(term: later, isGranted: true)),
            .appendEntries(
                AppendEntries(
                    term: later, leader: NodeID(1), previous: position, commit: .zero)),
            .appendEntriesReply(AppendEntries.Reply(term: later, isSuccess: false, match: nil)),
            .probe(Probe(term: later)),
            .timeoutNow(TimeoutNow(term: term, leader: NodeID(1), lease: .zero)),
        ]
        let codec = codec
        validDatagrams = messages.flatMap { message in
            (1...3).compactMap { receiver in
                try? codec.encode(
                    .peer(
                        from: NodeID(1), to: NodeID(receiver), sequence: sequence, message))
            }
        }
    }

    /// Returns random bytes, or a peer's message that is either intact or mutated.
    ///
    /// Even an intact message must be rejected, because the test sends it from the wrong address.
    mutating func next() -> [UInt8] {
        switch Int.random(in: 0..<10) {
        case 0: (0..<Int.random(in: 0...1_500)).map { _ in UInt8.random(in: 0...255) }
        case 1: validDatagrams[Int.random(in: validDatagrams.indices)]
        case _: mutated(validDatagrams[Int.random(in: validDatagrams.indices)])
        }
    }

    /// Returns bytes that cannot be decoded at all.
    mutating func nextUnreadable() -> [UInt8] {
        while true {
            let bytes = next()
            if (try? codec.decode(bytes)) == nil { return bytes }
        }
    }

    private func mutated(_ bytes: [UInt8]) -> [UInt8] {
        var bytes = bytes
        for _ in 1...Int.random(in: 1...4) {
            let index = Int.random(in: bytes.indices)
            switch Int.random(in: 0..<4) {
            case 0: bytes[index] = UInt8.random(in: 0...255)
            case 1: bytes.remove(at: index)
            case 2: bytes.insert(UInt8.random(in: 32...126), at: index)
            case _: bytes.removeSubrange(index...)
            }
            if bytes.isEmpty { break }
        }
        return bytes
    }

    /// Edge cases that parsers often get wrong.
    static let edgeCases: [[UInt8]] = [
        [], [0], Array(repeating: UInt8(ascii: "["), count: 5_000),
        Array(repeating: UInt8(ascii: " "), count: 65_507),
        vote(cluster: "other"), vote(from: "9"), vote(from: "2"), vote(term: "9007199254740992"),
        vote(term: "18446744073709551616"), vote(term: "\"7\""), vote(term: "-1"),
        vote(term: "1e3"), vote(version: "2"),
    ]

    private static func vote(
        version: String = "1", cluster: String = "test", from: String = "1", term: String = "7"
    ) -> [UInt8] {
        Array(
            (#"{"v":\#(version),"cluster":"\#(cluster)","from":\#(from),"to":1,"seq":42,"#
                + #""rpc":"RequestVote","args":{"term":\#(term),"candidateId":\#(from),"#
                + #""lastLogIndex":0,"lastLogTerm":0}}"#).utf8)
    }
}
