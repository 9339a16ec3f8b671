import Raft
import RaftServer
import RaftWire
import Testing

@testable import RaftSimulation

// Disks and machines.
extension StoryTests {
    @Test("an emptied peer votes again within 0.5 s, even while another of five is down")
    func emptied() throws {
        try begin(five, isWriting: false)
        world.crash(follower)
        let emptied = follower
        world.wipe(emptied)
        world.start(emptied)
        #expect(world.run(upTo: .milliseconds(500)) { state(emptied.host)?.mayVote == true })
        #expect(world.starts == 1)
    }

    @Test("a replaced machine that returns, beside a peer with the old file, elects nobody")
    func twin() throws {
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
        "a lost disk of two peers, and two peers that become one, need no operator and lose nothing"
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
        // The silent peer may have gone on alone.
        #expect(world[1].directory.state.term > Term(1_000_000))
    }

    @Test("two emptied disks of three get the store of the third, under a much higher token")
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

    @Test("new machines at new addresses do not recover by themselves beside the old majority")
    func majorityReplaced() throws {
        try begin(three)
        let moved = [1: 1, 2: 12, 3: 13]
        world.crash(world[1])
        world.start(1...3, with: moved)
        world.run(for: .seconds(5))
        #expect(world.machines.allSatisfy { $0.record?.ancestors ?? [] == [] })
    }

    @Test("a backup from the time when a peer was alone undoes neither members nor commands")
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

    @Test("two peers swap their addresses, and swap them back")
    func swap() throws {
        try begin(three)
        let first = world[1]
        let second = world[2]
        for file in [[1: 2, 2: 1, 3: 3], three] {
            for machine in [first, second] { world.crash(machine) }
            (first.host, second.host) = (second.host, first.host)
            change(to: file)
            try settle(on: file)
        }
    }

    @Test("a newcomer with the directory of an earlier cluster does not stop this one")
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

    @Test("a replaced machine that returns does not take the place of its silent successor")
    func twinOfSilentPeer() throws {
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

    @Test("an emptied machine at the address that its peer has left gets no vote")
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
        "a late datagram of a replaced disk hides its member only for a moment",
        arguments: [nil, "a bit has flipped"])
    func lateDatagram(logDamage: String?) throws {
        try begin(three)
        let followers = world.running.filter { !$0.isLeader }
        let hearer = followers[0]
        let swapped = followers[1]
        var late: [UInt8] = []
        world.drops = { from, to, bytes in
            if from == swapped.host, to == hearer.host { late = bytes }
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
        world.crash(hearer)
        world.start(hearer, logDamage: logDamage)
        // A damaged peer is still waiting then; any other has had all its answers.
        if logDamage == nil { world.run(for: .seconds(3)) }
        world.deliver(late, from: swapped.host, to: hearer)
        let answers = world.now + .milliseconds(50)
        world.drops = { [world] from, _, _ in from == swapped.host && world.now < answers }
        try #require(hearer.node?.membership.vacancies == [NodeID(swapped.id)])
        world.run(for: .seconds(2))
        #expect(hearer.node?.membership.vacancies == [])
        #expect(hearer.logged("logReplaced") == (logDamage != nil))
    }

    /// Replaces the machine of peer 5, and stops its successor.
    ///
    /// The old machine then talks to peer 1, which has the old file, in a later term.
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

    @Test("the answers of a replaced machine do not make its successor doubt its disk")
    func answersOfTwin() throws {
        try bringBackReplacedMachine(hasKeys: false)
        world.start(world[11])
        world.run(for: .seconds(2))
        #expect(!world[11].logged("rolledBack"))
    }

    @Test("a member gets its challenge, although the machine that it has replaced keeps talking")
    func challengeBesideTwin() throws {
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

    @Test("a peer whose file had a wrong address for a leaving member asks at the record's")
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
