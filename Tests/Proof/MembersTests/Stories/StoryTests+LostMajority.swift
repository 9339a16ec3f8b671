import Raft
import RaftServer
import RaftWire
import Testing

@testable import RaftSimulation

// Tests of recovery after a majority of the members is lost.
extension StoryTests {
    @Test(
        "a recover request unblocks a peer that waits for a dead member after a disk rollback",
        arguments: [[1, 2], [2, 1]])
    func rolledBack(order: [Int]) throws {
        try begin(three)
        let backup = world[1].directory
        for _ in 1...3 {
            let old = try #require(world.leader)
            world.crash(old)
            world.run(for: .seconds(1))
            world.start(old)
            world.run(for: .seconds(1))
        }
        // A peer probes the other peers when it starts, and so remembers their terms.
        world.crash(world[2])
        world.start(world[2])
        world.run(for: .seconds(1))
        for id in [1, 2, 3] { world.crash(world[id]) }
        world[1].directory = backup
        for id in order {
            world.start([id], with: file(1...2))
            world.run(for: .milliseconds(100))
        }
        world.run(for: .seconds(2))
        try #require(state(1)?.awaitedPeers == [NodeID(3)], "\(world.recentTrace)")
        world.sendQuery(world[1], .recover(gone: [NodeID(3)]))
        try settle(on: file(1...2))
    }

    @Test(
        "a recover request is refused while a majority is still alive, or while a remaining member is down"
    )
    func recoveryRefused() throws {
        try begin(five)
        let gone = [3, 4, 5].map { NodeID($0) }
        for id in [4, 5] { world.crash(world[id]) }
        for file in [five, file(1...2)] {
            for id in [1, 2] { world.reload(world[id], with: file) }
            world.run(for: .seconds(2))
            for id in [1, 2] { world.sendQuery(world[id], .recover(gone: gone)) }
        }
        for id in [2, 3] { world.crash(world[id]) }
        world.run(for: .seconds(2))
        world.sendQuery(world[1], .recover(gone: gone))
        world.run(for: .seconds(1))
        #expect(world.machines.allSatisfy { $0.record?.ancestors == [] })
    }

    @Test(
        "after a recover request, the survivors resume within 2 s, and a lost peer can rejoin later"
    )
    func recovery() throws {
        try begin(five)
        world.crash(world[1])
        world.run(for: .seconds(2))
        world.isWriting = false
        world.run(for: .milliseconds(300))
        for id in [3, 4, 5] { world.crash(world[id]) }
        change(to: file(1...2))
        world.run(for: .seconds(2))
        world.sendQuery(world[1], .recover(gone: [3, 4, 5].map { NodeID($0) }))
        try settle(on: file(1...2), upTo: .seconds(2))
        #expect(world[1].directory.state.term > Term(1_000_000))
        expectWrites()
        #expect(world[1].directory.log.last.index > LogIndex(1_000_000_000))
        change(to: three)
        try settle(on: three)
        expectWrites()
    }

    @Test(
        "during a recovery, a quorum requires every member",
        arguments: [MembershipRecord.ChangePhase.regrouping, .recovering])
    func unanimous(phase: MembershipRecord.ChangePhase) throws {
        try begin(three)
        var record = try #require(world[1].record)
        record.phase = phase
        #expect(record.votingMembership().isQuorum { _ in true })
        #expect(!record.votingMembership().isQuorum { $0 != NodeID(3) })
    }

    @Test("two survivors that each recover alone stay separate clusters when they meet again")
    func twoRecoveries() throws {
        try begin(three)
        for machine in world.machines { world.crash(machine) }
        for id in [1, 2] {
            world.start([id], with: file([id]))
            world.run(for: .seconds(1))
            world.sendQuery(world[id], .vouchForFile)
            try settle(on: file([id]))
            world.run(for: .seconds(1))
            world.crash(world[id])
        }
        for id in [1, 2] { world.start(world[id]) }
        world.run(for: .seconds(5))
        #expect(state(1)?.peersWithOtherClusterID == [NodeID(2)])
        #expect(state(2)?.peersWithOtherClusterID == [NodeID(1)])
        #expect(world[1].record?.ids == [NodeID(1)])
        #expect(world[2].record?.ids == [NodeID(2)])
    }
}
