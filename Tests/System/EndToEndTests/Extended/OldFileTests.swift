import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire
import Testing

extension RealProcesses {
    @Suite("A machine that returns with an outdated cluster.json")
    struct OldFileTests {
        private let returning = [NodeID(1), NodeID(2)]
        private let three = [NodeID(1), NodeID(2), NodeID(3)]

        @Test(
            "two of five peers elect no leader after restarting with an old cluster file that lists only three peers",
            .long)
        func oldFile() throws {
            // Peer 5 never responds, so the cluster saves no membership record, and its members are
            // fixed by the cluster file.
            let cluster = try Cluster(ClusterPlan(raftd, peers: 5))
            for peer in cluster.peers.prefix(4) { try peer.start() }
            try cluster.waitForLeader()
            for id in returning {
                try cluster.waitForCondition("peer \(id) to save its members", upTo: .seconds(10)) {
                    _ in
                    cluster.directory.read("data-\(id)/peers").isEmpty ? nil : true
                }
                try cluster[id].kill()
                try cluster.configure(id, peers: three)
            }
            for id in returning { try cluster[id].start() }
            for id in returning {
                let line = try cluster.waitForLogEvent("otherMembers", by: id)
                #expect(line.message.contains("1, 2, 3, 4, 5"))
            }
            try cluster.watchReports(for: .seconds(2)) { reports in
                for id in returning { try #require(reports[id]?.isLeader != true) }
            }
            for id in returning {
                try cluster[id].kill()
                try cluster.configure(id, peers: cluster.ids)
                try cluster[id].start()
            }
            try cluster[NodeID(5)].start()
            try cluster.waitUntilAllMayVote()
            try cluster.waitForLeader()
        }

        @Test(
            "a cluster grows from three peers to five if all peers are stopped and started with the new cluster file"
        )
        func stopAllStartAll() throws {
            let cluster = try Cluster(ClusterPlan(raftd, peers: 5))
            for id in three {
                try cluster.configure(id, peers: three)
                try cluster[id].start()
            }
            let before = try cluster.waitForLeader()
            for id in cluster.runningIDs { try cluster[id].kill() }
            for id in three { try cluster.configure(id, peers: cluster.ids) }
            try cluster.startAll()
            try cluster.waitForLeader(among: cluster.ids, after: before.term)
            try cluster.waitUntilAllMayVote()
        }
    }
}
