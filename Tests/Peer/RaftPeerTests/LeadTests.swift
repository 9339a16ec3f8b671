import RaftPOSIX
import RaftPeer
import RaftTesting
import Testing

@Suite("Work runs only under the lease", .serialized, .limited)
struct LeadTests {
    private struct Failure: Error, Equatable {}

    @Test("lead waits for run, and returns or throws what the work does")
    func result() async throws {
        let trio = try Trio(count: 1)
        let peer = try trio.make(Tally(), NodeID(1))
        let early = Task { try await peer.lead { $0 } }
        let run = Task { try await peer.run() }
        #expect(try await early.value == Term(1))
        await #expect(throws: Failure()) { try await peer.lead { _ in throw Failure() } }
        run.cancel()
        try await run.value
    }

    @Test("calls of lead run one after the other")
    func oneAtATime() async throws {
        try await Trio.running(count: 1) { trio in
            let peer = try await trio.leader().peer
            let events = Locked("")
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 1...3 {
                    group.addTask {
                        try await peer.lead { _ in
                            events.withLock { $0 += "(" }
                            try? await Task.sleep(for: .milliseconds(20))
                            events.withLock { $0 += ")" }
                        }
                    }
                }
                try await group.waitForAll()
            }
            #expect(events.withLock { $0 } == "()()()")
        }
    }

    @Test("a hand-over cancels the work and waits for it; the successor gets a higher term")
    func handOver() async throws {
        try await Trio.running(timing: Trio.patient) { trio in
            let events = Locked([String]())
            let calls = trio.peers.mapValues { peer in
                Task {
                    try await peer.lead { term in
                        events.withLock { $0.append("starts") }
                        try? await Task.sleep(for: .seconds(600))
                        // Slow work, which ignores its cancellation for a while.
                        try? await Task { try await Task.sleep(for: .milliseconds(200)) }.value
                        events.withLock { $0.append("ends") }
                        return term
                    }
                }
            }
            try await waitUntil("the work") { events.withLock { $0.count } == 1 }
            let old = try await trio.leader().id
            try await trio.stop(old)
            try await waitUntil("the next work") { events.withLock { $0.count } == 3 }
            #expect(events.withLock { $0 } == ["starts", "ends", "starts"])
            let new = try await trio.leader().id
            for call in calls.values { call.cancel() }
            #expect(try await #require(calls[old]).value < #require(calls[new]).value)
            let waiting = try #require(calls.first { $0.key != old && $0.key != new }?.value)
            await #expect(throws: CancellationError.self) { try await waiting.value }
        }
    }

    @Test("the work is cancelled even while the log blocks the peer's thread")
    func slowLog() async throws {
        let trio = try Trio(count: 1)
        let gate = Gate(admitting: .max)
        let peer = try Peer(
            Tally(), configuration: trio.configuration, id: NodeID(1),
            dataDirectory: trio.cluster.directory.file("data")
        ) { _ in gate.pass() }
        try await peer.whileRunning {
            defer { gate.open() }
            await #expect(throws: CancellationError.self) {
                try await peer.lead { _ in
                    gate.shut()
                    try peer.reload()
                    try await Task.sleep(for: .seconds(120))
                }
            }
        }
    }

    @Test("after a restart, the work sees every confirmed command")
    func restart() async throws {
        try await Trio.running(count: 1) { trio in
            let id = NodeID(1)
            try await trio.leader().peer.propose(100, of: one(bytes: 9_000))
            try await trio.stop(id)
            let gate = Gate(admitting: .max)
            let peer = try trio.start(id, Tally(applying: gate, pause: .milliseconds(4)))
            #expect(try await peer.lead { _ in gate.arrivals } == 100)
        }
    }

    @Test("without a majority, the work is cancelled and a proposal's outcome is unknown")
    func lostMajority() async throws {
        try await Trio.running(count: 2, timing: Trio.patient) { trio in
            let (id, peer) = try await trio.leader()
            let hasStarted = Locked(false)
            let work = Task {
                try await peer.lead { _ in
                    hasStarted.withLock { $0 = true }
                    try await Task.sleep(for: .seconds(120))
                }
            }
            try await waitUntil("the work") { hasStarted.withLock { $0 } }
            try await trio.stop(try #require(trio.cluster.ids.first { $0 != id }))
            await #expect(throws: PeerError.outcomeUnknown) { try await peer.propose([1]) }
            await #expect(throws: CancellationError.self) { try await work.value }
        }
    }
}
