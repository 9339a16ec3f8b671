import Raft
import RaftClient
import RaftWire
import Testing

@testable import RaftControl

@Suite("Health checks of raftctl serve")
struct WebHealthTests {
    @Test("/leader is 200 on the machine whose peer leads and holds the lease, and on no other one")
    func leaderHere() throws {
        for (peers, status) in [
            ([leader(1)], 200), ([leader(1, holdsLease: false)], 503),
            ([follower(1, of: 2)], 503), ([nil], 503),
        ] {
            var desk = try WebDesk()
            let number = desk.ask("/leader")
            desk.service.answerHealthChecks(from: heard(peers + [nil, nil]), at: instant(0))
            #expect(desk.status(number) == status)
        }
    }

    @Test("/leader is 503 if the leader is on another machine")
    func leaderElsewhere() throws {
        var desk = try WebDesk(peersHere: [1])
        let number = desk.ask("/leader")
        let peers = [leader(1), follower(2, of: 1), nil]
        desk.service.answerHealthChecks(from: heard(peers), at: instant(0))
        #expect(desk.status(number) == 503)
        #expect(
            desk.body(number) == """
                {"id":2,"role":"follower","term":4,"leader":1,"address":"127.0.0.1:7001",\
                "leadsHere":false}

                """)
    }

    @Test("a stale answer does not prove a lease")
    func oldLease() throws {
        var desk = try WebDesk()
        let number = desk.ask("/leader")
        let answers = heard([leader(1), nil, nil], at: 0)
        desk.service.answerHealthChecks(from: answers, at: instant(101))
        #expect(desk.status(number) == 503)
    }

    @Test("/health is 200 if a peer of this machine knows a leader")
    func health() throws {
        for (peer, status) in [
            (leader(1, holdsLease: false), 200), (follower(1, of: 3), 200),
            (follower(1, of: nil), 503),
            (StateReport?.none, 503),
        ] {
            var desk = try WebDesk()
            let number = desk.ask("/health")
            desk.service.answerHealthChecks(from: heard([peer, nil, nil]), at: instant(0))
            #expect(desk.status(number) == status)
        }
    }

    @Test("/health is 503 if this machine's peer no longer hears its leader, as after its removal")
    func silentLeader() throws {
        var desk = try WebDesk()
        var peer = follower(1, of: 3)
        peer.silentMembers = [NodeID(3)]
        let number = desk.ask("/health")
        desk.service.answerHealthChecks(from: heard([peer, nil, nil]), at: instant(0))
        #expect(desk.status(number) == 503)
    }

    @Test("/ready is 200 only if this machine's peer may vote and has every committed entry")
    func ready() throws {
        func answer(_ change: (inout StateReport) -> Void) throws -> String {
            var desk = try WebDesk()
            var own = follower(1, of: 2)
            var other = leader(2)
            other.commitIndex = LogIndex(7)
            own.lastLog = LogPosition(term: Term(4), index: LogIndex(7))
            change(&own)
            let number = desk.ask("/ready")
            let view = heard([own, other, follower(3, of: 2)])
                .view(of: desk.configuration, at: .zero)
            _ = desk.service.answer(view: view, at: .zero)
            return "\(desk.status(number) ?? 0) \(desk.body(number).dropLast())"
        }
        func refusal(_ reason: String) -> String { #"503 {"ready":false,"reason":"\#(reason)"}"# }
        #expect(try answer { _ in } == #"200 {"ready":true}"#)
        #expect(try answer { $0.mayVote = false } == refusal("it may not vote yet"))
        #expect(try answer { $0.leader = nil } == refusal("it does not follow an agreed leader"))
        for (term, index): (UInt64, UInt64) in [(4, 6), (3, 9)] {
            let last = LogPosition(term: Term(term), index: LogIndex(index))
            #expect(try answer { $0.lastLog = last } == refusal("it lacks entries of the log"))
        }
    }

    @Test("one local peer that leads or knows a leader is enough, even if another is silent")
    func silentNeighbour() throws {
        var desk = try WebDesk(peersHere: [0, 1])
        let leads = desk.ask("/leader")
        let healthy = desk.ask("/health")
        let follows = heard([nil, follower(2, of: 3), nil])
        #expect(
            !desk.service.canAnswerHealthChecks(from: follows, at: instant(0)),
            "the silent one may lead")
        desk.service.answerIfHealthy(follows, at: instant(150))
        #expect(desk.status(healthy) == 200)
        #expect(desk.status(leads) == nil)
        let leadsHere = heard([nil, leader(2), nil], at: 200)
        #expect(desk.service.canAnswerHealthChecks(from: leadsHere, at: instant(200)))
        #expect(
            !desk.service.canAnswerHealthChecks(from: leadsHere, at: instant(301)),
            "that is too old")
        desk.service.answerHealthChecks(from: leadsHere, at: instant(200))
        #expect(desk.status(leads) == 200)
    }

    @Test("once all local peers have answered, it does not wait for the others")
    func allKnown() throws {
        let desk = try WebDesk(peersHere: [0, 1])
        let all = heard([follower(1, of: 3), follower(2, of: 3), nil])
        #expect(desk.service.canAnswerHealthChecks(from: all, at: instant(0)))
        #expect(try WebDesk(peersHere: []).service.canAnswerHealthChecks(from: all, at: instant(0)))
    }

    @Test("a machine without a peer says so")
    func noPeerHere() throws {
        var desk = try WebDesk(peersHere: [])
        let number = desk.ask("/health")
        desk.service.answerHealthChecks(from: heard([nil, nil, nil]), at: instant(0))
        #expect(desk.status(number) == 503)
        #expect(desk.body(number).contains("\"reason\":\"no peer has an address of this machine\""))
    }
}
