import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import Testing

extension RealProcesses {
    @Suite("The message of a test that has waited in vain")
    struct TimeoutMessageTests {
        @Test("it says who replied and who was cut off, and does not blame the proxy's files")
        func observations() throws {
            let cluster = try startedCluster(3, proxied: true)
            let leader = try cluster.waitForLeader().leader
            let others = cluster.others(than: leader)
            try cluster[others[0]].kill()
            cluster.proxy?.isolate([others[0]])
            // After its restart, this peer warns again that the leader's file has other addresses.
            try cluster[others[1]].kill()
            try cluster[others[1]].start()

            let timeout = #expect(throws: TimeoutError.self) {
                try cluster.waitForCondition("nothing", upTo: .seconds(3)) { _ -> Bool? in nil }
            }
            let message = try #require(timeout?.description)
            let facts = [
                "peer \(others[0]) has ended", "peer \(others[1]) replied ",
                "cut off the peers [\(others[0])]",
            ]
            for fact in facts { #expect(message.contains(fact)) }
            #expect(!message.contains("another cluster.json"))
        }
    }
}
