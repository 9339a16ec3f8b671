import Raft
import RaftServer
import RaftWire
import Testing

@testable import RaftSimulation

// Tests that wipe, restore and replace disks and machines.
extension StoryTests {
    @Test(
        "a peer with a wiped disk may vote again within 0.5 s, even while another of the five peers is down"
    )
    func emptied() throws {
        try begin(five, isWriting: false)
        world.crash(follower)
        let emptied = follower
        world.wipe(emptied)
        world.start(emptied)
        #expect(world.run(upTo: .milliseconds(500)) { state(emptied.host)?.mayVote == true })
        #expect(world.starts == 1)
    }

    @Test(
        "a replaced machine that returns is not elected, even by a peer that has the old cluster file"
    )
    func replacedMachineReturns() throws {
        try begin(three)
        let moved = three.merging([3: 13]) { $1 }
        world.crash(world[3])
        world.run(for: .seconds(1))
        for id in [1, 3] { world.start([id], with: moved) }
        world.reload(world[2], with: moved)
        try settle(on: moved)
        world.crash(world[2])
        world.start([2], with: three)
        world.start(world[3])
        let record = world[1].record?.members
        for island in [[2, 3], [1, 13], [1], [13], []] {
            world.island = Set(island)
            world.run(for: .seconds(3))
            #expect(world[2].record?.members == record)
            #expect(!world[3].isLeader)
        }
        expectWrites()
    }

    @Test(
        "a cluster of two keeps its data when one disk is wiped, and can then shrink to one peer"
    )
    func lossless() throws {
        try begin(file(1...2))
        world.wipe(world[1])
        world.start(world[1])
        try settle(on: file(1...2))
        expectWrites()
        #expect(world[1].directory.state.term < Term(100))
        world.crash(world[2])
        change(to: one)
        try settle(on: one)
        expectWrites()
        // The term jumps, because the unreachable peer may have continued alone.
        #expect(world[1].directory.state.term > Term(1_000_000))
    }

    @Test(
        "if two of three disks are wiped, the cluster recovers from the third disk in a much higher term"
    )
    func twoEmptied() throws {
        try begin(three)
        world.isWriting = false
        world.run(for: .milliseconds(300))
        for id in [1, 2] { world.wipe(world[id]) }
        world.start([1, 2], with: three)
        try settle(on: three)
        expectWrites()
        #expect(world[1].directory.state.term > Term(1_000_000))
    }

    @Test(
        "new machines at new addresses do not start a recovery while the old majority is still running"
    )
    func majorityReplaced() throws {
        try begin(three)
        let moved = [1: 1, 2: 12, 3: 13]
        world.crash(world[1])
        world.start(1...3, with: moved)
        world.run(for: .seconds(5))
        #expect(world.machines.allSatisfy { $0.record?.ancestors ?? [] == [] })
    }

    @Test(
        "restoring a peer from a backup taken before the cluster grew loses no members and no writes"
    )
    func restoredSoleMember() throws {
        try begin(one)
        let backup = world[1].directory
        change(to: three)
        try settle(on: three)
        expectWrites()
        world.crash(world[1])
        world.run(for: .seconds(1))
        world[1].directory = backup
        world.start(world[1])
        world.run(for: .seconds(2))
        try settle(on: three)
        expectWrites()
    }

    @Test(
        "the cluster settles after two peers swap their addresses, and again after they swap back")
    func swap() throws {
        try begin(three)
        let first = world[1]
        let second = world[2]
        for file in [[1: 2, 2: 1, 3: 3], three] {
            for machine in [first, second] { world.crash(machine) }
            let firstHost = first.host
            first.host = second.host
            second.host = firstHost
            change(to: file)
            try settle(on: file)
        }
    }

    @Test(
        "a new peer that still has the data of an earlier cluster does not disturb the current cluster"
    )
    func staleNewcomer() throws {
        try begin(five)
        for id in 1...5 { if id == 4 { world.crash(world[id]) } else { world.wipe(world[id]) } }
        world.run(for: .seconds(1))
        world.start(1...3, with: three)
        try settle(on: three)
        let starts = world.starts
        world.start(1...4, with: file(1...4))
        world.run(for: .seconds(5))
        #expect(world.starts == starts)
        #expect(world.leader?.isWorking == true)
        #expect(state(world.leader?.host ?? 1)?.peersWithOtherClusterID == [NodeID(4)])
    }

