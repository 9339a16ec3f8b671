import RaftPOSIX
import Raft
import RaftClient
import RaftConfiguration
import RaftTesting
import RaftWire
import Testing

extension RealProcesses {
    @Suite("Draining, priorities, resigning and reloading")
    struct OperatingTests {
        private func raftctl(_ cluster: Cluster, _ arguments: String...) throws -> CompletedProgram
        {
            try CompletedProgram(
                EndToEndTests.raftctl,
                arguments + ["--config", cluster.configurationPath, "--timeout", "5000"])
        }

        @Test(
            "a drained leader hands over, and does not lead again until it is undrained, even after kill -9"
        )
        func drain() throws {
            let cluster = try startedCluster(3)
            let first = try cluster.waitForLeader()
            let drained = try raftctl(cluster, "drain", "\(first.leader)")
            let second = try cluster.waitForLeader(after: first.term)
            #expect(drained.exit == .status(0), "\(drained.error)")
            #expect(
                drained.output
                    == "peer \(first.leader) is drained; peer \(second.leader) leads term "
                    + "\(second.term)\n")
            let state = try raftctl(cluster, "state")
            #expect(state.output.contains("follower, drained"))
            #expect(state.output.contains("! peer \(first.leader) is drained: "))
            try cluster[first.leader].kill()
            try cluster[first.leader].start()
            #expect(try cluster.waitForLeader() == second)
            // When the leader dies, the third peer takes over, although the drained peer would
            // otherwise come first.
            try cluster[second.leader].kill()
            let third = try cluster.waitForLeader(after: second.term)
            #expect(third.leader != first.leader)
            let again = try raftctl(cluster, "undrain", "\(first.leader)")
            #expect(again.exit == .status(0), "\(again.error)")
            #expect(
                again.output
                    == "peer \(first.leader) may lead; peer \(third.leader) leads term "
                    + "\(third.term)\n")
            // The leader learns about the undrain from the peer's next reply.
            try cluster.expectUnchanged(third, for: .milliseconds(300))
            let transfer = try raftctl(cluster, "transfer", "--to", "\(first.leader)")
            #expect(transfer.exit == .status(0), "\(transfer.error)")
            #expect(try cluster.waitForLeader(after: third.term).leader == first.leader)
        }

        @Test(
            "raftctl drain and transfer wait for a slow service to exit, and fail if --timeout expires first",
            .long,
            arguments: [["drain"], ["transfer"]])
        func slowService(command: [String]) throws {
            var plan = ClusterPlan(raftd, peers: 3)
            plan.wrapper = ClusterPlan.clusterDirectoryWrapper
            plan.arguments = [
                "--", "/bin/bash", "-c",
                "trap 'sleep 1.5; exit' TERM; echo $RAFT_TERM >ready; while true; do sleep 0.05; done",
            ]
            let cluster = try Cluster(plan)
            try cluster.startAll()
            try cluster.waitUntilAllMayVote()
            func begin() throws -> LeaderAndTerm {
                let leadership = try cluster.waitForLeader()
                try cluster.waitForCondition("the command", upTo: .seconds(5)) { _ in
                    cluster.directory.read("ready") == "\(leadership.term)\n" ? true : nil
                }
                return leadership
            }
            func run(_ leadership: LeaderAndTerm, _ more: String...) throws -> CompletedProgram {
                let id = command == ["drain"] ? ["\(leadership.leader)"] : []
                return try CompletedProgram(
                    EndToEndTests.raftctl,
                    command + id + ["--config", cluster.configurationPath] + more)
            }
            let first = try begin()
            let short = try run(first, "--timeout", "500")
            #expect(short.exit == .status(1), "\(short.output)")
            let second = try cluster.waitForLeader(after: first.term)
            let withDefaultTimeout = try run(try begin())
            #expect(withDefaultTimeout.exit == .status(0), "\(withDefaultTimeout.error)")
            #expect(try cluster.waitForLeader(after: second.term).leader != second.leader)
        }

        @Test("a drained leader without an eligible successor keeps leading, and raftctl says so")
        func lastOne() throws {
            let cluster = try startedCluster(3)
            let leadership = try cluster.waitForLeader()
            for id in cluster.others(than: leadership.leader) {
                #expect(try raftctl(cluster, "drain", "\(id)").exit == .status(0))
            }
            try cluster.watchReports(for: .milliseconds(300)) { _ in }
            let run = try CompletedProgram(
                EndToEndTests.raftctl,
                [
                    "drain", "\(leadership.leader)", "--config", cluster.configurationPath,
                    "--timeout", "700",
                ])
            #expect(run.exit == .status(1))
            #expect(run.error.contains("is drained, and leads on until it can hand over"))
            try cluster.expectUnchanged(leadership, for: .milliseconds(500))
            let other = cluster.others(than: leadership.leader)[0]
            #expect(try raftctl(cluster, "undrain", "\(other)").exit == .status(0))
            #expect(try cluster.waitForLeader(after: leadership.term).leader == other)
        }

        @Test(
            "on SIGHUP, raftd reloads the log level and logs which changed settings need a restart")
        func reload() throws {
            let cluster = try startedCluster(3)
            let leadership = try cluster.waitForLeader()
            let file = cluster.directory.read("cluster-1.json")
            func reload(_ text: String, until event: String = "configurationRead") throws
                -> [JSONLogLine]
            {
                try cluster.ids.map { id in
                    try cluster.directory.write(text, to: "cluster-\(id).json")
                    return try cluster.reload(id, until: event)
                }
            }
            func expectLevel(_ level: String, _ lines: [JSONLogLine], restart: String? = nil) {
                #expect(lines.map { $0.stringField("logLevel") } == lines.map { _ in level })
                #expect(lines.map { $0.stringField("restartKeys") } == lines.map { _ in restart })
            }
            func with(_ key: String) -> String { "{" + key + "," + file.dropFirst() }
            expectLevel(
                "debug",
                try reload(with(#""logLevel":"debug","unsigned":"accepted","keyFile":"k""#)),
                restart: "keyFile, unsigned"
            )
            cluster[leadership.leader].send(.stop)
            let next = try cluster.waitForLeader(
                among: cluster.others(than: leadership.leader), after: leadership.term)
            try cluster.waitForCondition("a detail of the election", upTo: .seconds(5)) { _ in
                cluster[next.leader].logLines.first { $0.level == "debug" }
            }
            cluster[leadership.leader].send(.resume)
            #expect(try cluster.waitForLeader() == next)
            expectLevel("warning", try reload(with(#""logLevel":"warning""#)))
            for refusal in try reload("{", until: "configurationRefused") {
                let expectedDetail = ".json: line 1, column 2: expected"
                #expect(
                    refusal.stringField("detail")?.contains(expectedDetail) == true, "\(refusal)")
            }
            expectLevel("info", try reload(file))
            try cluster.expectUnchanged(next, for: .milliseconds(300))
        }

        @Test(
            "if all peers but one have priority 0, only that one peer is ever elected"
        )
        func witnesses() throws {
            var plan = ClusterPlan(raftd, peers: 3)
            plan.priorities = [NodeID(2): 0, NodeID(3): 0]
            let cluster = try Cluster(plan)
            try cluster.startAll()
            try cluster.waitUntilAllMayVote()
            let first = try cluster.waitForLeader()
            #expect(first.leader == NodeID(1))
            try cluster[first.leader].kill()
            try cluster.expectNoLeader(for: .seconds(2))
            let state = try raftctl(cluster, "state")
            #expect(state.exit == .status(1))
            #expect(
                state.output.contains("✗ only peers of priority 0 are left: "), "\(state.output)")
            try cluster[first.leader].start()
            #expect(try cluster.waitForLeader(after: first.term).leader == first.leader)
        }

        /// The hand-over to the preferred peer after 30 s is covered by the server's tests, which
        /// use a simulated clock.
        @Test(
            "a restarted peer with the highest priority does not take over at once, even with preempt enabled",
            arguments: [false, true])
        func preferred(isPreempting: Bool) throws {
            let favourite = NodeID(3)
            var plan = ClusterPlan(raftd, peers: 3)
            plan.priorities = [favourite: 5]
            let cluster = try Cluster(plan)
            let file =
                #"{"preempt":\#(isPreempting),"#
                + cluster.directory.read("cluster.json").dropFirst()
            for id in cluster.ids { try cluster.directory.write(file, to: "cluster-\(id).json") }
            try cluster.startAll()
            try cluster.waitUntilAllMayVote()
            try cluster.waitUntilMembersAreSaved()
            // The other two peers started earlier, so one of them may have been elected.
            if try cluster.waitForLeader().leader != favourite {
                #expect(try raftctl(cluster, "transfer", "--to", "\(favourite)").exit == .status(0))
            }
            let first = try cluster.waitForLeader()
            #expect(first.leader == favourite)
            try cluster[favourite].kill()
            let second = try cluster.waitForLeader(after: first.term)
            try cluster[favourite].start()
            #expect(try cluster.waitForLeader() == second)
            try cluster.expectUnchanged(second, for: .milliseconds(300))

            // A peer computes its digest from the settings that it really uses, so the digest shows
            // that it has read `preempt` from its file.
            let addresses = cluster.peers.map { ($0.id, "\($0.address)") }
            let expected = ConfigurationDigest(
                cluster.configuration.membership, plan.timing,
                addresses: Dictionary(uniqueKeysWithValues: addresses), isPreempting: isPreempting)
            let digests = try cluster.waitForCondition("all reports", upTo: .seconds(10)) {
                reports in
                reports.count == 3 ? reports.values.map(\.configuration) : nil
            }
            #expect(digests.map { $0?.safety } == Array(repeating: expected.safety, count: 3))
            #expect(digests.map { $0?.layout } == Array(repeating: expected.layout, count: 3))
        }

        @Test(
            "with --on-exit resign, leadership moves to the only peer on which the service keeps running"
        )
        func resign() throws {
            var plan = ClusterPlan(raftd, peers: 3)
            plan.wrapper = ClusterPlan.clusterDirectoryWrapper
            let script =
                "until [ -e go ]; do sleep 0.01; done; "
                + "echo $RAFT_ID >>tries; [ $RAFT_ID = 3 ] || exit 1; echo $RAFT_TERM >>runs; "
                + "exec sleep 1000"
            plan.arguments = ["--on-exit", "resign", "--", "/bin/bash", "-c", script]
            let cluster = try Cluster(plan)
            try cluster.startAll()
            // Peer 3 must be there before the service fails for the first time.
            try cluster.waitUntilAllMayVote()
            try cluster.waitUntilMembersAreSaved()
            try cluster.directory.write("", to: "go")
            let runs = try cluster.waitForCondition("a run on peer 3", upTo: .seconds(10)) { _ in
                let runs = cluster.directory.read("runs")
                return runs.hasSuffix("\n") ? runs : nil
            }
            let leadership = try cluster.waitForLeader()
            #expect(leadership.leader == NodeID(3))
            #expect(runs == "\(leadership.term)\n")
            // Each of the other peers tried at most once, because a peer that has resigned comes
            // last in the next election.
            let tries = cluster.directory.read("tries").split(separator: "\n").map(String.init)
            #expect(Set(tries).count == tries.count, "\(tries)")
            try cluster.expectUnchanged(leadership, for: .seconds(2))
        }
    }
}
