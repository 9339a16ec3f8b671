import Raft
import RaftServer
import RaftWire
import Testing

@testable import RaftSimulation

/// The stories are in the folder `Stories`.
@Suite("Situations in which the members change")
final class StoryTests {
    var world = Stage(seed: 1)
    let one = file([1])
    let three = file(1...3)
    let five = file(1...5)

    deinit {
        #expect(world.violations == [], "\(world.story)")
        world.end()
    }

    func begin(
        _ file: File, isWriting: Bool = true, hasKeys: Bool = false, usesNames: Bool = false,
        adjust: (inout Settings) -> Void = { _ in }
    )
        throws
    {
        world.end()
        world = Stage(seed: 1, hasKeys: hasKeys, usesNames: usesNames, adjust: adjust)
        world.isWriting = isWriting
        world.start(file.keys.sorted(), with: file)
        try settle(on: file)
        world.run(for: .milliseconds(500))
    }

    func settle(
        on file: File, upTo limit: Duration = .seconds(10),
        at line: SourceLocation = #_sourceLocation
    ) throws {
        try #require(world.settles(on: file, upTo: limit), "\(world.story)", sourceLocation: line)
    }

    /// Reloads every machine with a file, and starts the peers of that file.
    func change(to file: File) {
        for machine in world.machines { world.reload(machine, with: file) }
        world.start(file.keys.sorted(), with: file)
    }

    /// Hands over to the peer at a host, unless it leads.
    func lead(by host: Int) throws {
        if let leader = world.leader, leader !== world[host] {
            world.ask(leader, .transfer(to: NodeID(world[host].id)))
        }
        try #require(world.run { world[host].isLeader && world[host].isWorking }, "\(world.story)")
    }

    var follower: Host { world.running.first { !$0.isLeader } ?? world[1] }

    func state(_ host: Int) -> StateReport? { world[host].server?.state(at: world.now) }

    func expectWrites(at line: SourceLocation = #_sourceLocation) {
        let before = world.confirmedCount
        world.isWriting = true
        #expect(
            world.run { world.confirmedCount > before }, "\(world.story)",
            sourceLocation: line)
    }
}

extension [UInt8] {
    func contains(text: String) -> Bool { firstRange(of: Array(text.utf8)) != nil }
}