    @Test(
        "a replaced machine that returns does not become a member while its replacement is unreachable"
    )
    func replacedMachineWithSilentSuccessor() throws {
        try begin(three)
        let moved = three.merging([3: 13]) { $1 }
        world.crash(world[3])
        world.run(for: .seconds(1))
        world.start(1...3, with: moved)
        try settle(on: moved)
        world.island = [13]
        world.start(world[3])
        world.run(for: .seconds(4))
        #expect(world[1].record?[NodeID(3)]?.disk == world[13].directory.id)
        world.island = []
        try settle(on: moved)
    }

    @Test("a wiped machine at a peer's former address does not become a voting member")
    func emptiedAtOldAddress() throws {
        try begin(three)
        let moved = three.merging([3: 13]) { $1 }
        let disk = world[3].directory.id
        world.wipe(world[3])
        world.run(for: .seconds(1))
        world.start(1...2, with: moved)
        world.run(for: .seconds(1))
        world.start(world[3])
        world.run(for: .seconds(4))
        #expect(world[1].record?[NodeID(3)]?.disk == disk)
        world.start([3], with: moved)
        world.crash(world[3])
        try settle(on: moved)
    }

    @Test(
        "a follower recovers after a delayed datagram misleads it about which disk a member has",
        arguments: [nil, "a bit has flipped"])
    func lateDatagram(logDamage: String?) throws {
        try begin(three)
        let followers = world.running.filter { !$0.isLeader }
        let receiver = followers[0]
        let swapped = followers[1]
        var late: [UInt8] = []
        world.drops = { from, to, bytes in
            if from == swapped.host, to == receiver.host { late = bytes }
            return false
        }
        world.crash(swapped)
        world.start(swapped)
        world.run(for: .milliseconds(200))
        world.drops = { _, _, _ in false }
        world.wipe(swapped)
        world.start(swapped)
        world.run(for: .seconds(1))
        try settle(on: three)
        world.crash(receiver)
        world.start(receiver, logDamage: logDamage)
        // A peer with a damaged log is still waiting for replies when the late datagram arrives.
        // Any other peer has received all its replies by then.
        if logDamage == nil { world.run(for: .seconds(3)) }
        world.deliver(late, from: swapped.host, to: receiver)
        let answers = world.now + .milliseconds(50)
        world.drops = { [world] from, _, _ in from == swapped.host && world.now < answers }
        try #require(receiver.node?.membership.vacancies == [NodeID(swapped.id)])
        world.run(for: .seconds(2))
        #expect(receiver.node?.membership.vacancies == [])
        #expect(receiver.logged("logReplaced") == (logDamage != nil))
    }

    /// Replaces the machine of peer 5, and then stops the new machine.
    ///
    /// The old machine returns, and talks in a later term to peer 1, which has the old cluster
    /// file.
    private func bringBackReplacedMachine(hasKeys: Bool) throws {
        try begin(five, hasKeys: hasKeys)
        let moved = five.merging([5: 11]) { $1 }
        world.crash(world[5])
        world.start(1...5, with: moved)
        try settle(on: moved)
        for machine in world.machines { world.crash(machine) }
        world.start(2...4, with: moved)
        world.run(for: .seconds(2))
        world.start([1, 5], with: five)
        world.run(for: .seconds(2))
    }

    @Test(
        "a replacement machine does not mistake replies meant for its predecessor for a disk rollback"
    )
    func repliesOfReplacedMachine() throws {
        try bringBackReplacedMachine(hasKeys: false)
        world.start(world[11])
        world.run(for: .seconds(2))
        #expect(!world[11].logged("rolledBack"))
    }

    @Test(
        "a replacement machine gets an authentication challenge even while its predecessor still runs"
    )
    func challengeDespiteReplacedMachine() throws {
        try bringBackReplacedMachine(hasKeys: true)
        var challenged: Set<Int> = []
        world.drops = { from, to, bytes in
            if from == 1, bytes.contains(text: "Challenge") { challenged.insert(to) }
            return false
        }
        world.start(world[11])
        world.run(for: .milliseconds(50))
        #expect(challenged.contains(11))
    }

    @Test(
        "a follower reaches a departing leader at the address in the membership record, not at a mistyped one"
    )
    func wrongAddressOfLeaver() throws {
        try begin(three)
        let follower = follower
        let leader = try #require(world.leader)
        world.crash(follower)
        world.reload(follower, with: three.merging([leader.id: 11]) { $1 })
        world.start(follower)
        world.run(for: .seconds(1))
        world.reload(follower, with: three.filter { $0.key != leader.id })
        world.run(for: .seconds(1))
        #expect(follower.node?.leader == NodeID(leader.id))
    }
}
