import Raft
import RaftServer
import RaftService
import Testing

@testable import RaftSimulation

@Suite("Machines that come back with old state", .long)
struct OldStateTests {
    private func settled(
        _ peers: Int, seed: UInt64, isProbing: Bool = true, hasKeys: Bool = false,
        isFixed: Bool = false
    ) -> SimulatedOperator {
        var settings = Settings(peers: peers, seed: seed)
        settings.timing = Timing(isProbing: isProbing)
        settings.hasKeys = hasKeys
        settings.recordsMembers = !isFixed
        var run = SimulatedOperator(settings)
        run.cluster.reachSteadyState()
        return run
    }

    @Test(
        "peers that restart with the cluster file from before the cluster grew cannot elect a leader",
        arguments: [5, 6, 7])
    func oldFiles(peers: Int) {
        for seed in UInt64(0)..<3 {
            var run = settled(peers, seed: seed, isFixed: true)
            var generator = SeededGenerator(seed: seed)
            run.verifyOldClusterFileCannotLead(&generator)
            #expect(run.cluster.violations == [])
        }
    }

    @Test(
        "the simulator catches peers that forget the current members and campaign with an old cluster file"
    )
    func withoutMemory() {
        var run = settled(5, seed: 1, isFixed: true)
        for index in run.cluster.peers.indices {
            run.cluster.peers[index].disk.memory = ClusterMemory()
        }
        var generator = SeededGenerator(seed: 1)
        run.verifyOldClusterFileCannotLead(&generator)
        #expect(
            run.cluster.violations.first?.text
                == "its election in term 2 begins with 2 pre-votes, its own included")
    }

    @Test(
        "a peer detects that its disk was rolled back to an old copy, and later votes again",
        arguments: [3, 5], [true, false])
    func rollback(peers: Int, isProbing: Bool) {
        for seed in UInt64(0)..<3 {
            var run = settled(peers, seed: seed, isProbing: isProbing)
            var generator = SeededGenerator(seed: seed)
            run.verifyRollbackIsDetected(&generator)
            #expect(run.cluster.violations == [])
            #expect(run.cluster.peers.contains { $0.server.peer.isRolledBack })
        }
    }

    @Test(
        "in a cluster with signing keys, a peer still detects that its disk was rolled back",
        arguments: [true, false])
    func rollbackWithKeys(isProbing: Bool) {
        for seed in UInt64(0)..<4 {
            var run = settled(3, seed: seed, isProbing: isProbing, hasKeys: true)
            var generator = SeededGenerator(seed: seed)
            run.verifyRollbackIsDetected(&generator)
            #expect(run.cluster.violations == [])
            #expect(run.cluster.peers.contains { $0.server.peer.isRolledBack })
        }
    }
}
