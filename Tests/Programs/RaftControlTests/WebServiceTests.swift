import Raft
import RaftWire
import Testing

@testable import RaftControl

@Suite("How raftctl serve responds to HTTP requests")
struct WebServiceTests {
    @Test(
        "pending HTTP requests trigger only the peer queries that they need, and share those queries"
    )
    func needs() throws {
        var harness = try WebDesk()
        #expect(harness.service.neededQueries == [])
        for path in ["/leader", "/health", "/metrics", "/state", "/", "/nothing"] {
            _ = harness.ask(path)
        }
        #expect(harness.service.neededQueries == [.localState, .state, .metrics])
    }

    @Test("the web page and a 404 response are served without waiting for any peer")
    func atOnce() throws {
        var harness = try WebDesk()
        let page = harness.ask("/")
        let nothing = harness.ask("/nothing")
        let state = harness.ask("/state")
        let hasWatcher = harness.service.answerImmediateRequests(at: instant(0))
        #expect(!hasWatcher)
        #expect(harness.status(page) == 200)
        #expect(harness.body(page).hasPrefix("<!doctype html>"))
        #expect(harness.text(page).contains("frame-ancestors 'none'"))
        #expect(harness.status(nothing) == 404)
        #expect(harness.text(state) == "")
    }

    @Test("a request for an unknown host name gets 421, and no peer is queried")
    func misdirected() throws {
        var harness = try WebDesk()
        let paths = ["/", "/leader", "/health", "/state", "/metrics", "/events", "/nothing"]
        let numbers = paths.map { harness.ask($0, host: "evil.example:7080") }
        #expect(harness.service.neededQueries == [])
        let hasWatcher = harness.service.answerImmediateRequests(at: instant(0))
        #expect(!hasWatcher)
        #expect(numbers.map(harness.status) == paths.map { _ in 421 })
        #expect(
            harness.body(numbers[0]) == """
                raftctl serve does not know evil.example as its name. If it is, start it with \
                --host NAME; else ask for its address.

                """)
        let known = harness.ask("/", host: "A.:1")
        _ = harness.service.answerImmediateRequests(at: instant(0))
        #expect(harness.status(known) == 200)
    }

    @Test(
        "/state returns the same JSON as raftctl state --json, and /metrics returns 503 if no peer replies"
    )
    func stateAndMetrics() throws {
        var harness = try WebDesk()
        let state = harness.ask("/state")
        let none = harness.ask("/metrics")
        let text = harness.ask("/metrics")
        let view = try view([.leads(1), .follows(1, 1), .nothing])
        let mayHaveNewLeader = harness.service.answer(view: view, at: instant(0))
        #expect(!mayHaveNewLeader, "there is nobody who watches")
        #expect(harness.body(state) == view.json)
        harness.service.answer(metrics: nil, at: instant(0))
        #expect([none, text].map(harness.status) == [503, 503])
        let other = harness.ask("/metrics")
        harness.service.answer(metrics: "raft_term 1\n", at: instant(0))
        #expect(harness.body(other) == "raft_term 1\n")
        #expect(harness.text(other).contains("Content-Type: text/plain; version=0.0.4"))
    }
}
