import Raft
import RaftPeer
import Testing

@Suite("A planned stop", .limited)
struct StopTests {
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
