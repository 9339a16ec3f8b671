import Testing

@testable import Raft
@testable import RaftServer
@testable import RaftSimulation

// Tests of the first start after `raftctl init`, which skips the waits that follow a restart.
extension StoryTests {
    /// Creates a cluster of one without running its service, as `init` does, and returns its disk.
    private func createCluster(seed: UInt64 = 1) throws -> SimulatedDisk {
        world.end()
        world = ClusterFixture(seed: seed, hasKeys: true)
        world.start([1], with: one)
        try #require(world.run { world[1].record != nil })
        world.crash(world[1])
        world.run(for: .seconds(1))
        world.reload(world[1], with: three)
        return world[1].directory
    }

    /// Starts peer 1, and returns whether it runs the service sooner than a restarted peer may.
    private func startsAtOnce(withMarker clusterID: UInt64? = nil) -> Bool {
        if let clusterID { world.cluster.peers[0].firstStartMarker = clusterID }
        world.start(world[1])
        return world.run(upTo: world[1].file.timing.leaseDuration) { world[1].isWorking }
    }

    @Test("only the first start of a new cluster runs the service at once")
    func firstStart() throws {
        let disk = try createCluster()
        #expect(startsAtOnce(withMarker: disk.record?.clusterID))
        world.crash(world[1])
        #expect(!startsAtOnce())
    }

    @Test("the marker of a first start means nothing to another cluster, or to one that has grown")
    func strayMarker() throws {
        let clusterID = try #require(createCluster().record?.clusterID)
        #expect(!startsAtOnce(withMarker: clusterID ^ 1))
        change(to: three)
        try settle(on: three)
        var settings = try #require(world[1].server?.settings)
        settings.newClusterID = clusterID
        settings.record = world[1].record
        #expect(!settings.isFirstStart)
    }

    @Test("the disk that init has created can come back at any time without a second leader", .long)
    func restoredAfterFirstStart() throws {
        for seed in UInt64(1)...20 {
            let disk = try createCluster(seed: seed)
            world.start([2, 3], with: three)
            #expect(startsAtOnce(withMarker: disk.record?.clusterID))
            try settle(on: three)
            expectWrites()
            world.crash(world[1])
            world.run(for: .milliseconds(50 * Int(seed)))
            world[1].directory = disk
            world.start(world[1])
            world.run(for: .seconds(2))
            try settle(on: three)
            #expect(world.violations == [], "seed \(seed)")
        }
    }

    @Test("a marker that came back with the disk would run the service twice")
    func restoredMarker() throws {
        let disk = try createCluster()
        change(to: three)
        try settle(on: three)
        world.crash(world[1])
        try #require(world.run { world.working.count == 1 })
        world[1].directory = disk
        world[1].deafUntil = world.now + world[1].file.timing.leaseDuration
        #expect(startsAtOnce(withMarker: disk.record?.clusterID))
        #expect(world.working.count == 2 && world.violations != [])
        world.end()
        world = ClusterFixture(seed: 1)
    }
}
