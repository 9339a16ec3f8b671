import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import Testing

extension RealProcesses {
    /// The three election scenarios of MIT's Raft lab.
    ///
    /// `RAFT_ROUNDS=100 swift test --filter LabTests` runs each of them 100 times.
    @Suite("The election scenarios of MIT's Raft lab")
    struct LabTests {
        static let rounds = 1...max(1, parameter("RAFT_ROUNDS", default: 1))

        @Test(
            "initial election: three peers elect one leader, and keep it while nothing fails",
            arguments: rounds)
        func initialElection(round: Int) throws {
            let cluster = try startedCluster(3)
            let first = try cluster.waitForLeader()
            #expect(first.term >= Term(1))
            try cluster.expectUnchanged(first, for: .seconds(2))
        }

        @Test(
            "election after network failure: a leader is elected whenever a majority is connected, and only then",
            arguments: rounds)
        func networkFailure(round: Int) throws {
            let cluster = try startedCluster(3, proxied: true)
            let proxy = try #require(cluster.proxy)
            let first = try cluster.waitForLeader()

            proxy.isolate([first.leader])
            let others = cluster.others(than: first.leader)
            let second = try cluster.waitForLeader(among: others, after: first.term)
            #expect(others.contains(second.leader))

            proxy.isolate([])
            #expect(try cluster.waitForLeader() == second)

            let last = try #require(others.first { $0 != second.leader })
            proxy.isolate([second.leader, last])
            try cluster.expectNoLeader(for: .seconds(2))

            proxy.isolate([last])
            let connected = cluster.others(than: last)
            let third = try cluster.waitForLeader(among: connected, after: second.term)
            proxy.isolate([])
            #expect(try cluster.waitForLeader().term >= third.term)
        }

        @Test(
            "many elections: seven peers have a leader whenever a random three of them are cut off",
            arguments: rounds)
        func manyElections(round: Int) throws {
            // With the usual timing, seven unoptimized peers and their proxy need a third of a
            // core. On a busy machine they get less, and no election would end in time.
            let timing = Timing(
                heartbeatInterval: .milliseconds(300),
                electionTimeout: .milliseconds(1_000) ... .milliseconds(2_000))
            let cluster = try startedCluster(7, proxied: true, timing: timing)
            let proxy = try #require(cluster.proxy)
            try cluster.waitForLeader()
            for _ in 1...10 {
                let isolated = Array(cluster.ids.shuffled().prefix(3))
                proxy.isolate(isolated)
                try cluster.waitForLeader(among: cluster.ids.filter { !isolated.contains($0) })
                proxy.isolate([])
                try cluster.waitForLeader()
            }
        }
    }
}
