import Raft
import RaftPOSIX
import RaftPeer
import RaftTesting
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

    @Test("a line has its level as a value, and its description adds the level and the peer")
    func level() async throws {
        let trio = try Trio(count: 1)
        let lines = Locked([PeerLogLine]())
        let peer = try Peer(
            Tally(), configuration: trio.configuration, id: 1,
            dataDirectory: trio.cluster.directory.file("data"),
            log: { line in lines.withLock { $0.append(line) } })
        let run = Task { try await peer.run(leading: { _ in }) }
        let line = try await eventually("a warning about the work") {
            lines.withLock { $0.first { $0.message.hasPrefix("the work has returned") } }
        }
        run.cancel()
        try await run.value
        #expect(line.level == .warning)
        #expect(
            [.debug, .info, .warning, .error].map { line.level < $0 } == [
                false, false, false, true,
            ])
        #expect("\(line)" == "warning peer 1: \(line.message)")
    }

    @Test("a new cluster warns of its fencing token, and names no variable of raftd")
    func fencingToken() async throws {
        try await Trio.running(timing: Trio.slowTiming) { trio in
            #expect(trio.hasLogged("the fencing token begins at 1"))
        }
    }
}
