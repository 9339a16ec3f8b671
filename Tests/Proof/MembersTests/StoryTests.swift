import Raft
import RaftServer
import RaftWire
import Testing

@Suite("Situations in which the members change")
final class StoryTests {
    private var world = World(seed: 1)
    private let (one, three, five) = (file([1]), file(1...3), file(1...5))

    deinit {
        #expect(world.checker.violations == [], "\(world.story)")
        world.end()
    }

    private func begin(_ file: File, isWriting: Bool = true, hasKeys: Bool = false) throws {
        world.end()
        world = World(seed: 1, hasKeys: hasKeys)
        world.isWriting = isWriting
        world.start(file.keys.sorted(), with: file)
        try settle(on: file)
        world.run(for: .milliseconds(500))
    }

    private func settle(
        on file: File, upTo limit: Duration = .seconds(10),
        at line: SourceLocation = #_sourceLocation
    ) throws {
        try #require(world.settles(on: file, upTo: limit), "\(world.story)", sourceLocation: line)
    }

    /// Reloads every machine with a file, and starts the peers of that file.
    private func change(to file: File) {
        for machine in world.machines { world.reload(machine, with: file) }
        world.start(file.keys.sorted(), with: file)
    }

    private var follower: Machine { world.running.first { !$0.isLeader } ?? world[1] }

    private func state(_ host: Int) -> StateReport? { world[host].server?.state(at: world.now) }

