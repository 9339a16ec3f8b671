import Raft
import RaftWire
import Testing

@testable import RaftControl

@Suite("What raftctl serve answers")
struct WebServiceTests {
    @Test("each path queries only the data that it shows, and requests share queries")
    func needs() throws {
        var desk = try WebDesk()
        #expect(desk.service.neededQueries == [])
        for path in ["/leader", "/health", "/metrics", "/state", "/", "/nothing"] {
            _ = desk.ask(path)
        }
        #expect(desk.service.neededQueries == [.localState, .state, .metrics])
    }

    @Test("the page and a 404 are served without querying any peer")
    func atOnce() throws {
        var desk = try WebDesk()
        let page = desk.ask("/")
        let nothing = desk.ask("/nothing")
        let state = desk.ask("/state")
        let hasWatcher = desk.service.answerImmediateRequests(at: instant(0))
        #expect(!hasWatcher)
        #expect(desk.status(page) == 200)
        #expect(desk.body(page).hasPrefix("<!doctype html>"))
        #expect(desk.text(page).contains("frame-ancestors 'none'"))
        #expect(desk.status(nothing) == 404)
        #expect(desk.text(state) == "")
    }

    @Test("a request for an unknown host name gets 421, and no peer is queried")
    func misdirected() throws {
        var desk = try WebDesk()
        let paths = ["/", "/leader", "/health", "/state", "/metrics", "/events", "/nothing"]
        let numbers = paths.map { desk.ask($0, host: "evil.example:7080") }
        #expect(desk.service.neededQueries == [])
        let hasWatcher = desk.service.answerImmediateRequests(at: instant(0))
        #expect(!hasWatcher)
        #expect(numbers.map(desk.status) == paths.map { _ in 421 })
        #expect(
            desk.body(numbers[0]) == """
                raftctl serve does not know evil.example as its name. If it is, start it with \
                --host NAME; else ask for its address.

                """)
        let known = desk.ask("/", host: "A.:1")
        _ = desk.service.answerImmediateRequests(at: instant(0))
        #expect(desk.status(known) == 200)
    }

    @Test("/state matches raftctl state --json, and /metrics is 503 if no peer answers")
    func stateAndMetrics() throws {
        var desk = try WebDesk()
        let state = desk.ask("/state")
        let none = desk.ask("/metrics")
        let text = desk.ask("/metrics")
        let view = try view([.leads(1), .follows(1, 1), .nothing])
        let isNews = desk.service.answer(view: view, at: instant(0))
        #expect(!isNews, "there is nobody who watches")
        #expect(desk.body(state) == view.json)
        desk.service.answer(metrics: nil, at: instant(0))
        #expect([none, text].map(desk.status) == [503, 503])
        let other = desk.ask("/metrics")
        desk.service.answer(metrics: "raft_term 1\n", at: instant(0))
        #expect(desk.body(other) == "raft_term 1\n")
        #expect(desk.text(other).contains("Content-Type: text/plain; version=0.0.4"))
    }
}
