import RaftPOSIX
import RaftPeer
import RaftTesting
import Testing

@Suite("The leader's work runs only while the peer holds the lease", .serialized, .limited)
struct LeadTests {
    private struct Failure: Error, Equatable {}

    @Test(
        "lead waits until the peer runs, and then returns the closure's result or rethrows its error"
    )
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

    @Test("concurrent calls to lead run their closures one at a time")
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

    @Test("the log warns of a call of lead that waits behind endless work")
    func waitingCall() async throws {
        try await Trio.running(count: 1, timing: Trio.slowTiming) { trio in
            let peer = try await trio.leader().peer
            let calls = (1...2).map { _ in
                Task { try await peer.lead { _ in try await Task.sleep(for: .seconds(600)) } }
            }
            try await waitUntil("the warning") { trio.hasLogged("a call of lead has waited 10 s") }
            for call in calls { call.cancel() }
        }
    }

    @Test(
        "a stopping leader waits for its cancelled work to end before the next leader starts the work"
    )
    func handOver() async throws {
        try await Trio.running(timing: Trio.slowTiming) { trio in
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

    @Test("the leader's work is cancelled even while the log callback blocks the peer's thread")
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

    @Test(
        "after a restart, the leader's work starts only when every committed command has been applied"
    )
    func restart() async throws {
        try await Trio.running(count: 1) { trio in
            let id = NodeID(1)
            try await trio.leader().peer.propose(100, of: one(bytes: 9_000))
            try await trio.stop(id)
            let gate = Gate(admitting: .max)
            let peer = try trio.start(id, Tally(applying: gate, applyDelay: .milliseconds(4)))
            #expect(try await peer.lead { _ in gate.arrivals } == 100)
        }
    }

    @Test(
        "when the leader loses its majority, its work is cancelled and a proposal throws outcomeUnknown"
    )
    func lostMajority() async throws {
        try await Trio.running(count: 2, timing: Trio.slowTiming) { trio in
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
