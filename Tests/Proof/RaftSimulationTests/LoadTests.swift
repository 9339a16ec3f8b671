import Raft
import Testing

@testable import RaftSimulation

@Suite("A leader keeps its lease under load")
struct LoadTests {
    /// A processor that is about twenty times slower than a server's.
    private static let slowProcessor = StepCost(perStep: 500, perItem: 40, perKibibyte: 400)

    /// Returns the settings for a cluster without faults, in which the seed determines how slow the
    /// links, disks and processors are.
    private func settings(seed: UInt64) -> Settings {
        var generator = SeededGenerator(seed: seed)
        var settings = Settings(peers: generator.pick([2, 3, 3, 5, 7]), seed: seed)
        settings.uplink = Uplink(
            kilobitsPerSecond: generator.pick([1_000, 2_000, 4_000]),
            longestQueue: generator.pick([40_000, 2_000_000, 2_000_000]))
        let latency: Int64 = generator.pick([100, 5_000, 30_000])
        settings.latency = latency...latency + generator.pick([0, 2_000])
        settings.flushDuration = generator.pick([0, 2_000, 30_000])
        settings.datagramCost = generator.pick([0, 50])
        settings.hasKeys = generator.oneIn(3)
        settings.longestCommand = generator.pick([400, 65_536])
        settings.stepCost = generator.oneIn(2) ? Self.slowProcessor : nil
        return settings
    }

    /// Runs for a second, and returns whether the leader's lease always left enough time to stop a
    /// service.
    private func keepsLease(_ cluster: inout SimulatedCluster, of leader: Int) -> Bool {
        !cluster.run(within: 1_000_000) { cluster in
            cluster.peers[leader].lease(at: cluster.now) ?? .zero < .milliseconds(60)
        }
    }

    @Test(
        "the leader keeps its lease when clients propose more than its network link can carry",
        .long,
        arguments: 0..<8 as Range<UInt64>)
    func overload(seed: UInt64) throws {
        let settings = settings(seed: seed)
        var cluster = SimulatedCluster(settings)
        cluster.run(for: .seconds(3))
        let leader = try #require(cluster.agreedLeader).peer
        let isKeptIdle = keepsLease(&cluster, of: leader)
        try #require(isKeptIdle, "the idle cluster keeps its lease")
        for second in 0..<3 {
            let before = cluster.peers[leader].node.commitIndex
            cluster.proposeCommands(settings.longestCommand > 400 ? 8 : 400, at: leader)
            let isKept = keepsLease(&cluster, of: leader)
            #expect(isKept, "in second \(second)")
            let node = cluster.peers[leader].node
            #expect(node.commitIndex > before)
        }
        #expect(cluster.violations == [])
    }

    @Test(
        "the leader keeps its lease when clients propose more than its slow processor can handle",
        .long, arguments: [3, 5])
    func slowProcessors(peers: Int) throws {
        var settings = Settings(peers: peers, seed: 1)
        settings.stepCost = Self.slowProcessor
        settings.longestCommand = 65_536
        var cluster = SimulatedCluster(settings)
        cluster.run(for: .seconds(2))
        let leader = try #require(cluster.agreedLeader).peer
        cluster.proposeCommands(100, at: leader)
        let isKept = keepsLease(&cluster, of: leader)
        #expect(isKept)
        #expect(cluster.peers[leader].node.commitIndex > LogIndex(1_000))
        #expect(cluster.violations == [])
    }

    @Test(
        "applying a long log in small batches lets the leader keep its lease after a restart",
        .long, arguments: [1 << 13, .max])
    func longLog(bytesPerIteration: Int) throws {
        var settings = Settings(peers: 3, seed: 1)
        settings.leastLogBytes = .max
        settings.longestCommand = 8_192
        settings.appliedBytesPerIteration = bytesPerIteration
        // The simulated sizes are an eighth of the real ones, so the processor is eight times
        // slower.
        settings.stepCost = StepCost(perStep: 100, perItem: 10, perKibibyte: 500)
        var cluster = SimulatedCluster(settings)
        cluster.run(for: .seconds(2))
        let first = try #require(cluster.agreedLeader).peer
        while cluster.peers[first].node.log.bytes < 1_000_000, cluster.peers[first].node.isLeader {
            cluster.proposeCommands(32, at: first)
            cluster.run(for: .milliseconds(50))
        }
        for index in 0..<3 { cluster.crashPeer(index, .process) }
        for index in 0..<3 { cluster.startDaemon(index) }
        let isServing = cluster.run(within: 3_000_000) { cluster in
            cluster.peers.contains {
                $0.lease(at: cluster.now) != nil && $0.node.commitIndex > .zero
            }
        }
        try #require(isServing)
        let leader = try #require(cluster.peers.firstIndex { $0.node.isLeader })
        let isKept = keepsLease(&cluster, of: leader)
        #expect(isKept == (bytesPerIteration < .max))
    }
}
