import Raft
import RaftWire
import Testing

@testable import RaftSimulation

@Suite("Random membership changes")
struct RandomChangeTests {
    @Test(
        "random membership changes under faults violate no invariant and end with the intended members",
        arguments: 0..<2)
    func changes(seed: Int) {
        let cluster = Simulation(peers: 3 + seed, seed: UInt64(seed), changes: 3).run()
        #expect(cluster.violations == [], "\(cluster.trace.text(withDetails: false))")
        #expect(cluster.statistics.changeCount == 3)
    }

    @Test(
        "growing from three peers to five and back under faults gives the same trace for the same seed"
    )
    func replay() {
        let runs = (0..<2).map { _ in
            var settings = Settings.withMembershipChanges(peers: 3, seed: 1)
            settings.hasKeys = true
            settings.keepsWholeTrace = true
            settings.mix[.drift] = 8
            settings.clientInterval = 20_000
            var run = MembershipChangeOperator(settings)
            run.healAndSettle()
            let three = run.targetFile
            for file in [three.placingPeer(4, onHost: 4).placingPeer(5, onHost: 5), three] {
                run.performChange(.ids, injectsFaults: true) {
                    $0.cluster.areClientsIdle = false
                    $0.rollOut(file)
                    $0.runUntilChangeEnds()
                }
                #expect(run.cluster.peers[0].disk.record?.ids.count == file.ids.count)
            }
            run.cluster.checkStoreHistory()
            return run.cluster
        }
        #expect(runs[0].violations == [])
        #expect(runs[0].trace.lines == runs[1].trace.lines)
        let statistics = runs[0].statistics
        #expect(statistics[.commands] > 0)
        #expect(statistics[.operations] - statistics[.unansweredOperations] > 20)
        let rates = runs[0].peers.map {
            $0.clock.instant(at: runs[0].now + 1_000_000) - $0.clock.instant(at: runs[0].now)
        }
        #expect(Set(rates).count > 1)
    }
}
