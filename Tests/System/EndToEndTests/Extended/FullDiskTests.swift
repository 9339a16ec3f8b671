import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import Testing

extension RealProcesses {
    @Suite(
        "A full disk",
        .needsRight(to: .mount))
    struct FullDiskTests {
        @Test(
            "on a full disk, a new peer exits with status 74, and it starts normally once there is space"
        )
        func start() throws {
            let cluster = try Cluster(ClusterPlan(raftd, peers: 1))
            let disk = try SmallDisk()
            try disk.fill()
            let arguments = [
                "--config", cluster.configurationPath, "--id", "1",
                "--data-dir", disk.path + "/data",
            ]
            let run = try CompletedProgram(raftd, arguments)
            #expect(run.exit == .status(74))
            #expect(run.output == "")
            #expect(
                run.error.hasSuffix(
                    "No space left on device; make room on the disk and start again\n"))
            #expect(run.error.split(separator: "\n").count == 1)

            try disk.makeRoom()
            let secondRun = try CompletedProgram(
                "timeout", ["--preserve-status", "1", raftd, "--log-format", "json"] + arguments)
            #expect(secondRun.exit == .status(0))
            let won = #""event":"leadershipWon","cluster":"test","peer":1,"term":1,"votes":1,"#
            #expect(secondRun.error.contains(won), "\(secondRun.error)")
        }

        @Test("running peers keep voting when the disk fills up, because their space is reserved")
        func whileRunning() throws {
            let disk = try SmallDisk()
            var plan = ClusterPlan(raftd, peers: 3)
            // If a flag is given several times, the last value counts.
            plan.argumentsOfPeer = { id in ["--data-dir", "\(disk.path)/data-\(id)"] }
            let cluster = try Cluster(plan)
            try cluster.startAll()
            try cluster.waitUntilAllMayVote()
            try cluster.waitUntilMembersAreSaved()
            var known = try cluster.waitForLeader()
            try disk.fill()
            for _ in 1...3 {
                try cluster[known.leader].kill()
                let next = try cluster.waitForLeader(after: known.term)
                try cluster[known.leader].start()
                known = next
                #expect(try cluster.waitForLeader() == known)
            }
        }
    }
}
