import Raft
import RaftServer
import RaftWire
import Testing

@testable import RaftSimulation

/// Scripted scenarios in which the members of a simulated cluster change.
///
/// The tests are in the folder `Stories`, and this file has their helpers. When a test ends,
/// `deinit` checks that the simulator has found no violation.
@Suite("Membership change scenarios")
final class StoryTests {
    var world = ClusterFixture(seed: 1)
    let one = file([1])
    let three = file(1...3)
    let five = file(1...5)

    deinit {
        #expect(world.violations == [], "\(world.recentTrace)")
        world.end()
    }

    /// Starts a new cluster with the peers of a cluster file, and waits until it has settled.
    func begin(
        _ file: File, isWriting: Bool = true, hasKeys: Bool = false, usesNames: Bool = false,
        adjust: (inout Settings) -> Void = { _ in }
    )
        throws
    {
        world.end()
        world = ClusterFixture(seed: 1, hasKeys: hasKeys, usesNames: usesNames, adjust: adjust)
        world.isWriting = isWriting
        world.start(file.keys.sorted(), with: file)
        try settle(on: file)
        world.run(for: .milliseconds(500))
    }

    /// Runs until the members are those of a cluster file, and fails the test if that takes too
    /// long.
    func settle(
        on file: File, upTo limit: Duration = .seconds(10),
        at line: SourceLocation = #_sourceLocation
    ) throws {
        try #require(
            world.settles(on: file, upTo: limit), "\(world.recentTrace)", sourceLocation: line)
    }

    /// Reloads every machine with a cluster file, and starts the peers of that file.
    func change(to file: File) {
        for machine in world.machines { world.reload(machine, with: file) }
        world.start(file.keys.sorted(), with: file)
    }

    /// Makes the peer on the given host the leader, and waits until it runs the service.
    func lead(by host: Int) throws {
        if let leader = world.leader, leader !== world[host] {
            world.sendQuery(leader, .transfer(to: NodeID(world[host].id)))
        }
        try #require(
            world.run { world[host].isLeader && world[host].isWorking }, "\(world.recentTrace)")
    }

    var follower: Host { world.running.first { !$0.isLeader } ?? world[1] }

    func state(_ host: Int) -> StateReport? { world[host].server?.stateReport(at: world.now) }

    /// Expects the cluster to confirm another write.
    func expectWrites(at line: SourceLocation = #_sourceLocation) {
        let before = world.confirmedCount
        world.isWriting = true
        #expect(
            world.run { world.confirmedCount > before }, "\(world.recentTrace)",
            sourceLocation: line)
    }
}

extension [UInt8] {
    func contains(text: String) -> Bool { firstRange(of: Array(text.utf8)) != nil }
}
