@testable import RaftSimulation
import Testing

@Suite("A cluster without faults")
struct HealthyClusterTests {
    @Test(
        "a cluster without faults elects exactly one leader and keeps it", .long,
        arguments: [1, 2, 3, 4, 5, 7])
    func electsOnce(peers: Int) {
        var cluster = SimulatedCluster(Settings(peers: peers, seed: 1))
        cluster.run(for: .seconds(20))
        #expect(cluster.violations == [])
        #expect(cluster.statistics[.won] == 1)
        #expect(cluster.agreedLeader != nil)
    }
}
