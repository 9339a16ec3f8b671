import Raft
import RaftServer
import RaftWire
import Testing

@testable import RaftSimulation

// Tests of the joint consensus, in which both the old and the new members must agree.
extension StoryTests {
    @Test(
        "during a joint consensus, the leader needs majorities of both the old and new members (Figure 10)",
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

    @Test(
        "a peer with an outdated membership record is not elected, even by a majority of the old members"
    )
    func oldRecord() throws {
        try begin(three, isWriting: false)
        world.drops = { _, to, bytes in to == 3 && bytes.contains(text: "SetMembers") }
        change(to: five)
        try #require(world.run { world[2].record?.ids.count == 5 })
        world.island = [2, 3]
        world.run(for: .seconds(3))
        #expect(world.running.filter(\.isLeader).map(\.id) == [1])
    }

    /// What the new members have not received: the joint record, log entries, or a later round of
    /// heartbeats.
    enum Lack: CaseIterable { case record, entries, laterRound }

    @Test(
        "a joint consensus does not end until a majority of the new members has caught up",
        arguments: Lack.allCases)
    func jointConsensusWaitsForNewMembers(lack: Lack) throws {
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
        #expect(world[1].record?.phase == .joint, "\(world.recentTrace)")
        for machine in newcomers { machine.isFull = false }
        world.drops = { _, _, _ in false }
        try settle(on: next)
    }

    @Test(
        "a new leader rewrites an unfinished membership change in its own term before completing it"
    )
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
                let version = machine.server?.stateReport(at: world.now).configuration?
                    .membershipHeader?
                    .version
            {
                versions.append(version)
            }
        }
        try #require(world.run { world[2].record?.ids.count == 5 }, "\(world.recentTrace)")
        #expect(versions == [.init(Term(2), 2), .init(Term(2), 3)])
    }
}
