import Raft
import RaftGuard
import RaftService
import RaftWire
import Testing

@testable import RaftSimulation

@Suite("A drain while no follower can save the log")
struct DrainTests {
    @Test("the service stays on a drained leader until a follower has caught up, and then moves")
    func laggingFollowers() throws {
        var settings = Settings(peers: 3, seed: 1)
        settings.hasGuards = true
        settings.command = CommandSettings(name: "command", exitPolicy: .resign)
        var run = SimulatedOperator(settings)
        run.startWithoutFaults()
        let leader = try #require(run.serviceHost)
        let term = run.cluster.highestTerm
        for follower in 0..<3 where follower != leader {
            run.cluster.peers[follower].nextFlush = 1_000_000
        }
        run.cluster.appendEntry(at: leader)
        run.cluster.run(for: .milliseconds(200))

        run.cluster.sendQuery(.drain, to: leader)
        run.cluster.run(for: .milliseconds(600))
        #expect(run.cluster.violations == [])
        #expect(run.serviceHost == leader)
        #expect(run.cluster.highestTerm == term)

        run.cluster.run(for: .seconds(15))
        #expect(run.cluster.violations == [])
        #expect(try #require(run.serviceHost) != leader)
    }
}
