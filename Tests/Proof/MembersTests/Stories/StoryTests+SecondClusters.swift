import Raft
import RaftServer
import RaftWire
import Testing

@testable import RaftSimulation

// Tests that peers neither bootstrap a second cluster nor start a recovery while they can hear
// existing members.
extension StoryTests {
    /// The setting that the new cluster file changes in addition to the peers.
    enum ChangedSetting: CaseIterable { case keys, optionalKeys, timingWithKeys }

    @Test(
        "new peers with different signing keys or timeouts wait for the existing member to restart",
        arguments: ChangedSetting.allCases)
    func growWithNewSettings(setting: ChangedSetting) throws {
        try begin(one, hasKeys: setting == .timingWithKeys)
        for id in 2...3 { world.install(three, on: id) }
        for machine in world.machines {
            machine.file.keys = setting == .optionalKeys ? .optional : .required
            guard setting == .timingWithKeys else { continue }
            machine.file.timing = Timing(electionTimeout: .milliseconds(500) ... .seconds(1))
        }
        if setting != .optionalKeys { world.reload(world[1], with: three) }
        world.start([2, 3], with: three)
        world.run(for: .seconds(4))
        #expect(world.starts == 1)
        #expect(world[2].logged("foundingHeld"))
        world.crash(world[1])
        world.start([1], with: three)
        try settle(on: three)
        expectWrites()
    }

    @Test(
        "new peers do not bootstrap a cluster while they hear from members missing from their cluster file"
    )
    func newcomersHearOmittedMembers() throws {
        try begin(three)
        try lead(by: 1)
        let next = file(3...5)
        world.crash(world[3])
        for machine in world.machines { world.reload(machine, with: next) }
        world.run(for: .milliseconds(500))
        world.start([4, 5], with: next)
        world.run(for: .seconds(5))
        #expect(world.starts == 1)
        #expect(world.working.map(\.id) == [1])
        world.start(world[3])
        try settle(on: next)
        expectWrites()
    }

    @Test(
        "new machines that replace every peer do not bootstrap a cluster while they hear from the old machines"
    )
    func blueGreen() throws {
        try begin(three)
        let green = [1: 11, 2: 12, 3: 13]
        for machine in world.machines { world.reload(machine, with: green) }
        world.run(for: .milliseconds(1_500))
        world.start(1...3, with: green)
        world.run(for: .seconds(6))
        let clusterID = world[1].record?.clusterID
        #expect(world.working.map { $0.record?.clusterID } == [clusterID], "\(world.recentTrace)")
    }

    @Test(
        "the old leader logs an error if the machines in its new cluster file have bootstrapped a second cluster"
    )
    func greenFirst() throws {
        try begin(three)
        try lead(by: 1)
        let green = [1: 11, 2: 12, 3: 13]
        world.start(1...3, with: green)
        try settle(on: green)
        for id in 1...3 { world.reload(world[id], with: green) }
        #expect(world.run { world[1].logged("secondCluster") }, "\(world.recentTrace)")
        #expect(state(1)?.foreignPeer?.kind == .foreign)
    }

    @Test(
        "pointing host names at new machines triggers no recovery while the old majority is still running",
        arguments: [false, true])
    func movedNames(filesDiffer: Bool) throws {
        try begin(three, usesNames: true)
        try lead(by: 2)
        for id in [2, 3] {
            let machine = world.moveName(of: id, to: 10 + id, with: three)
            if filesDiffer { machine.file.priorities[id] = 2 }
            world.start(machine)
        }
        world.run(for: .seconds(2))
        world.crash(world[1])
        world.start(world[1])
        world.run(for: .seconds(6))
        #expect(world.machines.allSatisfy { $0.record?.ancestors ?? [] == [] })
        #expect(world.working.count == 1)
    }

