import Raft
import RaftWire
import Testing

@testable import RaftClient
@testable import RaftControl

@Suite("When raftctl serve queries the peers")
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

    /// Wraps a `QueryScheduler`, so that a test can check at which times it delivers a result.
    private struct Desk {
        var questions = QueryScheduler(
            maximumResultAge: .milliseconds(100), timeout: .milliseconds(500))

        mutating func answers(_ kind: QueryScheduler.Kind, at times: UInt64...) -> [Bool] {
            times.map { questions.deliverResult(of: kind, at: instant($0)) != nil }
        }
    }

    @Test(
        "raftctl serve queries the peers only on demand, and all HTTP clients share a query in progress"
    )
    func once() {
        var harness = Desk()
        #expect(harness.questions.activeKinds == [])
        #expect(harness.questions.isNeeded(.state, at: instant(0)))
        harness.questions.begin(.state, query(), at: instant(0))
        #expect(!harness.questions.isNeeded(.state, at: instant(400)))
        #expect(harness.questions.isNeeded(.localState, at: instant(400)))
        #expect(harness.questions.activeKinds == [.state])
    }

    @Test("a query's result is delivered when all peers have replied, or else at the timeout")
    func outcome() {
        var harness = Desk()
        harness.questions.begin(.state, query(), at: instant(0))
        #expect(harness.questions.deadline == instant(500))
        let atTheEnd = harness.answers(.state, at: 499, 500)
        #expect(atTheEnd == [false, true])
        #expect(harness.questions.deadline == nil)

        harness.questions.begin(.localState, query(), at: instant(0))
        harness.questions.update(.localState, answered(query(), at: 3))
        let atOnce = harness.answers(.localState, at: 3)
        #expect(atOnce == [true])
    }

    @Test(
        "a result that does not depend on the missing replies is delivered at once, and cached for one heartbeat"
    )
    func known() {
        var scheduler = QueryScheduler(
            maximumResultAge: .milliseconds(100), timeout: .milliseconds(500))
        scheduler.begin(.localState, query(.slowPolling), at: instant(0))
        let answers = [(2, false), (3, true), (50, true), (101, true)].map { time, isKnown in
            scheduler.deliverResult(of: .localState, isKnown: isKnown, at: instant(time)) != nil
        }
        #expect(answers == [false, true, true, false])
        #expect(scheduler.activeKinds == [])
        #expect(scheduler.isNeeded(.localState, at: instant(101)))
    }

    @Test(
        "a query's result is cached for one heartbeat interval, after which the peers are queried again"
    )
    func freshness() {
        var harness = Desk()
        harness.questions.begin(.state, query(), at: instant(0))
        harness.questions.update(.state, answered(query(), at: 3))
        let answers = harness.answers(.state, at: 3, 50, 100, 101)
        #expect(answers == [true, true, true, false])
        #expect(!harness.questions.isNeeded(.state, at: instant(100)))
        #expect(harness.questions.isNeeded(.state, at: instant(101)))
    }

    @Test("a one-time query stops once its result is delivered, while a repeating query continues")
    func silence() {
        var harness = Desk()
        harness.questions.begin(.localState, query(), at: instant(0))
        harness.questions.begin(.state, query(.slowPolling), isRepeated: true, at: instant(0))
        #expect(harness.questions.activeKinds == [.localState, .state])
        let answers = harness.answers(.localState, at: 500) + harness.answers(.state, at: 500)
        #expect(answers == [true, true])
        #expect(harness.questions.activeKinds == [.state])
    }

    @Test("a repeating query has no deadline after its first result is delivered")
    func noDeadline() {
        var harness = Desk()
        harness.questions.begin(.state, query(.slowPolling), isRepeated: true, at: instant(0))
        #expect(harness.questions.deadline == instant(500))
        harness.questions.markDelivered(.state)
        #expect(harness.questions.deadline == nil)
        #expect(harness.questions.activeKinds == [.state])
        #expect(!harness.questions.isNeeded(.state, at: instant(9_000)))
    }

    @Test("no new state query is needed while a repeating query runs for the event stream")
    func repetition() {
        var harness = Desk()
        harness.questions.begin(.state, query(.slowPolling), isRepeated: true, at: instant(0))
        harness.questions.update(.state, answered(query(.slowPolling), at: 3))
        let answers = harness.answers(.state, at: 900, 900)
        #expect(answers == [true, true])
        #expect(!harness.questions.isNeeded(.state, at: instant(9_000)))
        harness.questions.end(.state)
        #expect(harness.questions.isNeeded(.state, at: instant(9_000)))
    }

    @Test("all clients of the event stream share one repeating state query")
    func viewers() {
        var harness = Desk()
        harness.questions.begin(.state, query(), at: instant(0))
        harness.questions.beginWatching()
        #expect(
            harness.questions.isNeeded(.state, at: instant(1)), "a one-time query is not enough")
        harness.questions.begin(.state, query(.slowPolling), isRepeated: true, at: instant(1))
        for time in 2..<100 {
            harness.questions.beginWatching()
            #expect(!harness.questions.isNeeded(.state, at: instant(UInt64(time))))
        }
        #expect(
            harness.questions.queriesByKind[.state]?.startedAt == instant(1),
            "a new client does not restart the query")
    }

    @Test(
        "polling stops when the last event stream closes, but not before waiting clients have their result"
    )
    func noViewers() {
        var harness = Desk()
        harness.questions.begin(.state, query(.slowPolling), isRepeated: true, at: instant(0))
        harness.questions.endWatching()
        #expect(harness.questions.activeKinds == [.state])
        harness.questions.markDelivered(.state)
        harness.questions.endWatching()
        #expect(harness.questions.activeKinds == [])
        harness.questions.begin(.state, query(), at: instant(200))
        harness.questions.endWatching()
        #expect(harness.questions.activeKinds == [.state], "a one-time query is not ended")
    }
}
