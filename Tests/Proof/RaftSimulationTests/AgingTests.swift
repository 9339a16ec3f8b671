import Raft
import RaftServer
import Testing

@testable import RaftSimulation

@Suite("A cluster whose disks fill up, or whose timing changes", .long)
struct AgingTests {
    @Test("no invariant is violated when full disks force peers to retry their snapshots")
    func repeatedSnapshots() {
        var settings = Settings(peers: 3, seed: 1)
        settings.proposalsPerSecond = 1
        settings.leastLogBytes = 0
        settings.mix[.fullDisk] = FaultMix.greatestStrength
        var run = SimulatedOperator(settings)
        run.cluster.run(for: .seconds(60))
        #expect(run.cluster.violations == [])
        #expect(run.cluster.statistics.faults[.fullDisk] >= 3)
    }

    @Test(
        "the checker reports a term or an entry that a peer considers saved but that is not on its disk"
    )
    func unsavedState() throws {
        var (cluster, leader) = try settled()
        cluster.proposeCommands(1, at: leader.node.id.index)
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

    /// Starts a cluster with a lease of 3 s, and restarts both followers with the shorter default
    /// timing.
    ///
    /// The followers' disks say that their promises to the leader last for `duration`.
    private func clusterWithShortenedTimeout(leaving duration: Duration?) throws -> SimulatedCluster
    {
        var settings = Settings(peers: 3, seed: 1)
        settings.timing = Timing(electionTimeout: .seconds(3) ... .milliseconds(4_500))
        var run = SimulatedOperator(settings)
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
        "followers that restart with a shorter election timeout elect a leader only after the old lease ends",
        arguments: [Duration.seconds(3), nil])
    func shorterTimeout(duration: Duration?) throws {
        let cluster = try clusterWithShortenedTimeout(leaving: duration)
        #expect(cluster.violations == [])
        #expect(cluster.peers.contains { $0.isLeading && $0.node.timing == Timing() })
    }

    @Test(
        "the simulator reports overlapping leases if followers forget the election timeout from before a restart"
    )
    func forgottenTimeout() throws {
        let cluster = try clusterWithShortenedTimeout(leaving: .milliseconds(300))
        #expect(cluster.violations.first?.text.hasPrefix("its lease begins") == true)
    }
}
