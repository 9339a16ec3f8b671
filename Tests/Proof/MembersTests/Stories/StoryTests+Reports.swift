import Raft
import RaftServer
import RaftService
import RaftWire
import Testing

@testable import RaftSimulation

// Tests of what the peers do and report, on which the cluster's health verdict relies.
extension StoryTests {
    @Test(
        "a follower probes the other followers only when a client asks, and reports those it cannot reach"
    )
    func pathBetweenFollowers() throws {
        try begin(three, isWriting: false)
        try lead(by: 1)
        world.run(for: .seconds(2))
        var sent = 0
        world.drops = { from, to, _ in
            guard from + to == 5 else { return false }
            sent += 1
            return true
        }
        world.run(for: .seconds(5))
        #expect(sent == 0)
        #expect(state(2)?.silentMembers == [])
        world.sendQuery(world[2], .paths)
        #expect(state(2)?.membersBeingProbed == [NodeID(3)])
        world.run(for: .seconds(5))
        #expect(state(2)?.silentMembers == [NodeID(3)])
        #expect(state(2)?.membersBeingProbed == [])
        #expect(sent <= 8)
        world.drops = { _, _, _ in false }
        world.sendQuery(world[2], .paths)
        world.run(for: .milliseconds(10))
        #expect(state(2)?.silentMembers == [])
    }

    @Test(
        "a follower reports a wiped member as unreachable if it has not heard from that member since the wipe"
    )
    func pathToNewDisk() throws {
        try begin(three, isWriting: false)
        try lead(by: 1)
        world.drops = { from, to, _ in from == 3 && to == 2 }
        world.wipe(world[3])
        world.start(world[3])
        try settle(on: three)
        world.sendQuery(world[2], .paths)
        world.run(for: .seconds(2))
        #expect(state(2)?.silentMembers == [NodeID(3)])
    }

    @Test(
        "a peer with no service configured is never picked as successor, and hands over if forced to lead"
    )
    func peerWithoutCommand() throws {
        try begin(three) { $0.machinesWithoutCommand = [3] }
        change(to: file(1...4))
        try settle(on: file(1...4))
        for _ in 0..<6 {
            let leader = try #require(world.leader)
            world.sendQuery(leader, .transfer(to: nil))
            try #require(world.run { world.leader !== leader && world.leader?.isWorking == true })
        }
        #expect(!world[4].logged("commandLacking"))
        world.sendQuery(try #require(world.leader), .transfer(to: NodeID(4)))
        #expect(world.run { world[4].logged("commandLacking") }, "\(world.recentTrace)")
        #expect(world.run { world.leader?.isWorking == true })
    }

    @Test("a machine that has been replaced stops the standby instance of its service")
    func standbyOfReplacedMachine() throws {
        try begin(three) { $0.command?.isStandby = true }
        try lead(by: 1)
        #expect(world[3].peer.command?.standby != nil)
        let next = [1: 1, 2: 2, 3: 13]
        world.crash(world[3])
        for id in 1...2 { world.reload(world[id], with: next) }
        world.start([3], with: next)
        try settle(on: next)
        world.start(world[3])
        world.run(for: .seconds(8))
        #expect(world[3].peer.command == nil, "\(world.recentTrace)")
        #expect(world[13].peer.command?.standby != nil)
    }

    @Test("a peer reports the error of a refused reload until it accepts a cluster file")
    func refusedReload() throws {
        try begin(three)
        world.reload(world[1], with: file(4...6))
        #expect(state(1)?.reloadError != nil)
        #expect(state(2)?.reloadError == nil)
        world.reload(world[1], with: three)
        #expect(state(1)?.reloadError == nil)
    }
}