    @Test(
        "a restarted peer listens for the old leader before it agrees to a recovery",
        arguments: [0, 20, 40, 60, 80])
    func survivorListensFirst(delay: Int) throws {
        try begin(three, usesNames: true)
        try lead(by: 1)
        world.crash(world[3])
        for id in [1, 2] { world.start(world.moveName(of: id, to: 10 + id, with: three)) }
        world.run(for: .milliseconds(2_000 + delay))
        // The old leader's first heartbeats come late.
        world[1].lateUntil = world.now + .milliseconds(250)
        world.start(world[3])
        world.run(for: .seconds(4))
        #expect(
            world.machines.allSatisfy { $0.record?.ancestors ?? [] == [] }, "\(world.recentTrace)")
    }

    @Test(
        "a new leader does not reinstate a replaced machine that it reaches through a stale DNS address"
    )
    func staleNameAtNextLeader() throws {
        try begin(three, usesNames: true)
        try lead(by: 1)
        world.run(for: .seconds(8))
        world.suspend(world[3])
        let successor = world.moveName(of: 3, to: 13, with: three)
        world.start(successor)
        func isMember() -> Bool {
            world[2].record?.hasVoter(NodeID(3), disk: successor.directory.id) == true
        }
        try #require(world.run { isMember() && world[2].record?.phase == .settled })
        try lead(by: 2)
        world.resume(world[3])
        #expect(!world.run(upTo: .seconds(3)) { !isMember() }, "\(world.recentTrace)")
    }

    @Test(
        "new peers do not bootstrap a second cluster when only one follower knows about them"
    )
    func newcomersHearOnlyFollower() throws {
        try begin(three)
        try lead(by: 1)
        world.crash(world[3])
        world.reload(world[2], with: file(3...5))
        world.run(for: .seconds(1))
        world.start([4, 5], with: file(3...5))
        world.run(for: .seconds(5))
        #expect(world.working.map(\.id) == [1], "\(world.recentTrace)")
    }

    @Test(
        "if machines given up as lost return after a recovery, only one copy of the service runs 3 s later",
        arguments: [false, true])
    func lostReturn(hasKeys: Bool) throws {
        try begin(three, hasKeys: hasKeys)
        for id in [2, 3] { world.crash(world[id]) }
        try recoverAlone(1, without: [2, 3])
        let next = [1: 1, 2: 12, 3: 13]
        world.start(1...3, with: next)
        try settle(on: next)
        for id in [2, 3] { world.start(world[id]) }
        world.run(for: .seconds(3))
        #expect(world.working.map(\.host) == [1], "\(world.recentTrace)")
        #expect(world[2].record?.clusterID == world[1].record?.clusterID)
    }

    @Test(
        "if two survivors recover alone one after the other, the second gets a higher term than the first",
        arguments: [2, 3])
    func successiveRecoveries(peers: Int) throws {
        try begin(file(1...peers))
        for machine in world.machines { world.crash(machine) }
        var tokens: [Term] = []
        for id in [1, 2] {
            try recoverAlone(id, without: (1...peers).filter { $0 != id })
            expectWrites()
            tokens.append(world[id].directory.state.term)
            world.crash(world[id])
        }
        #expect(tokens[0] < tokens[1])
    }

    @Test(
        "a peer that gets its old disk back after a recovery backs up the old log before it rejoins"
    )
    func volumesMissing() throws {
        try begin(three)
        world.crash(world[1])
        world.run(for: .seconds(1))
        expectWrites()
        world.isWriting = false
        world.run(for: .milliseconds(200))
        let volumes = [2, 3].map { world[$0].directory }
        for id in [2, 3] { world.wipe(world[id]) }
        world.start(1...3, with: three)
        try settle(on: three)
        for (id, volume) in zip([2, 3], volumes) {
            world.crash(world[id])
            world[id].directory = volume
        }
        world.start(1...3, with: three)
        world.run(for: .seconds(1))
        try settle(on: three)
        #expect([2, 3].map { world[$0].directory.logBackups } == volumes.map { [$0.log.last] })
    }

    @Test(
        "with bootstrap disabled, new peers that reach no member create no cluster, and join when one returns"
    )
    func newcomersWithoutBootstrap() throws {
        try begin(one)
        for id in 1...3 { world.install(three, on: id).file.mayBootstrap = false }
        world.crash(world[1])
        world.start([2, 3], with: three)
        world.run(for: .seconds(4))
        #expect(world[2].directory.state.isEmpty)
        #expect(world[3].directory.state.isEmpty)
        world.start(world[1])
        try settle(on: three)
        expectWrites()
    }

    @Test(
        "if a new cluster needs all peers, two wiped peers wait for the third and for a recover request"
    )
    func wipedMajorityWaits() throws {
        try begin(three)
        for machine in world.machines { machine.file.bootstrapNeedsAllPeers = true }
        world.crash(world[1])
        for id in 2...3 { world.wipe(world[id]) }
        world.start([2, 3], with: three)
        world.run(for: .seconds(10))
        #expect(world[2].directory.state.isEmpty)
        #expect(world[3].directory.state.isEmpty)
        world.start(world[1])
        world.run(for: .seconds(4))
        #expect(world.leader == nil)
        world.sendQuery(world[1], .recover(gone: []))
        try settle(on: three)
        #expect(world[2].record?.ancestors.count == 1)
    }

    @Test("if a new cluster needs all peers, writes survive a start of two peers without volumes")
    func volumesReturn() throws {
        try begin(three)
        for machine in world.machines { machine.file.bootstrapNeedsAllPeers = true }
        world.crash(world[3])
        world.run(for: .seconds(1))
        expectWrites()
        world.isWriting = false
        world.run(for: .milliseconds(200))
        let volumes = [1, 2].map { world[$0].directory }
        for id in [1, 2] { world.wipe(world[id]) }
        world.start(1...3, with: three)
        world.run(for: .seconds(10))
        #expect(world.leader == nil)
        for (id, volume) in zip([1, 2], volumes) {
            world.crash(world[id])
            world[id].directory = volume
        }
        world.start(1...3, with: three)
        try settle(on: three)
        #expect(world[3].record?.ancestors == [])
        #expect(world[3].directory.log.last >= volumes[0].log.last)
    }

    @Test("if a new cluster needs all peers, a cluster of two still replaces a disk by itself")
    func losslessRecoveryNeedsNoOperator() throws {
        let two = file(1...2)
        try begin(two)
        for machine in world.machines { machine.file.bootstrapNeedsAllPeers = true }
        world.wipe(world[2])
        change(to: two)
        try settle(on: two)
        expectWrites()
    }

    @Test("with bootstrap disabled, a cluster of two that loses a disk waits for a recover request")
    func lostDiskWithoutBootstrap() throws {
        let two = file(1...2)
        try begin(two)
        for machine in world.machines { machine.file.mayBootstrap = false }
        world.wipe(world[2])
        change(to: two)
        world.run(for: .seconds(4))
        #expect(world.leader == nil)
        #expect(world[1].record?.ancestors == [])
        world.sendQuery(world[1], .recover(gone: []))
        try settle(on: two)
        expectWrites()
    }

    @Test(
        "a removed peer does not start a recovery just because the running members ignore its probes",
        arguments: [false, true], [0, 2_000])
    func removedPeerDoesNotRecover(hasKeys: Bool, millisecondsAfterReload: Int) throws {
        try begin(file(1...4), hasKeys: hasKeys)
        change(to: three)
        try settle(on: three)
        for round in 1...60 {
            if round == 30 {
                world.reload(world[4], with: file([4]))
                world.run(for: .milliseconds(millisecondsAfterReload))
            }
            world.sendQuery(world[4], round < 30 ? .undrain : .vouchForFile)
            world.run(for: .milliseconds(100))
        }
        #expect(world.machines.allSatisfy { $0.record?.ancestors == [] }, "\(world.recentTrace)")
    }

    @Test("a removed peer that is the only survivor can recover the cluster from its own log")
    func removedSurvivor() throws {
        try begin(three)
        expectWrites()
        change(to: file(1...2))
        try settle(on: file(1...2))
        world.isWriting = false
        for id in 1...3 { world.crash(world[id]) }
        let kept = world[3].directory.log.last
        try recoverAlone(3, without: [1, 2])
        #expect(kept > .zero)
        #expect(world[3].directory.log.last > kept)
        #expect(world[3].record?.ancestors.count == 1)
    }

    /// Starts a peer with a cluster file that lists only itself, and asks it to recover unless it
    /// does so on its own.
    private func recoverAlone(_ id: Int, without gone: [Int]) throws {
        world.start([id], with: file([id]))
        world.run(for: .seconds(2))
        if !world.hasSettled(on: file([id])) {
            world.sendQuery(world[id], .recover(gone: gone.map { NodeID($0) }))
        }
        try settle(on: file([id]))
    }
}
