import Raft
import RaftPeer
import RaftTesting
import Testing

/// Work that proposes a command, and another one after its cancellation.
private func work(on peer: Peer<Journal>) async throws {
    do {
        try await peer.propose(Array("job".utf8))
        try await Task.sleep(for: .seconds(3_600))
    } catch {
        guard Task.isCancelled else { throw error }
        _ = try await Task { try await peer.propose(Array("stopped".utf8)) }.value
    }
}

/// A state machine that lists its commands.
private struct Journal: StateMachine {
    var commands: [String] = []

    init() {}

    init?(snapshot: [UInt8]) {
        commands = snapshot.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
    }

    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        commands.append(String(decoding: command, as: UTF8.self))
        return []
    }

    func snapshot() -> [UInt8] { commands.flatMap { $0.utf8 + [0] } }
}

@Suite("The leader's work can propose a last command", .limited)
struct LastCommandTests {
    @Test("each run does jobs, and proposes a last command after its cancellation")
    func severalRuns() async throws {
        let trio = try Trio(count: 1, timing: Trio.slowTiming)
        let peer = try trio.make(Journal(), NodeID(1))
        try await peer.whileRunning {
            for _ in 1...2 {
                let run = Task { try await peer.lead { _ in try await work(on: peer) } }
                try await waitUntil("a job") {
                    await peer.readLocally { $0.commands.last == "job" }
                }
                run.cancel()
                try await run.value
                #expect(try await peer.read { $0.commands.last } == "stopped")
            }
        }
    }

    @Test("a peer that stops waits for the last command")
    func stop() async throws {
        let trio = try Trio(count: 1, timing: Trio.slowTiming)
        let peer = try trio.make(Journal(), NodeID(1))
        let run = Task { try await peer.run(leading: { _ in try await work(on: peer) }) }
        try await waitUntil("a job") { await peer.readLocally { $0.commands.last == "job" } }
        run.cancel()
        try await run.value
        #expect(await peer.readLocally { $0.commands.last } == "stopped")
    }
}
