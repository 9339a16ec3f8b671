import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("Which datagrams a server accepts")
struct DatagramAcceptanceTests {
    @Test("a heartbeat from its sender's configured address is accepted")
    func peer() {
        var rig = Rig()
        rig.heartbeat(from: 2)
        #expect(rig.server.node.leader == NodeID(2))
        #expect(rig.sent.map(\.to) == [2])
    }

    @Test(
        "a vote request that names peer 3 as its sender but comes from peer 2's address is dropped")
    func anotherPeersAddress() {
        var rig = Rig()
        let before = rig.server.node
        let vote = RequestVote(term: Term(9), candidate: NodeID(3), lastLog: .zero)
        rig.hear(.requestVote(vote), from: 3, at: Rig.endpoint(2))
        #expect(rig.server.node == before)
        #expect(rig.actions.datagrams.isEmpty)
        #expect(rig.dropped(.stranger) == "1")
    }

    @Test("a message that comes from a peer's host but from the wrong port is dropped")
    func anotherPort() {
        var rig = Rig()
        let before = rig.server.node
        rig.heartbeat(from: 2, at: SocketAddress(Rig.endpoint(2).host, port: 7_002))
        #expect(rig.server.node == before)
        #expect(rig.dropped(.stranger) == "1")
    }

    @Test("a message that is addressed to another peer is dropped")
    func misaddressed() {
        var rig = Rig()
        let before = rig.server.node
        rig.hear(.probe(Probe(term: Term(9))), from: 2, to: 3)
        #expect(rig.server.node == before)
        #expect(rig.dropped(.misaddressed) == "1")
    }

    @Test(
        "a message is dropped unless its cluster name matches exactly",
        arguments: ["demo2", "dem", "Demo"])
    func otherCluster(_ name: String) {
        var rig = Rig()
        let before = rig.server.node
        rig.hear(.probe(Probe(term: Term(9))), from: 2, cluster: name)
        #expect(rig.server.node == before)
        #expect(rig.dropped(.otherCluster) == "1")
    }

    @Test(
        "truncated datagrams, invalid JSON and unsolicited replies are dropped and counted by reason"
    )
    func nonsense() {
        var rig = Rig()
        rig.take(.datagram(IncomingDatagram([123], from: Rig.endpoint(2), isTruncated: true)))
        rig.take(.datagram(IncomingDatagram([1, 2, 3], from: Rig.client)))
        let state = rig.server.state(at: rig.now)
        let answer = (try? Rig.codec.encode(.reply(.state(state), from: NodeID(2), sequence: 1)))
        rig.take(.datagram(IncomingDatagram(answer ?? [], from: Rig.endpoint(2))))
        #expect(rig.dropped(.tooLong) == "1")
        #expect(rig.dropped(.notJSON) == "1")
        #expect(rig.dropped(.unasked) == "1")
        #expect(rig.metric("raft_datagrams_received_total") == "3")
    }

    @Test("the metric for sent datagrams counts replies to clients as well as messages to peers")
    func sent() {
        var rig = Rig()
        var given = 0
        for _ in 1...3 {
            #expect(rig.state() != nil)
            given += rig.actions.datagrams.count
        }
        rig.heartbeat(from: 2)
        given += rig.actions.datagrams.count
        #expect(given == 4)
        #expect(rig.metric("raft_datagrams_sent_total") == "4")
    }

    @Test("an IPv6 socket recognizes an IPv4 peer by its IPv4-mapped address")
    func mapped() {
        var rig = Rig(reaching: .ipv6)
        rig.heartbeat(
            from: 2, at: SocketAddress(.ipv6(high: 0, low: 0xFFFF_0A00_0002), port: 7_001))
        #expect(rig.server.node.leader == NodeID(2))
        #expect(rig.actions.datagrams.map(\.destination) == [Rig.endpoint(2)])
    }

