import Glibc
import Raft
import RaftPOSIX
import RaftPeer
import RaftTesting
import Testing

/// Each test has a process of its own, because it measures or limits the whole process.
@Suite("A peer shares memory and descriptors with its application", .limited)
struct ResourceTests {
    @Test("a peer waits instead of failing while the application has used up all file descriptors")
    func descriptors() async {
        await #expect(processExitsWith: .success) { try await Self.useUpDescriptors() }
    }

    /// Runs on the main actor, and does not sleep.
    ///
    /// Once a second, Dispatch opens a file if a job of the global executor waits, and crashes if
    /// it cannot.
    @MainActor private static func useUpDescriptors() async throws {
        try await Trio.running(count: 1) { @MainActor trio in
            let peer = try await trio.leader().peer
            var limit = rlimit(rlim_cur: 256, rlim_max: 256)
            #expect(unsafe setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0)
            var taken: [CInt] = []
            while case let descriptor = dup(2), descriptor >= 0 { taken.append(descriptor) }
            try await peer.lead { _ in }
            let proposals = (0..<10).map { _ in
                Task.immediate { @MainActor in try await peer.propose(one(bytes: 150_000)) }
            }
            let line = "no file descriptor is free"
            let end = Instant.now + .seconds(100)
            while !trio.hasLogged(line), .now < end {
                Poll.sleep(for: .milliseconds(5))
            }
            for descriptor in taken { close(descriptor) }
            #expect(trio.hasLogged(line))
            for proposal in proposals { _ = try await proposal.value }
            #expect(try await peer.propose([1]) == Array("11".utf8))
        }
    }

    @Test("proposals that are cancelled while they wait do not stay in memory")
    func cancelled() async {
        await #expect(processExitsWith: .success) {
            try await Trio.running(count: 1, stateMachine: Tally(applying: Gate())) { trio in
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
