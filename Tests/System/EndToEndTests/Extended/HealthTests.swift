import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire
import Testing

extension RealProcesses {
    @Suite("The service's health check and cleanup command")
    struct HealthTests {
        /// Prepares peers whose services run in the cluster's directory.
        private func cluster(of count: Int, _ arguments: String...) throws -> Cluster {
            var plan = ClusterPlan(raftd, peers: count)
            plan.wrapper = ClusterPlan.clusterDirectoryWrapper
            plan.arguments = arguments
            return try Cluster(plan)
        }

        private func waitForCommand(
            _ state: CommandReport.State, of id: NodeID, in cluster: Cluster
        ) throws {
            try cluster.waitForCondition("a command that is \(state)", upTo: .seconds(15)) {
                reports in
                reports[id]?.command?.state == state ? true : nil
            }
        }

        @Test(
            "a service that fails its health check is restarted or moved to another peer, as --on-exit specifies",
            .long,
            arguments: ["resign", "restart"])
        func failingCheck(policy: String) throws {
            let cluster = try cluster(
                of: 3, "--on-exit", policy, "--check-command", "[ ! -e sick-$RAFT_ID ]",
                "--check-grace", "0", "--", "/bin/bash", "-c",
                "echo $RAFT_ID >>runs; exec sleep 1000")
            try cluster.startAll()
            try cluster.waitUntilAllMayVote()
            let first = try cluster.waitForLeader()
            try waitForCommand(.running, of: first.leader, in: cluster)
            try cluster.directory.write("", to: "sick-\(first.leader)")
            try waitForCommand(.failingCheck, of: first.leader, in: cluster)
            let nextPeer = try cluster.waitForCondition("another run", upTo: .seconds(15)) { _ in
                let runs = cluster.directory.read("runs").split(separator: "\n")
                return runs.count > 1 ? UInt64(runs[1]).map { NodeID($0) } : nil
            }
            #expect((nextPeer == first.leader) == (policy == "restart"))
            #expect(try cluster.waitForLeader().leader == nextPeer)
            try waitForCommand(.running, of: nextPeer, in: cluster)
            let failing = cluster[first.leader].lines(forEvent: "commandUnhealthy")
            #expect(failing.map { $0.stringField("command") }.contains("/bin/bash"))
        }

        @Test(
            "at startup, raftd answers no query until its --cleanup command has finished"
        )
        func cleanup() throws {
            let cluster = try cluster(
                of: 1, "--cleanup",
                "echo begun >>steps; until [ -e go ]; do sleep 0.01; done; echo ended >>steps",
                "--", "/bin/bash", "-c", "echo run >>steps; exec sleep 1000")
            let peer = cluster.peers[0]
            func steps() -> [Substring] {
                cluster.directory.read("steps").split(separator: "\n")
            }
            for life in 1...2 {
                let before = steps().count
                let logged = peer.lines(forEvent: "listening").count
                try peer.start()
                try cluster.waitForCondition("the clean-up to begin", upTo: .seconds(5)) { _ in
                    steps().count > before ? true : nil
                }
                try cluster.watchReports(for: .milliseconds(500)) { reports in
                    #expect(reports.isEmpty, "it answers before it is clean")
                }
                #expect(steps().last == "begun")
                #expect(peer.lines(forEvent: "listening").count == logged)
                try cluster.directory.write("", to: "go")
                try waitForCommand(.running, of: peer.id, in: cluster)
                try cluster.waitForCondition("the command to write", upTo: .seconds(5)) { _ in
                    steps().last == "run" ? true : nil
                }
                #expect(steps().dropFirst(before) == ["begun", "ended", "run"], "life \(life)")
                try peer.kill()
                // The guard cleans up too, and then releases the lock and the address.
                try cluster.waitForCondition("the guard to clean up", upTo: .seconds(5)) { _ in
                    steps().last == "ended" ? true : nil
                }
                cluster.directory.remove("go")
            }
        }

        @Test(
            "if the guard process is killed, the --cleanup command runs before the service restarts"
        )
        func cleanupAfterGuard() throws {
            let cluster = try cluster(
                of: 1, "--cleanup", "echo cleaned >>steps", "--", "/bin/bash", "-c",
                "echo run >>steps; exec sleep 1000")
            try cluster.startAll()
            func wait(for steps: String) throws {
                try cluster.waitForCondition(steps, upTo: .seconds(10)) { _ in
                    cluster.directory.read("steps") == steps ? true : nil
                }
            }
            try wait(for: "cleaned\nrun\n")
            try #require(cluster.peers[0].processID?.children.first).send(.kill)
            try wait(for: "cleaned\nrun\ncleaned\nrun\n")
        }

        @Test("raftd does not run its --cleanup command if its address is already in use")
        func cleanupOfAnother() throws {
            let cluster = try cluster(of: 1, "--cleanup", "echo begun >>steps")
            let holder = try UDPSocket(boundTo: cluster.peers[0].address)
            let run = try CompletedProgram(
                raftd,
                [
                    "--config", cluster.configurationPath, "--id", "\(cluster.ids[0])",
                    "--data-dir", cluster.directory.file("data"), "--cleanup",
                    "echo begun >>\(cluster.directory.file("steps"))",
                ])
            #expect(run.exit == .status(71))
            #expect(run.error.contains("\(holder.localAddress): Address already in use"))
            #expect(cluster.directory.read("steps") == "")
        }

        @Test(
            "raftd exits on SIGTERM without waiting for the --cleanup command that it runs at startup"
        )
        func stoppedCleanup() throws {
            let cluster = try cluster(of: 1, "--cleanup", "echo begun >>steps; exec sleep 1000")
            let peer = cluster.peers[0]
            try peer.start()
            try cluster.waitForCondition("the clean-up to begin", upTo: .seconds(5)) { _ in
                cluster.directory.read("steps") == "begun\n" ? true : nil
            }
            peer.send(.terminate)
            #expect(try cluster.waitForExit(of: peer.id, upTo: .seconds(5)) == .status(0))
        }

        @Test("raftd logs an error if its --cleanup command fails at startup")
        func failingCleanup() throws {
            let cluster = try cluster(of: 1, "--cleanup", "exit 3")
            try cluster.startAll()
            _ = try cluster.waitForLeader()
            let failures = cluster.peers[0].lines(forEvent: "cleanupFailed")
            #expect(failures.map(\.level) == ["error"])
        }
    }
}
