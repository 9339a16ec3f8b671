import Raft
import RaftServer
import RaftWire
import Testing

@testable import RaftSimulation

// Tests of when peers with empty disks bootstrap a cluster, and of its first membership record.
extension StoryTests {
    @Test(
        "new peers do not bootstrap a cluster while a member with the old cluster file answers them",
        arguments: [false, true])
    func newcomersFirst(hasKeys: Bool) throws {
        try begin(one, hasKeys: hasKeys)
        world.start([2, 3], with: three)
        world.run(for: .seconds(5))
        #expect(world[2].directory.state.isEmpty)
        #expect(world[2].logged("foundingHeld"))
        change(to: three)
        try settle(on: three)
        #expect(world.starts == 1)
    }

    @Test(
        "new peers do not bootstrap a cluster while a member without a disk id answers them"
    )
    func newcomersBeforeUpgrade() throws {
        world.install(one, on: 1).lacksDiskID = true
        world.start([1], with: one)
        expectWrites()
        world.start([2, 3], with: three)
        world.run(for: .seconds(3))
        #expect(world[2].directory.state.isEmpty)
        world.crash(world[1])
        world[1].lacksDiskID = false
        change(to: three)
        try settle(on: three)
        expectWrites()
    }

    @Test(
        "peers that bootstrapped a second cluster but stored nothing join the older cluster when it returns"
    )
    func emptyClusterJoinsOlderOne() throws {
        try begin(one)
        world.crash(world[1])
        world.isWriting = false
        world.start([2, 3], with: three)
        #expect(world.run { world.leader?.isWorking == true })
        change(to: three)
        try settle(on: three)
        expectWrites()
    }

    @Test(
        "a second cluster that has stored data stops and keeps its log when the older cluster returns",
        arguments: [(false, false), (true, false), (false, true)])
    func newerClusterYields(lackedDiskID: Bool, hasOldFile: Bool) throws {
        world.install(one, on: 1).lacksDiskID = lackedDiskID
        world.start([1], with: one)
        expectWrites()
        world.run(for: .milliseconds(500))
        world.crash(world[1])
        world[1].lacksDiskID = false
        world.start([2, 3], with: three)
        #expect(world.run { world[2].directory.log.last.index > LogIndex(3) })
        world.start([1], with: hasOldFile ? one : three)
        world.run(for: .seconds(3))
        let log = world[2].directory.log
        world.run(for: .seconds(5))
        #expect(world.running.filter(\.isLeader).map(\.id) == [1])
        #expect(world[2].directory.log == log)
        #expect(state(2)?.peersWithOtherClusterID == [NodeID(1)])
        for id in [2, 3] { world.wipe(world[id]) }
        change(to: three)
        try settle(on: three)
        expectWrites()
    }

    @Test("a cluster still fails over if its disks have no room for the first membership record")
    func fullDisks() throws {
        for id in 1...3 { world.install(three, on: id).isFull = true }
        world.start(1...3, with: three)
        for starts in 1...3 {
            try #require(world.run { world.starts == starts }, "\(world.recentTrace)")
            world.run(for: .seconds(1))
            let old = try #require(world.leader)
            world.crash(old)
            world.run(for: .seconds(1))
            world.start(old)
        }
        for machine in world.machines { machine.isFull = false }
        try settle(on: three)
    }

    @Test(
        "a wiped peer and a peer that missed the first membership record cannot elect a leader on their own"
    )
    func missedFirstRecord() throws {
        world.drops = { _, to, bytes in to == 3 && bytes.contains(text: "SetMembers") }
        world.start(1...3, with: three)
        expectWrites()
        world.run(for: .seconds(1))
        try #require(world[1].record != nil)
        try #require(world[3].record == nil)
        world.island = [1]
        world.wipe(world[2])
        world.start(world[2])
        world.run(for: .seconds(4))
        #expect(!world[2].isLeader)
        #expect(!world[3].isLeader)
        world.island = []
        world.drops = { _, _, _ in false }
        try settle(on: three)
        expectWrites()
    }
}
