import Raft
import RaftServer
import RaftWire
import Testing

@testable import RaftSimulation

// Tests that a healthy majority always has a leader.
extension StoryTests {
    @Test(
        "the service keeps running on the leader if all peers are drained at once",
        arguments: [2, 3])
    func allDrained(peers: Int) throws {
        try begin(file(1...peers), isWriting: false)
        try lead(by: 1)
        world.run(for: .milliseconds(520))
        for id in (1...peers).reversed() { world.sendQuery(world[id], .drain) }
        world.run(for: .seconds(5))
        #expect(world.working.map(\.id) == [1], "\(world.recentTrace)")
        world.sendQuery(world[2], .undrain)
        #expect(world.run { world.working.map(\.id) == [2] }, "\(world.recentTrace)")
    }

    @Test(
        "a leader that is being removed keeps running the service while the remaining peers' disks stall"
    )
    func leavingWhileDisksStall() throws {
        try begin(three)
        try lead(by: 1)
        world.run(for: .seconds(1))
        change(to: file(2...3))
        let isJoint = world.run(checkingEvery: .microseconds(50)) {
            world[1].record?.phase == .joint
        }
        try #require(isJoint, "\(world.recentTrace)")
        // The cooldown keeps the followers from taking over before their disks have stalled. It has
        // to begin before they confirm the record, after which the leader hands over at once.
        let cooldown = ServerInput.event(.electionCooldown(for: .seconds(2)))
        for id in 2...3 { world.cluster.handle(cooldown, at: world[id].index) }
        world.run(for: .seconds(1))
        let term = world[1].node?.durable.term
        for id in 2...3 { world[id].stalledUntil = world.now + .seconds(3) }
        world.run(for: .seconds(2))
        #expect(world.working.map(\.id) == [1], "\(world.recentTrace)")
        #expect(world[1].node?.durable.term == term)
        try settle(on: file(2...3))
    }

    @Test(
        "a membership change that would leave only a drained peer waits, and can still be cancelled"
    )
    func noWayBack() throws {
        try begin(three)
        try lead(by: 1)
        world.sendQuery(world[3], .drain)
        world.run(for: .milliseconds(300))
        change(to: file([3]))
        world.run(for: .seconds(4))
        #expect(
            world[1].lines.contains { $0.event == "membersWait" && $0.message.contains("undrain") })
        change(to: three)
        try settle(on: three)
        world.crash(world[1])
        world.start(world[1])
        expectWrites()
    }

    @Test(
        "writes resume if the leader restarts during a membership change whose new members are all drained"
    )
    func leavingPeerAsLastResort() throws {
        try begin(three)
        try lead(by: 1)
        world.sendQuery(world[3], .drain)
        world.install(file(3...4), on: 4).directory.isDrained = true
        change(to: file(3...4))
        world.sendQuery(world[4], .drain)
        try #require(world.run { world[2].record?.phase == .joint }, "\(world.recentTrace)")
        world.crash(world[1])
        world.start(world[1])
        expectWrites()
    }

    @Test(
        "a follower refuses a cluster file that gives another follower's address to a different id")
    func shiftedFollower() throws {
        try begin(three)
        try lead(by: 2)
        world.run(for: .seconds(2))
        for machine in world.machines { world.reload(machine, with: [1: 1, 2: 3]) }
        world.run(for: .seconds(2))
        #expect(world[1].logged("configurationRefused"))
        world.crash(world[2])
        expectWrites()
    }

    @Test(
        "a sole member with priority 0 still adds new peers, so that one of them can lead"
    )
    func onlyWitnessLeft() throws {
        try begin(one)
        world.crash(world[1])
        for id in 1...3 { world.install(three, on: id).file.priorities = [1: 0] }
        world.start(1...3, with: three)
        try settle(on: three)
        #expect(world.run { world.working.map { $0.id != 1 } == [true] }, "\(world.recentTrace)")
    }

    @Test(
        "a peer that discarded its damaged log cannot continue as a cluster of one"
    )
    func stuckRegrouping() throws {
        let two = file(1...2)
        try begin(two)
        try lead(by: 2)
        expectWrites()
        world.crash(world[1])
        world.drops = { _, _, bytes in bytes.contains(text: "AppendEntries") }
        world.start(world[1], logDamage: "a bit has flipped")
        try #require(world.run { world[1].logged("logReplaced") })
        world.crash(world[2])
        world.drops = { _, _, _ in false }
        world.reload(world[1], with: one)
        world.run(for: .seconds(3))
        change(to: two)
        try settle(on: two)
        expectWrites()
    }

    @Test(
        "peers refuse a cluster file that gives their addresses to other ids, and the service keeps running"
    )
    func shiftedIDs() throws {
        try begin(three)
        try lead(by: 2)
        let starts = world.starts
        for machine in world.machines { world.reload(machine, with: [1: 2, 2: 3]) }
        world.run(for: .seconds(4))
        #expect(world[2].logged("configurationRefused"))
        #expect(world[3].logged("configurationRefused"))
        #expect(world[2].isWorking)
        #expect(world.starts == starts)
    }
}
