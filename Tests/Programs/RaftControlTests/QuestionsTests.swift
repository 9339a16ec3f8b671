import Raft
import RaftWire
import Testing

@testable import RaftClient
@testable import RaftControl

@Suite("What raftctl serve asks the peers")
struct QuestionsTests {
    private func query(
        _ policy: RetryPolicy = .once, at time: UInt64 = 0
    ) -> PeerQuery {
        PeerQuery(of: 1, .state, policy, sequence: 1, at: instant(time))
    }

    private func answered(_ query: PeerQuery, at time: UInt64) -> PeerQuery {
        var query = query
        _ = query.requests(at: instant(time))
        let reply = Reply.state(report(NodeID(1), .leader, 1, leader: NodeID(1)))
        query.handle(.reply(reply, from: 0, sequence: 1), at: instant(time))
        return query
    }

    /// The questions of a service, and when their answers were handed out.
    private struct Desk {
        var questions = QueryScheduler(
            maximumResultAge: .milliseconds(100), timeout: .milliseconds(500))

        mutating func answers(_ kind: QueryScheduler.Kind, at times: UInt64...) -> [Bool] {
            times.map { questions.deliverResult(of: kind, at: instant($0)) != nil }
        }
    }

    @Test("the peers are queried only on demand, and once for all clients")
    func once() {
        var desk = Desk()
        #expect(desk.questions.activeKinds == [])
        #expect(desk.questions.isNeeded(.state, at: instant(0)))
        desk.questions.begin(.state, query(), at: instant(0))
        #expect(!desk.questions.isNeeded(.state, at: instant(400)))
        #expect(desk.questions.isNeeded(.localState, at: instant(400)))
        #expect(desk.questions.activeKinds == [.state])
    }

    @Test("the result is returned when all peers have answered, or at the timeout")
    func outcome() {
        var desk = Desk()
        desk.questions.begin(.state, query(), at: instant(0))
        #expect(desk.questions.deadline == instant(500))
        let atTheEnd = desk.answers(.state, at: 499, 500)
        #expect(atTheEnd == [false, true])
        #expect(desk.questions.deadline == nil)

        desk.questions.begin(.localState, query(), at: instant(0))
        desk.questions.update(.localState, answered(query(), at: 3))
        let atOnce = desk.answers(.localState, at: 3)
        #expect(atOnce == [true])
    }

    @Test("a result that is known early is returned at once, and cached for one heartbeat")
    func known() {
        var questions = QueryScheduler(
            maximumResultAge: .milliseconds(100), timeout: .milliseconds(500))
        questions.begin(.localState, query(.slowPolling), at: instant(0))
        let answers = [(2, false), (3, true), (50, true), (101, true)].map { time, isKnown in
            questions.deliverResult(of: .localState, isKnown: isKnown, at: instant(time)) != nil
        }
        #expect(answers == [false, true, true, false])
        #expect(questions.activeKinds == [])
        #expect(questions.isNeeded(.localState, at: instant(101)))
    }

    @Test("a result is cached for one heartbeat, and then the peers are queried again")
    func freshness() {
        var desk = Desk()
        desk.questions.begin(.state, query(), at: instant(0))
        desk.questions.update(.state, answered(query(), at: 3))
        let answers = desk.answers(.state, at: 3, 50, 100, 101)
        #expect(answers == [true, true, true, false])
        #expect(!desk.questions.isNeeded(.state, at: instant(100)))
        #expect(desk.questions.isNeeded(.state, at: instant(101)))
    }

    @Test("a one-time query is no longer retried once its result is returned")
    func silence() {
        var desk = Desk()
        desk.questions.begin(.localState, query(), at: instant(0))
        desk.questions.begin(.state, query(.slowPolling), isRepeated: true, at: instant(0))
        #expect(desk.questions.activeKinds == [.localState, .state])
        let answers = desk.answers(.localState, at: 500) + desk.answers(.state, at: 500)
        #expect(answers == [true, true])
        #expect(desk.questions.activeKinds == [.state])
    }

    @Test("a repeating query has no deadline after its first result is delivered")
    func noDeadline() {
        var desk = Desk()
        desk.questions.begin(.state, query(.slowPolling), isRepeated: true, at: instant(0))
        #expect(desk.questions.deadline == instant(500))
        desk.questions.markDelivered(.state)
        #expect(desk.questions.deadline == nil)
        #expect(desk.questions.activeKinds == [.state])
        #expect(!desk.questions.isNeeded(.state, at: instant(9_000)))
    }

    @Test("while a query repeats for watchers, no second query is needed")
    func repetition() {
        var desk = Desk()
        desk.questions.begin(.state, query(.slowPolling), isRepeated: true, at: instant(0))
        desk.questions.update(.state, answered(query(.slowPolling), at: 3))
        let answers = desk.answers(.state, at: 900, 900)
        #expect(answers == [true, true])
        #expect(!desk.questions.isNeeded(.state, at: instant(9_000)))
        desk.questions.end(.state)
        #expect(desk.questions.isNeeded(.state, at: instant(9_000)))
    }

    @Test("any number of watchers share one query")
    func viewers() {
        var desk = Desk()
        desk.questions.begin(.state, query(), at: instant(0))
        desk.questions.beginWatching()
        #expect(desk.questions.isNeeded(.state, at: instant(1)), "what is asked once is not enough")
        desk.questions.begin(.state, query(.slowPolling), isRepeated: true, at: instant(1))
        for time in 2..<100 {
            desk.questions.beginWatching()
            #expect(!desk.questions.isNeeded(.state, at: instant(UInt64(time))))
        }
        #expect(
            desk.questions.queriesByKind[.state]?.startedAt == instant(1),
            "nobody waits anew for others")
    }

    @Test("polling stops when the last watcher leaves, but waiting clients are still answered")
    func noViewers() {
        var desk = Desk()
        desk.questions.begin(.state, query(.slowPolling), isRepeated: true, at: instant(0))
        desk.questions.endWatching()
        #expect(desk.questions.activeKinds == [.state])
        desk.questions.markDelivered(.state)
        desk.questions.endWatching()
        #expect(desk.questions.activeKinds == [])
        desk.questions.begin(.state, query(), at: instant(200))
        desk.questions.endWatching()
        #expect(desk.questions.activeKinds == [.state], "nor is it ended for those who ask once")
    }
}
