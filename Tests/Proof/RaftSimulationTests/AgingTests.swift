import Raft
import RaftServer
import Testing

@testable import RaftSimulation

@Suite("A cluster whose disks fill up, or whose timing changes", .long)
struct AgingTests {
    @Test("nothing counts as saved while a snapshot that found no room is written again")
    func repeatedSnapshots() {
        var settings = Settings(peers: 3, seed: 1)
        settings.proposalsPerSecond = 1
        settings.leastLogBytes = 0
        settings.mix[.fullDisk] = FaultMix.greatestStrength
        var run = Operator(settings)
        run.cluster.run(for: .seconds(60))
        #expect(run.cluster.violations == [])
        #expect(run.cluster.statistics.faults[.fullDisk] >= 3)
    }

    @Test("the checker notices a term or an entry that only the peer believes to be saved")
    func beliefs() throws {
        var (cluster, leader) = try settled()
        cluster.propose(1, at: leader.node.id.index)
        cluster.run(for: .seconds(1))
        let later = cluster.peers[leader.node.id.index]
        #expect(later.disk.checkSavedState(of: later.node) == [])
        #expect(
            leader.disk.checkSavedState(of: later.node) == [
                "it believes that entry \(later.node.log.last.index) is saved, but it is not"
            ])
        leader.disk = SimulatedDisk()
        #expect(
            leader.disk.checkSavedState(of: leader.node) == [
                "it believes that its term and its vote are saved, but they are not"
            ])
    }

    /// Restarts both followers of a leader with a lease of 3 s, with the default timing.
    private func shortened(leaving duration: Duration?) throws -> SimulatedCluster {
        var settings = Settings(peers: 3, seed: 1)
        settings.timing = Timing(electionTimeout: .seconds(3) ... .milliseconds(4_500))
        var run = Operator(settings)
        run.cluster.run(for: .seconds(5))
        let leader = try #require(run.cluster.leader)
        for index in 0..<3 where index != leader {
            var file = run.cluster.file
            file.timing = Timing()
            run.restart(index, withFile: file)
            #expect(run.cluster.peers[index].disk.promiseDuration == .seconds(3))
            run.cluster.peers[index].disk.promiseDuration = duration
        }
        run.cluster.run(for: .seconds(7))
        return run.cluster
    }

    @Test(
        "followers with a shorter timeout elect a leader only after the old lease",
        arguments: [Duration.seconds(3), nil])
    func shorterTimeout(duration: Duration?) throws {
        let cluster = try shortened(leaving: duration)
        #expect(cluster.violations == [])
        #expect(cluster.peers.contains { $0.isLeading && $0.node.timing == Timing() })
    }

    @Test("followers that forget their longer timeout elect a leader during the old lease")
    func forgottenTimeout() throws {
        let cluster = try shortened(leaving: .milliseconds(300))
        #expect(cluster.violations.first?.text.hasPrefix("its lease begins") == true)
    }
}