    private func expectWrites(at line: SourceLocation = #_sourceLocation) {
        let before = world.checker.confirmedCount
        world.isWriting = true
        #expect(
            world.run { world.checker.confirmedCount > before }, "\(world.story)",
            sourceLocation: line)
    }

    // MARK: Growing and shrinking

    @Test("three peers become five within 4 s, and the work runs on", arguments: [false, true])
    func grow(hasKeys: Bool) throws {
        try begin(three, hasKeys: hasKeys)
        change(to: five)
        try settle(on: five, upTo: .seconds(4))
        #expect(world.checker.starts == 1)
    }

    @Test("a follower that first answers its leader after seconds ends the fixed mode then")
    func lateAnswer() throws {
        world.drops = { from, to, bytes in
            to == (from == 3 ? 2 : 3)
                && String(decoding: bytes, as: UTF8.self).contains(#""AppendEntries","args""#)
        }
        world.start(1...3, with: three)
        world.run(for: .seconds(5))
        try #require(world.leader != nil && world.machines.allSatisfy { $0.record == nil })
        world.drops = { _, _, _ in false }
        try settle(on: three)
    }

    @Test("a cluster that only elects changes its members without writing an entry")
    func noEntries() throws {
        try begin(three, isWriting: false)
        change(to: file(2...5))
        try settle(on: file(2...5))
        #expect(world.machines.allSatisfy { $0.directory.log.last == .zero })
    }

    @Test("a leader that leaves hands over once, is told so, and returns later with its data")
    func leave() throws {
        try begin(five)
        let leaver = try #require(world.leader)
        let rest = five.filter { $0.key != leaver.id }
        change(to: rest)
        try settle(on: rest)
        #expect(world.checker.starts == 2)
        #expect(world.run { leaver.logged("removed") })
        world.crash(leaver)
        world.start(leaver)
        let disk = leaver.directory.id
        change(to: five)
        try settle(on: five)
        #expect(world[1].record?[NodeID(leaver.id)]?.disk == disk)
    }

    @Test("the leader's file alone changes nothing, and the leader says what it waits for")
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

    @Test("a peer that never answers is not added")
    func absent() throws {
        try begin(three)
        for machine in world.machines { world.reload(machine, with: five) }
        world.start([4], with: five)
        world.run(for: .seconds(5))
        #expect(world.leader?.lines.last?.message.hasSuffix("peer 5 does not answer") == true)
        #expect(world.leader?.record?.ids.count == 3)
    }

    @Test("a file without a member, or with only witnesses, is refused")
    func wrongFiles() throws {
        try begin(three)
        world.reload(world[1], with: file(4...6))
        world[2].priorities = [1: 0, 2: 0, 3: 0]
        world.reload(world[2], with: three)
        #expect(world[1].lines.last?.message.contains("keeps none of the members") == true)
        #expect(world[2].lines.last?.message.contains("priority 0") == true)
        world.run(for: .seconds(3))
        #expect(world.hasSettled(on: three) && world.checker.starts == 1)
    }

    @Test("a leader that a reload makes a witness hands over")
    func witness() throws {
        try begin(three)
        let old = try #require(world.leader)
        for machine in world.machines { machine.priorities = [old.id: 0] }
        change(to: three)
        #expect(world.run { world.checker.starts == 2 && old.work == nil })
    }

    @Test("a peer moves after the others have reloaded, and the work runs on")
    func move() throws {
        try begin(three)
        let mover = follower
        let moved = three.merging([mover.id: 13]) { $1 }
        for machine in world.machines { world.reload(machine, with: moved) }
        world.crash(try #require(world.running.first { !$0.isLeader && $0 !== mover }))
        world.run(for: .seconds(4))
        world.machines.forEach(world.start)
        world.run(for: .seconds(1))
        world.crash(mover)
        mover.host = 13
        world.start(mover)
        try settle(on: moved)
        #expect(world.checker.starts == 1)
    }

    // MARK: The joint consensus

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
        #expect(world[1].record?.phase == .joint && !world[1].isLeader)
        (world.island, world.drops) = ([], { _, _, _ in false })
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

    @Test("members that answer carry the entries that they have, and no later one")
    func carriedEntries() throws {
        try begin(three)
        let node = try #require(world.leader?.server?.node)
        #expect(node.membersCarry(node.commitIndex, since: .zero, at: world.now))
        #expect(!node.membersCarry(node.log.last.index.next, since: .zero, at: world.now))
    }

    @Test("a new leader writes its predecessor's joint record again before it ends it")
    func restamp() throws {
        try begin(three)
        change(to: five)
        world.onRecord = { [world] machine in
            if machine.id == 1, machine.record?.phase == .settled { world.crash(machine) }
        }
        var versions: [MembershipRecord.Version] = []
        try #require(world.run { world[1].loop == nil })
        world.onRecord = { [world] machine in
            if machine.isLeader,
                let version = machine.server?.state(at: world.now).configuration?.standing?.version
            {
                versions.append(version)
            }
        }
        try #require(world.run { world[2].record?.ids.count == 5 }, "\(world.story)")
        #expect(versions == [.init(Term(2), 2), .init(Term(2), 3)])
    }

    // MARK: Founding

    @Test(
        "newcomers found no cluster while a member with the old file answers",
        arguments: [false, true])
    func newcomersFirst(hasKeys: Bool) throws {
        try begin(one, hasKeys: hasKeys)
        world.start([2, 3], with: three)
        world.run(for: .seconds(5))
        #expect(world[2].directory.state.isEmpty && world[2].logged("foundingHeld"))
        change(to: three)
        try settle(on: three)
        #expect(world.checker.starts == 1)
    }

    @Test("newcomers found no cluster while a member of an earlier version answers")
    func newcomersBeforeUpgrade() throws {
        world.install(one, on: 1).isEarlierVersion = true
        world.start([1], with: one)
        expectWrites()
        world.start([2, 3], with: three)
        world.run(for: .seconds(3))
        #expect(world[2].directory.state.isEmpty)
        world.crash(world[1])
        world[1].isEarlierVersion = false
        change(to: three)
        try settle(on: three)
        expectWrites()
    }

    @Test("founders without a command join the older history when they meet it")
    func foundersJoin() throws {
        try begin(one)
        world.crash(world[1])
        (world.isWriting, world.checker.apart) = (false, [2, 3])
        world.start([2, 3], with: three)
        #expect(world.run { world.leader?.work != nil })
        change(to: three)
        try settle(on: three)
        world.checker.apart = []
        expectWrites()
    }

    @Test(
        "founders with commands stop when they meet an older history, and nothing is overwritten",
        arguments: [(false, false), (true, false), (false, true)])
    func foundersYield(wasEarlierVersion: Bool, hasOldFile: Bool) throws {
        world.install(one, on: 1).isEarlierVersion = wasEarlierVersion
        world.start([1], with: one)
        expectWrites()
        world.run(for: .milliseconds(500))
        world.crash(world[1])
        (world[1].isEarlierVersion, world.checker.apart) = (false, [2, 3])
        world.start([2, 3], with: three)
        #expect(world.run { world[2].directory.log.last.index > LogIndex(3) })
        world.start([1], with: hasOldFile ? one : three)
        world.run(for: .seconds(3))
        let log = world[2].directory.log
        world.run(for: .seconds(5))
        #expect(world.running.filter(\.isLeader).map(\.id) == [1])
        #expect(world[2].directory.log == log && state(2)?.otherHistory == [NodeID(1)])
        for id in [2, 3] { world.wipe(world[id]) }
        world.checker.apart = []
        change(to: three)
        try settle(on: three)
        expectWrites()
    }

    @Test("a cluster stays fixed until its last peer is upgraded, and then records its members")
    func upgrade() throws {
        for id in 1...3 { world.install(three, on: id).isEarlierVersion = true }
        world.start(1...3, with: three)
        for machine in world.machines {
            expectWrites()
            world.run(for: .seconds(1))
            #expect(world.machines.allSatisfy { $0.record == nil })
            world.crash(machine)
            machine.isEarlierVersion = false
            world.start(machine)
        }
        try settle(on: three)
        expectWrites()
    }

    @Test("a cluster whose disks have no room for its first record still fails over")
    func fullDisks() throws {
        for id in 1...3 { world.install(three, on: id).isFull = true }
        world.start(1...3, with: three)
        for starts in 1...3 {
            try #require(world.run { world.checker.starts == starts }, "\(world.story)")
            world.run(for: .seconds(1))
            let old = try #require(world.leader)
            world.crash(old)
            world.run(for: .seconds(1))
            world.start(old)
        }
        for machine in world.machines { machine.isFull = false }
        try settle(on: three)
    }

    @Test("a peer that missed the first record elects nobody with an emptied one")
    func missedFirstRecord() throws {
        world.drops = { _, to, bytes in to == 3 && bytes.contains(text: "SetMembers") }
        world.start(1...3, with: three)
        expectWrites()
        world.run(for: .seconds(1))
        try #require(world[1].record != nil && world[3].record == nil)
        world.island = [1]
        world.wipe(world[2])
        world.start(world[2])
        world.run(for: .seconds(4))
        #expect(!world[2].isLeader && !world[3].isLeader)
        (world.island, world.drops) = ([], { _, _, _ in false })
        try settle(on: three)
        expectWrites()
    }

    // MARK: Disks and machines

    @Test("an emptied peer votes again within 0.5 s, even while another of five is down")
    func emptied() throws {
        try begin(five, isWriting: false)
        world.crash(follower)
        let emptied = follower
        world.wipe(emptied)
        world.start(emptied)
        #expect(world.run(upTo: .milliseconds(500)) { state(emptied.host)?.mayVote == true })
        #expect(world.checker.starts == 1)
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
            #expect(world[2].record?.members == record && !world[3].isLeader)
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
        world.crash(world[2])
        change(to: one)
        try settle(on: one)
        expectWrites()
        #expect(world[1].directory.state.term < Term(100))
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
        let (first, second) = (world[1], world[2])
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
        world.checker = Checker()
        world.checker.apart = [4]
        world.start(1...3, with: three)
        try settle(on: three)
        world.start(1...4, with: file(1...4))
        world.run(for: .seconds(5))
        #expect(world.checker.starts == 1 && world.leader?.work != nil)
        #expect(state(world.leader?.host ?? 1)?.otherHistory == [NodeID(4)])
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
        let (moved, disk) = (three.merging([3: 13]) { $1 }, world[3].directory.id)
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

    // MARK: A lost majority

    @Test("a peer whose disk went back recovers without the dead peer that it waits for")
    func rolledBack() throws {
        try begin(three)
        let backup = world[1].directory
        for _ in 1...3 {
            let old = try #require(world.leader)
            world.crash(old)
            world.run(for: .seconds(1))
            world.start(old)
            world.run(for: .seconds(1))
        }
        // A peer that starts asks the others, and so remembers their terms.
        world.crash(world[2])
        world.start(world[2])
        world.run(for: .seconds(1))
        for id in [1, 2, 3] { world.crash(world[id]) }
        world[1].directory = backup
        world.checker.allowLoss()
        world.start([1, 2], with: file(1...2))
        world.run(for: .seconds(2))
        try #require(state(1)?.awaitedPeers == [NodeID(3)], "\(world.story)")
        world.ask(world[1], .recover(gone: [NodeID(3)]))
        try settle(on: file(1...2))
    }

    @Test("recover needs a file without the lost peers, and a majority that is really gone")
    func recoveryRefused() throws {
        try begin(five)
        let gone = [3, 4, 5].map(NodeID.init)
        for id in [4, 5] { world.crash(world[id]) }
        for file in [five, file(1...2)] {
            for id in [1, 2] { world.reload(world[id], with: file) }
            world.run(for: .seconds(2))
            for id in [1, 2] { world.ask(world[id], .recover(gone: gone)) }
        }
        for id in [2, 3] { world.crash(world[id]) }
        world.run(for: .seconds(2))
        world.ask(world[1], .recover(gone: gone))
        world.run(for: .seconds(1))
        #expect(world.machines.allSatisfy { $0.record?.ancestors == [] })
    }

    @Test("after recover, the best store goes on within 2 s, and a lost peer can join again")
    func recovery() throws {
        try begin(five)
        world.crash(world[1])
        world.run(for: .seconds(2))
        world.isWriting = false
        world.run(for: .milliseconds(300))
        for id in [3, 4, 5] { world.crash(world[id]) }
        change(to: file(1...2))
        world.run(for: .seconds(2))
        world.ask(world[1], .recover(gone: [3, 4, 5].map(NodeID.init)))
        try settle(on: file(1...2), upTo: .seconds(2))
        #expect(world[1].directory.state.term > Term(1_000_000))
        expectWrites()
        #expect(world[1].directory.log.last.index > LogIndex(1_000_000_000))
        change(to: three)
        try settle(on: three)
        expectWrites()
    }

    @Test(
        "during a recovery, only all members together are a quorum",
        arguments: [MembershipRecord.Phase.regrouping, .recovering])
    func unanimous(phase: MembershipRecord.Phase) throws {
        try begin(three)
        var record = try #require(world[1].record)
        record.phase = phase
        #expect(record.membership().isQuorum { _ in true })
        #expect(!record.membership().isQuorum { $0 != NodeID(3) })
    }

    @Test("two survivors that each recover alone never exchange entries")
    func twoRecoveries() throws {
        try begin(three)
        for machine in world.machines { world.crash(machine) }
        world.checker.apart = [1, 2]
        for id in [1, 2] {
            world.start([id], with: file([id]))
            world.run(for: .seconds(1))
            world.ask(world[id], .vouchForFile)
            try settle(on: file([id]))
            world.run(for: .seconds(1))
            world.crash(world[id])
        }
        for id in [1, 2] { world.start(world[id]) }
        world.run(for: .seconds(5))
        #expect(state(1)?.otherHistory == [NodeID(2)] && state(2)?.otherHistory == [NodeID(1)])
        #expect(world[1].record?.ids == [NodeID(1)] && world[2].record?.ids == [NodeID(2)])
    }
}

extension [UInt8] {
    fileprivate func contains(text: String) -> Bool { firstRange(of: Array(text.utf8)) != nil }
}
