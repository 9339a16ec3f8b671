import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import Testing

extension RealProcesses {
    @Suite("IPv4 addresses, IPv6 addresses and host names")
    struct AddressTests {
        static let hosts = ["127.0.0.1", "[::1]", "localhost"].filter(isAvailable)

        @Test(
            "peers with IPv4 addresses, IPv6 addresses or host names elect a leader, and replace a dead leader",
            arguments: hosts)
        func election(host: String) throws {
            var plan = ClusterPlan(raftd, peers: 3)
            plan.host = host
            // Zero is a valid id too.
            plan.ids = [0, 1, 9_007_199_254_740_991].map(NodeID.init)
            let cluster = try Cluster(plan)
            try cluster.startAll()
            try cluster.waitUntilAllMayVote()
            try cluster.waitUntilMembersAreSaved()
            let first = try cluster.waitForLeader()
            try cluster[first.leader].kill()
            let second = try cluster.waitForLeader(after: first.term)
            try cluster[first.leader].start()
            #expect(try cluster.waitForLeader() == second)
        }

        /// Returns whether the host can be used here, because not every machine supports IPv6.
        private static func isAvailable(_ host: String) -> Bool {
            host != "[::1]"
                || (try? UDPSocket(boundTo: .loopback(.ipv6, port: 0)).localAddress) != nil
        }
    }
}
