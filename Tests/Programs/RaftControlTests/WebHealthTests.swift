import Raft
import RaftClient
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftctlTestKit

@Suite("Health checks of raftctl serve")
struct WebHealthTests {
    @Test("/leader returns 200 only if the local peer leads and holds the lease")
    func leaderHere() throws {
        for (peers, status) in [
            ([leader(1)], 200), ([leader(1, holdsLease: false)], 503),
            ([follower(1, of: 2)], 503), ([nil], 503),
        ] {
            var harness = try WebHarness()
            let number = harness.request("/leader")
            harness.handler.answerHealthChecks(
                from: answeredQuery(peers + [nil, nil]), at: instant(0))
            #expect(harness.status(number) == status)
        }
    }

    @Test("/leader returns 503 and the leader's address if the leader is on another machine")
    func leaderElsewhere() throws {
        var harness = try WebHarness(peersHere: [1])
        let number = harness.request("/leader")
        let peers = [leader(1), follower(2, of: 1), nil]
        harness.handler.answerHealthChecks(from: answeredQuery(peers), at: instant(0))
        #expect(harness.status(number) == 503)
        #expect(
            harness.body(number) == """
                {"id":2,"role":"follower","term":4,"leader":1,"address":"127.0.0.1:7001",\
                "leadsHere":false}

                """)
    }

    @Test(
        "/leader returns 503 if the local leader's reply is too old to prove that it holds the lease"
    )
    func oldLease() throws {
        var harness = try WebHarness()
        let number = harness.request("/leader")
        let answers = answeredQuery([leader(1), nil, nil], at: 0)
        harness.handler.answerHealthChecks(from: answers, at: instant(101))
        #expect(harness.status(number) == 503)
    }

    @Test("/health returns 200 only if a local peer knows a leader")
    func health() throws {
        for (peer, status) in [
            (leader(1, holdsLease: false), 200), (follower(1, of: 3), 200),
            (follower(1, of: nil), 503),
            (StateReport?.none, 503),
        ] {
            var harness = try WebHarness()
            let number = harness.request("/health")
            harness.handler.answerHealthChecks(
                from: answeredQuery([peer, nil, nil]), at: instant(0))
            #expect(harness.status(number) == status)
        }
    }

    @Test(
        "/health returns 503 if the local peer no longer hears from its leader, as happens after its removal"
    )
    func silentLeader() throws {
        var harness = try WebHarness()
        var peer = follower(1, of: 3)
        peer.silentMembers = [NodeID(3)]
        let number = harness.request("/health")
        harness.handler.answerHealthChecks(from: answeredQuery([peer, nil, nil]), at: instant(0))
        #expect(harness.status(number) == 503)
    }

    @Test("/health returns 503 if the local peer's leader has stepped down, but still answers")
    func lostLeader() throws {
        var harness = try WebHarness()
        var peer = follower(1, of: 3)
        peer.hasLostLeader = true
        let number = harness.request("/health")
        harness.handler.answerHealthChecks(from: answeredQuery([peer, nil, nil]), at: instant(0))
        #expect(harness.status(number) == 503)
    }

    @Test(
        "/ready returns 200 only if the local peer follows the leader, may vote, and has every committed entry"
    )
    func ready() throws {
        func answer(_ change: (inout StateReport) -> Void) throws -> String {
            var harness = try WebHarness()
            var own = follower(1, of: 2)
            var other = leader(2)
            other.commitIndex = LogIndex(7)
            own.lastLog = LogPosition(term: Term(4), index: LogIndex(7))
            change(&own)
            let number = harness.request("/ready")
            let view = answeredQuery([own, other, follower(3, of: 2)])
                .makeClusterView(of: harness.configuration, at: .zero)
            _ = harness.handler.answerStateRequests(view: view, at: .zero)
            return "\(harness.status(number) ?? 0) \(harness.body(number).dropLast())"
        }
        func refusal(_ reason: String) -> String { #"503 {"ready":false,"reason":"\#(reason)"}"# }
        #expect(try answer { _ in } == #"200 {"ready":true}"#)
        #expect(try answer { $0.mayVote = false } == refusal("it may not vote yet"))
        #expect(try answer { $0.leader = nil } == refusal("it does not follow an agreed leader"))
        for (term, index): (UInt64, UInt64) in [(4, 6), (3, 9)] {
            let last = LogPosition(term: Term(term), index: LogIndex(index))
            #expect(try answer { $0.lastLog = last } == refusal("it lacks entries of the Raft log"))
        }
    }

    @Test(
        "/leader and /health return 200 as soon as one local peer qualifies, even if another local peer is silent"
    )
    func silentNeighbour() throws {
        var harness = try WebHarness(peersHere: [0, 1])
        let leads = harness.request("/leader")
        let healthy = harness.request("/health")
        let follows = answeredQuery([nil, follower(2, of: 3), nil])
        #expect(
            !harness.handler.canAnswerHealthChecks(from: follows, at: instant(0)),
            "the silent one may lead")
        harness.handler.answerHealthChecksEarlyIfHealthy(follows, at: instant(150))
        #expect(harness.status(healthy) == 200)
        #expect(harness.status(leads) == nil)
        let leadsHere = answeredQuery([nil, leader(2), nil], at: 200)
        #expect(harness.handler.canAnswerHealthChecks(from: leadsHere, at: instant(200)))
        #expect(
            !harness.handler.canAnswerHealthChecks(from: leadsHere, at: instant(301)),
            "that is too old")
        harness.handler.answerHealthChecks(from: leadsHere, at: instant(200))
        #expect(harness.status(leads) == 200)
    }

    @Test(
        "health checks are answered once all local peers have replied, without waiting for remote peers"
    )
    func allKnown() throws {
        let harness = try WebHarness(peersHere: [0, 1])
        let all = answeredQuery([follower(1, of: 3), follower(2, of: 3), nil])
        #expect(harness.handler.canAnswerHealthChecks(from: all, at: instant(0)))
        #expect(
            try WebHarness(peersHere: []).handler.canAnswerHealthChecks(from: all, at: instant(0)))
    }

    @Test("on a machine without a peer, /health returns 503 and gives that as the reason")
    func noPeerHere() throws {
        var harness = try WebHarness(peersHere: [])
        let number = harness.request("/health")
        harness.handler.answerHealthChecks(from: answeredQuery([nil, nil, nil]), at: instant(0))
        #expect(harness.status(number) == 503)
        #expect(
            harness.body(number).contains("\"reason\":\"no peer has an address of this machine\""))
    }
}
