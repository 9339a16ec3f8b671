import Raft
import RaftServer
import RaftWire
import Testing

@testable import RaftSimulation

// The joint consensus.
extension StoryTests {
    @Test(
        "the leader and the newcomers cannot go on without the old majority, nor the reverse (Figure 10)",
        arguments: [[2, 3], [3, 4, 5]])
    func twoMajorities(cutOff: Set<Int>) throws {
        try begin(three)
        world.drops = { [world] _, to, bytes in
            if bytes.contains(text: "SetMembers"), bytes.contains(text: #""membersNumber":2"#) {
                world.island = cutOff
            }
            return world.island.contains(to) && bytes.contains(text: "SetMembers")
        }
        change(to: five)
        world.run(for: .seconds(4))
        #expect(world[1].record?.phase == .joint)
        #expect(!world[1].isLeader)
        world.island = []
        world.drops = { _, _, _ in false }
        try settle(on: five)
        expectWrites()
    }

    @Test("a peer with an old record gets no vote, even from a majority of its old members")
    func oldRecord() throws {
        try begin(three, isWriting: false)
        world.drops = { _, to, bytes in to == 3 && bytes.contains(text: "SetMembers") }
        change(to: five)
        try #require(world.run { world[2].record?.ids.count == 5 })
        world.island = [2, 3]
        world.run(for: .seconds(3))
        #expect(world.running.filter(\.isLeader).map(\.id) == [1])
    }

    enum Lack: CaseIterable { case record, entries, laterRound }

    @Test(
        "a joint consensus lasts while the new majority lacks something", arguments: Lack.allCases)
    func carried(lack: Lack) throws {
        try begin(three, isWriting: false)
        let next = file([1, 4, 5])
        world.propose()
        change(to: next)
        world.run(for: .milliseconds(1_990))
        let newcomers = [world[4], world[5]]
        for machine in newcomers { machine.isFull = lack == .record }
        world.drops = { _, to, bytes in
            guard to > 3, lack != .record, bytes.contains(text: "AppendEntries") else {
                return false
            }
            return lack == .laterRound || bytes.contains(text: #""command""#)
        }
        if lack == .entries { world.propose() }
        world.run(for: .milliseconds(200))
        #expect(world[1].record?.phase == .joint, "\(world.story)")
        for machine in newcomers { machine.isFull = false }
        world.drops = { _, _, _ in false }
        try settle(on: next)
    }

    @Test("a new leader writes its predecessor's joint record again before it ends it")
    func restamp() throws {
        try begin(three)
        change(to: five)
        world.onRecord = { [world] machine in
            if machine.id == 1, machine.record?.phase == .settled { world.crash(machine) }
        }
        var versions: [MembershipRecord.Version] = []
        try #require(world.run { !world[1].isUp })
        world.onRecord = { [world] machine in
            if machine.isLeader,
                let version = machine.server?.state(at: world.now).configuration?.membershipHeader?
                    .version
            {
                versions.append(version)
            }
        }
        try #require(world.run { world[2].record?.ids.count == 5 }, "\(world.story)")
        #expect(versions == [.init(Term(2), 2), .init(Term(2), 3)])
    }
}
