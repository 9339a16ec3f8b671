import Raft
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftControl

@Suite("How raftctl serve responds to HTTP requests")
struct ClusterRequestHandlerTests {
    @Test(
        "pending HTTP requests that need the same data share one query to the peers"
    )
    func needs() throws {
        var harness = try WebHarness()
        #expect(harness.handler.neededQueries == [])
        for path in ["/leader", "/health", "/metrics", "/state", "/", "/nothing"] {
            _ = harness.request(path)
        }
        #expect(harness.handler.neededQueries == [.localState, .state, .metrics])
    }

    @Test("the web page and a 404 response are served without waiting for any peer")
    func atOnce() throws {
        var harness = try WebHarness()
        let page = harness.request("/")
        let nothing = harness.request("/nothing")
        let state = harness.request("/state")
        let hasWatcher = harness.handler.answerRequestsThatNeedNoQuery(at: instant(0))
        #expect(!hasWatcher)
        #expect(harness.status(page) == 200)
        #expect(harness.body(page).hasPrefix("<!doctype html>"))
        #expect(harness.text(page).contains("frame-ancestors 'none'"))
        #expect(harness.status(nothing) == 404)
        #expect(harness.text(state) == "")
    }

    @Test("a request for an unknown host name gets 421, and no peer is queried")
    func misdirected() throws {
        var harness = try WebHarness()
        let paths = ["/", "/leader", "/health", "/state", "/metrics", "/events", "/nothing"]
        let numbers = paths.map { harness.request($0, host: "evil.example:7080") }
        #expect(harness.handler.neededQueries == [])
        let hasWatcher = harness.handler.answerRequestsThatNeedNoQuery(at: instant(0))
        #expect(!hasWatcher)
        #expect(numbers.map(harness.status) == paths.map { _ in 421 })
        #expect(
            harness.body(numbers[0]) == """
                raftctl serve does not know evil.example as its name. If it is, start it with \
                --host NAME; else ask for its address.

                """)
        let known = harness.request("/", host: "A.:1")
        _ = harness.handler.answerRequestsThatNeedNoQuery(at: instant(0))
        #expect(harness.status(known) == 200)
    }

    @Test(
        "/state returns the same JSON as raftctl state --json, and /metrics returns 503 if no peer replies"
    )
    func stateAndMetrics() throws {
        var harness = try WebHarness()
        let state = harness.request("/state")
        let none = harness.request("/metrics")
        let text = harness.request("/metrics")
        let view = try view([.leads(1), .follows(1, 1), .nothing])
        let mayHaveNewLeader = harness.handler.answerStateRequests(view: view, at: instant(0))
        #expect(!mayHaveNewLeader, "there is nobody who watches")
        #expect(harness.body(state) == view.json)
        harness.handler.answerMetricsRequests(with: nil, at: instant(0))
        #expect([none, text].map(harness.status) == [503, 503])
        let other = harness.request("/metrics")
        harness.handler.answerMetricsRequests(with: "raft_term 1\n", at: instant(0))
        #expect(harness.body(other) == "raft_term 1\n")
        #expect(harness.text(other).contains("Content-Type: text/plain; version=0.0.4"))
    }
}
