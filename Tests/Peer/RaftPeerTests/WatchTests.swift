import Raft
import RaftPOSIX
import RaftPeer
import RaftTesting
import Testing

@Suite("A watch follows a part of the state", .limited)
struct WatchTests {
    /// Runs a test with the leader of a cluster of one peer.
    private func withLeader(_ test: (Peer<Tally>) async throws -> Void) async throws {
        try await Trio.running(count: 1, timing: Trio.slowTiming) { trio in
            try await test(trio.leader().peer)
        }
    }

    @Test("a watch yields the present value, even nil, and then only values that differ")
    func changes() async throws {
        try await withLeader { peer in
            let checks = Gate(admitting: .max)
            let sums = peer.watch { tally -> Int? in
                checks.pass()
                return tally.sum == 0 ? nil : tally.sum
            }
            async let seen = sums.prefix(2).reduce(into: []) { $0.append($1) }
            try await checks.waitForArrivals(2)
            try await peer.propose([0])
            try await checks.waitForArrivals(3)
            try await peer.propose([5])
            #expect(await seen == [nil, 5])
        }
    }

    @Test("a slow reader gets the newest value, and its closure does not run meanwhile")
    func slowReader() async throws {
        try await withLeader { peer in
            let checks = Gate(admitting: .max)
            var sums = peer.watch { tally in
                checks.pass()
                return tally.sum
            }.makeAsyncIterator()
            #expect(await sums.next() == 0)
            for _ in 1...3 { try await peer.propose([1]) }
            #expect(await sums.next() == 3)
            #expect(checks.arrivals == 2)
        }
    }

    @Test("reads do not wake a watch, and a cancelled watch ends and releases its closure")
    func cancellation() async throws {
        try await withLeader { peer in
            weak var captured: Gate?
            let reader: Task<Void, Never>
            do {
                let checks = Gate(admitting: .max)
                captured = checks
                reader = Task {
                    for await _ in peer.watch({ _ in checks.pass() == () }) {}
                }
                try await checks.waitForArrivals(2)
                for _ in 1...3 { try await peer.read { _ in } }
                #expect(checks.arrivals == 2)
            }
            reader.cancel()
            await reader.value
            try await waitUntil("the release of the closure") { captured == nil }
        }
    }

    @Test("a watch ends when its peer stops, and a later one yields only the last value")
    func stop() async throws {
        try await Trio.running(count: 1, timing: Trio.slowTiming) { trio in
            let (id, peer) = try await trio.leader()
            try await peer.propose([2])
            async let earlier = peer.watch(\.sum).reduce(into: []) { $0.append($1) }
            try await trio.stop(id)
            #expect(await earlier == [2])
            #expect(await peer.watch(\.sum).reduce(into: []) { $0.append($1) } == [2])
        }
    }

    @Test("a watch that began before the start sees the leader's snapshot, and later commands")
    func snapshot() async throws {
        try await Trio.running(timing: Trio.slowTiming) { trio in
            let leader = try await trio.leader().id
            let id = try #require(trio.cluster.ids.first { $0 != leader })
            try await trio.fillLog(without: id)
            try await waitUntil("a snapshot") { try trio.hasSnapshot(leader) }
            let follower = try trio.make(Tally(), id)
            let sums = follower.watch { $0.isRestored ? $0.sum : nil }
            #expect(await sums.first { _ in true } == .some(nil))
            try await follower.whileRunning {
                #expect(await sums.contains(0))
                try await trio.proposeUntilConfirmed([1])
                #expect(await sums.contains { $0 != 0 })
            }
        }
    }
}
