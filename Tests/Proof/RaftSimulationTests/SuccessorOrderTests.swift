import Raft
import RaftWire
import Testing

@testable import RaftSimulation

/// Holds "Choose who leads" in Configuration.md to its word, on a calm network.
@Suite("Who leads next")
struct SuccessorOrderTests {
    @Test("the healthy follower with the highest priority takes over, however the leader is lost")
    func highestPriority() { verifyOrder(of: .equal, seeds: 1...2) }

    @Test(
        "the first group that has a peer takes over, however the leader is lost", .long,
        arguments: Spares.allCases)
    func groups(spares: Spares) { verifyOrder(of: spares, seeds: 3...6) }

    @Test(
        "a preferred machine takes the service back 30 s after its return, but only under preempt",
        .long, arguments: LeaderLoss.allCases, [3, 5])
    func failback(loss: LeaderLoss, size: Int) {
        for isPreempting in [true, false] {
            var cluster = RankedCluster(
                size: size, spares: .equal, timeout: Timing.recommendedTimeout, seed: 1,
                isPreempting: isPreempting)
            _ = cluster.successor(after: loss)
            let delay = cluster.timeUntilLeaderReturns(after: loss)
            #expect(
                delay.map { .seconds(29) ... .seconds(37) ~= $0 } == (isPreempting ? true : nil))
            #expect(cluster.violations == [])
        }
    }

    private func verifyOrder(of spares: Spares, seeds: ClosedRange<UInt64>) {
        // Three peers cannot lose two.
        for size in spares == .bestIsOff ? [5] : [3, 5] {
            for timeout in [.milliseconds(300), Timing.recommendedTimeout] {
                for seed in seeds {
                    let calm = RankedCluster(
                        size: size, spares: spares, timeout: timeout, seed: seed)
                    let misordered = LeaderLoss.allCases.filter { loss in
                        var cluster = calm
                        return cluster.successor(after: loss) != cluster.expectedSuccessor
                            || !cluster.violations.isEmpty
                    }
                    #expect(misordered == [], "\(size) peers, \(timeout.inWords), seed \(seed)")
                }
            }
        }
    }
}
