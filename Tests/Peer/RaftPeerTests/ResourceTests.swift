import Glibc
import Raft
import RaftPOSIX
import RaftPeer
import RaftTesting
import Testing

/// Each test has a process of its own, because it measures or limits the whole process.
@Suite("A peer shares memory and descriptors with its application", .limited)
struct ResourceTests {
    @Test("a peer waits while the application has used up the file descriptors")
    func descriptors() async {
        await #expect(processExitsWith: .success) {
            try await Trio.running(count: 1) { trio in
                let peer = try await trio.leader().peer
                // The first sleep of a process takes a descriptor.
                try await Task.sleep(for: .milliseconds(1))
                var limit = rlimit(rlim_cur: 256, rlim_max: 256)
                #expect(unsafe setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0)
                var taken: [CInt] = []
                while case let descriptor = dup(2), descriptor >= 0 { taken.append(descriptor) }
                try await peer.lead { _ in }
                let proposals = Task { try await peer.propose(10, of: one(bytes: 150_000)) }
                try await waitUntil("the log line") { trio.hasLogged("no file descriptor is free") }
                for descriptor in taken { close(descriptor) }
                #expect(try await proposals.value.count == 10)
                #expect(try await peer.propose([1]) == Array("11".utf8))
            }
        }
    }

    @Test("proposals that are cancelled while they wait do not stay in memory")
    func cancelled() async {
        await #expect(processExitsWith: .success) {
            try await Trio.running(count: 1, machine: Tally(applying: Gate())) { trio in
                let peer = try await trio.leader().peer
                func giveUp(_ count: Int) async throws -> Int {
                    for _ in 0..<count {
                        let proposal = Task { try await peer.propose(one(bytes: 150_000)) }
                        try await Task.sleep(for: .milliseconds(1))
                        proposal.cancel()
                        _ = await proposal.result
                    }
                    return Int(try ProcessStatistics(of: .current).residentBytes)
                }
                let before = try await giveUp(100)
                #expect(try await giveUp(600) - before < 45_000_000, "half of what was proposed")
            }
        }
    }
}
