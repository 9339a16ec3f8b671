import Raft
import RaftServer
import RaftWire
import Testing

@testable import RaftSimulation

// Tests that a term has at most one leader, however disks and membership records change. The
// simulator's checkers detect a violation, and `deinit` reports it.
extension StoryTests {
    @Test(
        "a peer that voted for a replaced machine does not vote for its replacement in the same term"
    )
    func voteForReplacedMachine() throws {
        let moved = three.merging([3: 13]) { $1 }
        try begin(three, isWriting: false)
        world.install(moved, on: 3)
        for machine in world.machines {
            machine.file.priorities = [1: 0]
            world.reload(machine, with: machine.file.hosts)
        }
        try lead(by: 2)
        world.run(for: .seconds(1))
        // The joint record reaches only the new machine, which is then asked to take over.
        var isJoint = false
        world.onRecord = { isJoint = isJoint || $0.server?.node.record?.phase == .joint }
        world.drops = { from, to, _ in
            Set([from, to]) != [2, 13] && (isJoint || Set([from, to]) != [1, 2])
        }
        for id in [1, 2] { world.reload(world[id], with: moved) }
        world.run(for: .seconds(1))
        world.start(world[13])
        try #require(world.run { isJoint }, "\(world.recentTrace)")
        world.run(for: .milliseconds(120))
        world.sendQuery(world[2], .transfer(to: NodeID(3)))
        world.run(for: .milliseconds(10))
        world.island = [2, 13]
        world.drops = { _, _, _ in false }
        try #require(world.run { world[3].isWorking }, "\(world.recentTrace)")
        try #require(
            world[3].node?.durable.term == world[13].node?.durable.term, "\(world.recentTrace)")
        expectWrites()
        world.island = [3]
        try settle(on: moved)
        expectWrites()
    }

    @Test(
        "a peer that voted and then lost its disk does not help elect a second leader in that term")
    func termLedTwice() throws {
        try begin(five, isWriting: false)
        try lead(by: 3)
        // Peer 1 restarts, so that it does not know the first disk of peer 4.
        var isLinkDown = true
        var ordered: Instant?
        world.drops = { [world] from, to, bytes in
            let pair = Set([from, to])
            if pair == [1, 4] { return isLinkDown }
            guard let ordered else {
                if to == 1, bytes.contains(text: "TimeoutNow") { ordered = world.now }
                return false
            }
            if pair.contains(1) { return pair != [1, 5] }
            return pair.contains(5) && world.now < ordered + .milliseconds(150)
        }
        world.crash(world[1])
        world.start(world[1])
        world.run(for: .milliseconds(1_500))
        world.sendQuery(world[3], .transfer(to: NodeID(1)))
        try #require(world.run { world.leader.map { $0.id != 3 } == true }, "\(world.recentTrace)")
        try #require(world.leader?.node?.durable.term == world[1].node?.durable.term)
        world.wipe(world[4])
        world.start(world[4])
        // Peer 1 misses the joint record, and finds the same quorums in the final one.
        world.island = [1]
        world.run(for: .seconds(1))
        world.island = []
        world.run(for: .milliseconds(600))
        isLinkDown = false
        world.run(for: .milliseconds(2_500))
        #expect(!world[1].isLeader)
    }

    @Test(
        "a suspended leader that wakes after a membership change does not commit its stale entries"
    )
    func suspendedLeader() throws {
        try begin(three, isWriting: false)
        try lead(by: 1)
        let next = file([1, 4, 5])
        world.propose()
        world.onRecord = { [world] machine in
            guard machine.server?.node.record?.phase == .joint else { return }
            world.island = [2, 3]
            world.onRecord = { _ in }
        }
        change(to: next)
        try #require(world.run { !world.island.isEmpty })
        // This entry reaches only the newcomers, and the next leader overwrites it.
        world.propose()
        world.run(for: .milliseconds(50))
        world.suspend(world[1])
        world.drops = { _, to, _ in to == 1 }
        try #require(world.run { world.leader !== world[1] }, "\(world.recentTrace)")
        world.island = []
        world.drops = { _, to, bytes in
            to == 1
                && !(bytes.contains(text: "SetMembers")
                    && bytes.contains(text: #""membersNumber":3"#))
        }
        try #require(
            world.run { world[4].record?.ids.contains(NodeID(4)) == true }, "\(world.recentTrace)")
        world.resume(world[1])
        world.run(for: .milliseconds(300))
        world.drops = { _, _, _ in false }
        try settle(on: next)
        expectWrites()
    }
}
