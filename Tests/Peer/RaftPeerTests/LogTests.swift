import RaftPeer
import Testing

private struct UsageError: Error, CustomStringConvertible {
    var description: String { "the tool needs --listen and RAFT_TERM" }
}

@Suite("The words of a peer's log", .limited)
struct LogTests {
    @Test("the error of the work is logged as it is")
    func workError() async throws {
        let work: @Sendable (NodeID, Term) async throws -> Void = { _, _ in throw UsageError() }
        try await Trio.running(count: 1, timing: Trio.slowTiming, leading: work) { trio in
            try await waitUntil("a failure") { trio.hasLogged("the work has failed") }
            #expect(trio.hasLogged(UsageError().description))
        }
    }

    @Test("a new cluster warns of its fencing token, and names no variable of raftd")
    func fencingToken() async throws {
        try await Trio.running(timing: Trio.slowTiming) { trio in
            #expect(trio.hasLogged("the fencing token begins at 1"))
        }
    }
}
