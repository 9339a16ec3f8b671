import Raft
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftControl

@Suite("When raftctl serve queries the peers")
struct QuerySchedulerTests {
    private func query(
        _ policy: RetryPolicy = .once, at time: UInt64 = 0
    ) -> PeerQuery {
        PeerQuery(of: 1, .state, policy, sequence: 1, at: instant(time))
    }

    private func answered(_ query: PeerQuery, at time: UInt64) -> PeerQuery {
        var query = query
        _ = query.takeDueRequests(at: instant(time))
        let reply = Reply.state(report(NodeID(1), .leader, 1, leader: NodeID(1)))
        query.handle(.reply(reply, from: 0, sequence: 1), at: instant(time))
        return query
    }

    /// Wraps a `QueryScheduler`, so that a test can check at which times it delivers a result.
    private struct Harness {
        var scheduler = QueryScheduler(
            maximumResultAge: .milliseconds(100), timeout: .milliseconds(500))

        mutating func deliversResult(_ kind: QueryScheduler.QueryKind, at times: UInt64...)
            -> [Bool]
        {
            times.map { scheduler.deliverResultIfReady(of: kind, at: instant($0)) != nil }
        }
    }

    @Test(
        "raftctl serve queries the peers only on demand, and all HTTP clients share a query in progress"
    )
    func once() {
        var harness = Harness()
        #expect(harness.scheduler.activeKinds == [])
        #expect(harness.scheduler.needsNewQuery(.state, at: instant(0)))
        harness.scheduler.beginQuery(.state, query(), at: instant(0))
        #expect(!harness.scheduler.needsNewQuery(.state, at: instant(400)))
        #expect(harness.scheduler.needsNewQuery(.localState, at: instant(400)))
        #expect(harness.scheduler.activeKinds == [.state])
    }

    @Test("a query's result is delivered when all peers have replied, or else at the timeout")
    func outcome() {
        var harness = Harness()
        harness.scheduler.beginQuery(.state, query(), at: instant(0))
        #expect(harness.scheduler.deadline == instant(500))
        let atTheEnd = harness.deliversResult(.state, at: 499, 500)
        #expect(atTheEnd == [false, true])
        #expect(harness.scheduler.deadline == nil)

        harness.scheduler.beginQuery(.localState, query(), at: instant(0))
        harness.scheduler.updateQuery(.localState, answered(query(), at: 3))
        let atOnce = harness.deliversResult(.localState, at: 3)
        #expect(atOnce == [true])
    }

    @Test(
        "a query's result is delivered early if the outstanding replies cannot change it"
    )
    func known() {
        var scheduler = QueryScheduler(
            maximumResultAge: .milliseconds(100), timeout: .milliseconds(500))
        scheduler.beginQuery(.localState, query(.slowPolling), at: instant(0))
        let answers = [(2, false), (3, true), (50, true), (101, true)].map { time, isKnown in
            scheduler.deliverResultIfReady(of: .localState, isKnown: isKnown, at: instant(time))
                != nil
        }
        #expect(answers == [false, true, true, false])
        #expect(scheduler.activeKinds == [])
        #expect(scheduler.needsNewQuery(.localState, at: instant(101)))
    }

    @Test(
        "a query's result is cached for one heartbeat interval, after which the peers are queried again"
    )
    func freshness() {
        var harness = Harness()
        harness.scheduler.beginQuery(.state, query(), at: instant(0))
        harness.scheduler.updateQuery(.state, answered(query(), at: 3))
        let answers = harness.deliversResult(.state, at: 3, 50, 100, 101)
        #expect(answers == [true, true, true, false])
        #expect(!harness.scheduler.needsNewQuery(.state, at: instant(100)))
        #expect(harness.scheduler.needsNewQuery(.state, at: instant(101)))
    }

    @Test("a one-time query stops once its result is delivered, while a repeating query continues")
    func silence() {
        var harness = Harness()
        harness.scheduler.beginQuery(.localState, query(), at: instant(0))
        harness.scheduler.beginQuery(.state, query(.slowPolling), isRepeated: true, at: instant(0))
        #expect(harness.scheduler.activeKinds == [.localState, .state])
        let answers =
            harness.deliversResult(.localState, at: 500) + harness.deliversResult(.state, at: 500)
        #expect(answers == [true, true])
        #expect(harness.scheduler.activeKinds == [.state])
    }

    @Test("the timeout of a repeating query applies only to its first result")
    func noDeadline() {
        var harness = Harness()
        harness.scheduler.beginQuery(.state, query(.slowPolling), isRepeated: true, at: instant(0))
        #expect(harness.scheduler.deadline == instant(500))
        harness.scheduler.markResultDelivered(.state)
        #expect(harness.scheduler.deadline == nil)
        #expect(harness.scheduler.activeKinds == [.state])
        #expect(!harness.scheduler.needsNewQuery(.state, at: instant(9_000)))
    }

    @Test("a repeating state query also answers one-time requests, so no second query is started")
    func repetition() {
        var harness = Harness()
        harness.scheduler.beginQuery(.state, query(.slowPolling), isRepeated: true, at: instant(0))
        harness.scheduler.updateQuery(.state, answered(query(.slowPolling), at: 3))
        let answers = harness.deliversResult(.state, at: 900, 900)
        #expect(answers == [true, true])
        #expect(!harness.scheduler.needsNewQuery(.state, at: instant(9_000)))
        harness.scheduler.discardQuery(.state)
        #expect(harness.scheduler.needsNewQuery(.state, at: instant(9_000)))
    }

    @Test("all clients of the event stream share one repeating state query")
    func viewers() {
        var harness = Harness()
        harness.scheduler.beginQuery(.state, query(), at: instant(0))
        harness.scheduler.prepareForEventStream()
        #expect(
            harness.scheduler.needsNewQuery(.state, at: instant(1)),
            "a one-time query is not enough")
        harness.scheduler.beginQuery(.state, query(.slowPolling), isRepeated: true, at: instant(1))
        for time in 2..<100 {
            harness.scheduler.prepareForEventStream()
            #expect(!harness.scheduler.needsNewQuery(.state, at: instant(UInt64(time))))
        }
        #expect(
            harness.scheduler.queriesByKind[.state]?.startedAt == instant(1),
            "a new client does not restart the query")
    }

    @Test(
        "polling stops once the last event stream has closed and the pending result is delivered"
    )
    func noViewers() {
        var harness = Harness()
        harness.scheduler.beginQuery(.state, query(.slowPolling), isRepeated: true, at: instant(0))
        harness.scheduler.endRepeatingStateQuery()
        #expect(harness.scheduler.activeKinds == [.state])
        harness.scheduler.markResultDelivered(.state)
        harness.scheduler.endRepeatingStateQuery()
        #expect(harness.scheduler.activeKinds == [])
        harness.scheduler.beginQuery(.state, query(), at: instant(200))
        harness.scheduler.endRepeatingStateQuery()
        #expect(harness.scheduler.activeKinds == [.state], "a one-time query is not ended")
    }
}
