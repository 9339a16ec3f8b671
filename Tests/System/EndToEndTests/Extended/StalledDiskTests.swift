import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import Testing

extension RealProcesses {
    @Suite(
        "Stalled disks",
        .needsStrace, .needsRight(to: .trace))
    struct StalledDiskTests {
        /// Makes every flush of a peer hang until the returned process is released.
        private func stall(_ id: NodeID, of cluster: Cluster) throws -> ChildProcess {
            try SystemCallTrace.attach(
                to: try #require(cluster[id].processID), of: cluster,
                inject: "fdatasync:delay_enter=600s")
        }

        @Test(
            "a write commits once any majority has flushed it, and a leader whose disk hangs keeps leading",
            .long)
        func majority() throws {
            var plan = ClusterPlan(raftd, peers: 3)
            plan.timing = Timing(electionTimeout: .milliseconds(1_000) ... .milliseconds(1_500))
            let cluster = try Cluster(plan)
            try cluster.startAll()
            try cluster.waitUntilAllMayVote()
            let leadership = try cluster.waitForLeader()
            func run(_ line: String..., within limit: String = "30s") throws -> CompletedProgram {
                try CompletedProgram(
                    raftctl, line + ["--config", cluster.configurationPath, "--timeout", limit])
            }
            #expect(try run("put", "a", "1").exit == .status(0))
            let leader = try stall(leadership.leader, of: cluster)
            let follower = try stall(cluster.others(than: leadership.leader)[0], of: cluster)
            #expect(try run("put", "a", "2", within: "2s").exit == .status(75))
            #expect(try run("get", "a").output == "1")
            _ = consume follower
            #expect(try run("put", "b", "3").exit == .status(0))
            #expect(try run("get", "a").output == "2")
            try cluster.waitForLogEvent("diskHung", by: leadership.leader)
            let check = try run("check")
            #expect(check.exit == .status(1))
            #expect(check.output.contains(" hangs: see dmesg there"))
            #expect(
                try run("metrics").output.contains(
                    #"raft_disk_hung{cluster="test",peer="\#(leadership.leader)"} 1"#))
            #expect(try cluster.waitForLeader() == leadership)
            _ = consume leader
        }
    }
}
