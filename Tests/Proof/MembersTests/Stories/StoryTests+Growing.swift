import Raft
import RaftServer
import RaftWire
import Testing

@testable import RaftSimulation

// Tests that add, remove and move peers.
extension StoryTests {
    @Test(
        "a cluster grows from three peers to five within 4 s, without restarting the service",
        arguments: [false, true])
    func grow(hasKeys: Bool) throws {
        try begin(three, hasKeys: hasKeys)
        change(to: five)
        try settle(on: five, upTo: .seconds(4))
        #expect(world.starts == 1)
    }

    @Test(
        "the first membership record is written even if a follower's first reply is several seconds late"
    )
    func lateAnswer() throws {
        world.drops = { from, to, bytes in
            to == (from == 3 ? 2 : 3)
                && String(decoding: bytes, as: UTF8.self).contains(#""AppendEntries","args""#)
        }
        world.start(1...3, with: three)
        world.run(for: .seconds(5))
        try #require(world.leader != nil)
        try #require(world.machines.allSatisfy { $0.record == nil })
        world.drops = { _, _, _ in false }
        try settle(on: three)
    }

    @Test(
        "a cluster that is used only for elections changes its members without writing a log entry")
    func noEntries() throws {
        try begin(three, isWriting: false)
        change(to: file(2...5))
        try settle(on: file(2...5))
        #expect(world.machines.allSatisfy { $0.directory.log.last == .zero })
    }

    @Test("peers that were removed and are added again get no warning, nor do the others")
    func growBack() throws {
        try begin(five)
        let leavers = world.machines.filter { $0.id > 3 }
        change(to: three)
        try settle(on: three)
        for leaver in leavers { world.crash(leaver) }
        change(to: five)
        try settle(on: five)
        world.run(for: .seconds(10))
        #expect(!world.machines.contains { $0.logged("removed") || $0.logged("otherLayout") })
    }

    @Test(
        "a leader that is removed from the cluster hands over, and can rejoin later with its old disk"
    )
    func leave() throws {
        try begin(five)
        let leaver = try #require(world.leader)
        let rest = five.filter { $0.key != leaver.id }
        change(to: rest)
        try settle(on: rest)
        #expect(world.starts == 2)
        #expect(world.run { leaver.logged("removed") })
        world.crash(leaver)
        world.start(leaver)
        let disk = leaver.directory.id
        change(to: five)
        try settle(on: five)
        #expect(world[1].record?[NodeID(leaver.id)]?.disk == disk)
    }

    @Test(
        "the leader adds no peers until a majority has the new cluster file, and logs why it is waiting"
    )
    func filesVote() throws {
        try begin(three)
        let leader = try #require(world.leader)
        world.reload(leader, with: five)
        world.start([4, 5], with: five)
        world.run(for: .seconds(5))
        #expect(leader.record?.ids.count == 3)
        #expect(
            leader.lines.contains { $0.event == "membersWait" && $0.message.contains("other ids") })
        world.reload(follower, with: five)
        #expect(world.run { leader.record?.ids.count == 5 })
    }

    @Test(
        "with a long election timeout, a new peer that keeps crashing is added only once it stays up",
        arguments: [1_200, 2_500])
    func crashingNewcomer(millisecondsDown: Int) throws {
        let two = file(1...2)
        let timing = Timing(shortestTimeout: Timing.recommendedTimeout)
        world.isWriting = false
        world.install(one, on: 1).file.timing = timing
        world.start(world[1])
        try settle(on: one)
        world.install(two, on: 2).file.timing = timing
        world.reload(world[1], with: two)
        for _ in 1...3 {
            world.start(world[2])
            world.run(for: .milliseconds(500))
            world.crash(world[2])
            world.run(for: .milliseconds(millisecondsDown))
        }
        #expect(world[1].record?.nextIDs == [NodeID(1)])
        world.start(world[2])
        try settle(on: two)
    }

    @Test(
        "a sole member delays leading after a restart if its cluster file lists other peers"
    )
    func onlyMemberLeadsAfterListening() throws {
        try begin(one, isWriting: false)
        world.crash(world[1])
        world.install(three, on: 1).file.timing = Timing(shortestTimeout: Timing.recommendedTimeout)
        world.start(world[1])
        world.run(for: .seconds(4))
        #expect(!world[1].isLeader)
        world.run(for: .seconds(1))
        #expect(world[1].isWorking)
    }

    @Test("the leader does not change the members while one of the new peers does not answer")
    func absent() throws {
        try begin(three)
        for machine in world.machines { world.reload(machine, with: five) }
        world.start([4], with: five)
        world.run(for: .seconds(5))
        #expect(world.leader?.lines.last?.message.hasSuffix("peer 5 does not answer") == true)
        #expect(world.leader?.record?.ids.count == 3)
    }

    @Test(
        "a peer refuses a cluster file that removes all current members or gives every peer priority 0"
    )
    func wrongFiles() throws {
        try begin(three)
        world.reload(world[1], with: file(4...6))
        world[2].file.priorities = [1: 0, 2: 0, 3: 0]
        world.reload(world[2], with: three)
        #expect(world[1].lines.last?.message.contains("keeps none of the members") == true)
        #expect(world[2].lines.last?.message.contains("priority 0") == true)
        world.run(for: .seconds(3))
        #expect(world.hasSettled(on: three))
        #expect(world.starts == 1)
    }

    @Test("a leader hands over when a reloaded cluster file gives it priority 0")
    func witness() throws {
        try begin(three)
        let old = try #require(world.leader)
        for machine in world.machines { machine.file.priorities = [old.id: 0] }
        change(to: three)
        #expect(world.run { world.starts == 2 && !old.isWorking })
    }

    @Test(
        "the service keeps running while the cluster files list an address that a peer has not yet moved to"
    )
    func move() throws {
        try begin(three)
        let mover = follower
        let moved = three.merging([mover.id: 13]) { $1 }
        for machine in world.machines { world.reload(machine, with: moved) }
        world.crash(try #require(world.running.first { !$0.isLeader && $0 !== mover }))
        world.run(for: .seconds(4))
        for machine in world.machines { world.start(machine) }
        world.run(for: .seconds(1))
        world.crash(mover)
        mover.host = 13
        world.start(mover)
        try settle(on: moved)
        #expect(world.starts == 1)
    }

    @Test(
        "a peer that restarts before another's move still forms a majority with it",
        arguments: [false, true])
    func restartBeforeMove(isAnnouncedToLeader: Bool) throws {
        try begin(three)
        let first = try #require(world.leader)
        let mover = follower
        let other = try #require(world.running.first { $0 !== first && $0 !== mover })
        let moved = three.merging([mover.id: 13]) { $1 }
        for machine in isAnnouncedToLeader ? [other, first] : [other] {
            world.reload(machine, with: moved)
        }
        world.run(for: .seconds(2))
        world.crash(other)
        world.start(other)
        world.crash(first)
        #expect(world.run { mover.isWorking || other.isWorking })
    }
}