    @Test(
        "dropped datagrams are summarized in one log line after a minute, grouped by source and reason"
    )
    func summary() {
        var rig = Rig()
        for port in UInt16(1)...5 {
            rig.take(
                .datagram(IncomingDatagram([0], from: SocketAddress(Rig.client.host, port: port))))
        }
        rig.hear(.probe(Probe(term: Term(9))), from: 3, at: Rig.endpoint(2))
        rig.pass(.seconds(59))
        #expect(rig.messages(of: "datagramsRefused").isEmpty)
        #expect(rig.server.deadline <= rig.now + .seconds(1))
        rig.pass(.seconds(1))
        #expect(
            rig.messages(of: "datagramsRefused") == [
                "refused 6 datagrams within a minute: 5 from 127.0.0.1 (not_json), "
                    + "1 from 10.0.0.2 (stranger)"
            ])
        rig.pass(.seconds(120))
        #expect(rig.messages(of: "datagramsRefused").count == 1)
    }

    @Test("a steady stream of dropped datagrams produces one summary in the log every minute")
    func steadySummary() {
        var rig = Rig()
        for _ in 1...9 {
            rig.take(.datagram(IncomingDatagram([0], from: Rig.client)))
            rig.pass(.seconds(20))
        }
        let line = "refused 3 datagrams within a minute: 3 from 127.0.0.1 (not_json)"
        #expect(rig.messages(of: "datagramsRefused") == [line, line, line])
    }

    @Test("the log summary of dropped datagrams lists at most eight sources")
    func boundedSummary() {
        var rig = Rig()
        for host in UInt32(1)...20 {
            rig.take(.datagram(IncomingDatagram([0], from: SocketAddress(.ipv4(host), port: 1))))
        }
        rig.pass(.seconds(60))
        let line = rig.messages(of: "datagramsRefused").first ?? ""
        #expect(line.hasPrefix("refused 20 datagrams within a minute: 1 from 0.0.0.1 (not_json), "))
        #expect(line.hasSuffix(", 12 from elsewhere"))
    }

    @Test("a flood of client queries is rate-limited, but a peer's heartbeat still gets through")
    func flood() {
        var rig = Rig()
        for _ in 1...1_000 { _ = rig.ask(.state) }
        #expect(rig.dropped(.tooMany) == "744")
        rig.heartbeat(from: 2)
        #expect(rig.server.node.leader == NodeID(2))
        rig.now = rig.now + .milliseconds(1)
        #expect(rig.state() != nil)
        #expect(rig.state() != nil)
        #expect(rig.state() == nil)
    }

    @Test("the rate limiter allows an initial burst plus 2,000 queries per second")
    func budget() {
        var budget = DatagramRateLimiter(at: .zero)
        let taken = (1...25_000).count { query in
            budget.spendTokens(at: .zero + .microseconds(400 * query))
        }
        #expect(taken == DatagramRateLimiter.burst + 10 * 2_000)
    }

    @Test(
        "a query for metrics or leader changes counts as four ordinary queries against the rate limit"
    )
    func floodOfPages() {
        for query in [Query.leaderChanges(after: 0), .metrics(after: 0)] {
            var rig = Rig()
            for _ in 1...1_000 { _ = rig.ask(query) }
            #expect(rig.dropped(.tooMany) == "936")
        }
    }

    @Test(
        "a flood of queries from a peer's address is rate-limited, but the peer's heartbeat still gets through"
    )
    func floodFromPeerAddress() {
        var rig = Rig()
        for _ in 1...1_000 { _ = rig.ask(.state, from: Rig.endpoint(2)) }
        #expect(rig.dropped(.tooMany) == "744")
        rig.heartbeat(from: 2)
        #expect(rig.server.node.leader == NodeID(2))
    }
}

@Suite("Delivery errors from the network")
struct RefusalTests {
    @Test("a follower suspects that the leader is dead when the leader's host refuses a datagram")
    func leader() {
        var rig = Rig()
        rig.heartbeat(from: 2)
        rig.take(.refused(by: Rig.endpoint(2)))
        #expect(rig.log.last?.message.hasPrefix("suspects leader 2") == true)
        #expect(rig.metric("raft_datagrams_unsent_total", ",reason=\"refused\"") == "1")
    }

    @Test(
        "a closed client port on the leader's host does not make a follower suspect that the leader is dead"
    )
    func clients() {
        var rig = Rig()
        rig.heartbeat(from: 2)
        let before = rig.server.node
        for port in UInt16(40_000)..<40_050 {
            let client = SocketAddress(Rig.endpoint(2).host, port: port)
            _ = rig.ask(.state, from: client)
            rig.take(.refused(by: client))
        }
        #expect(rig.server.node == before)
        #expect(rig.messages(of: "leaderSuspected").isEmpty)
        #expect(rig.metric("raft_datagrams_unsent_total", ",reason=\"refused\"") == "50")
    }

    @Test(
        "a send failure is counted by reason and does not change the Raft state",
        arguments: SendFailure.allCases)
    func undelivered(_ failure: SendFailure) {
        var rig = Rig()
        let before = rig.server.node
        rig.take(.undelivered(failure))
        #expect(rig.server.node == before)
        let label = ",reason=\"\(failure.rawValue)\""
        #expect(rig.metric("raft_datagrams_unsent_total", label) == "1")
    }
}
