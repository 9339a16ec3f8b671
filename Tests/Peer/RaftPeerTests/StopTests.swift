import Raft
import RaftPOSIX
import RaftPeer
import RaftWire
import Testing

@Suite("A planned stop", .limited)
struct StopTests {
    @Test(
        "each stop of a leader has its record in the history, whether its work runs or has returned",
        arguments: [Duration.seconds(1_000), .zero])
    func history(workDuration: Duration) async throws {
        let lastRun = Locked<(id: NodeID, term: Term)?>(nil)
        let work: @Sendable (NodeID, Term) async throws -> Void = { id, term in
            lastRun.withLock { $0 = (id, term) }
            try await Task.sleep(for: workDuration)
        }
        try await Trio.running(timing: Trio.slowTiming, leading: work) { trio in
            for _ in 0..<6 {
                for peer in trio.peers.values {
                    try await waitUntil("a successor") { await peer.status.isCaughtUp }
                }
                let stopped = try await eventually("the work") { lastRun.withLock { $0 } }
                try await trio.stop(stopped.id)
                let next = try await eventually("the next work") {
                    lastRun.withLock { $0?.id == stopped.id ? nil : $0 }
                }
                let record = try await trio.outages(of: next.id).first { $0.term == next.term }
                #expect(record?.outage.reason == .init(.stopped, on: stopped.id))
                try trio.start(stopped.id)
            }
        }
    }

    @Test(
        "when a leader stops, proposals that never reached the log throw `.stopped`, not `.outcomeUnknown`"
    )
    func refusals() async throws {
        try await Trio.running(timing: Trio.slowTiming) { trio in
            for _ in 0..<5 {
                let (id, peer) = try await trio.leader()
                // No peer ever appends this command, so its outcome is always known.
                let command = one(bytes: 200_000)
                let callers = (0..<40).map { _ in
                    Task { () -> PeerError? in
                        while true {
                            do {
                                try await peer.propose(command)
                            } catch PeerError.commandTooLong {
                            } catch { return error as? PeerError }
                        }
                    }
                }
                try await trio.stop(id)
                var errors: [PeerError?] = []
                for caller in callers { errors.append(await caller.value) }
                #expect(Set(errors) == [.stopped])
                let restarted = try trio.start(id)
                try await waitUntil("its return") { await restarted.status.isCaughtUp }
            }
        }
    }
}
