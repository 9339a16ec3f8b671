import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire
import Testing

extension RealProcesses {
    @Suite("A service that runs only on the leader")
    struct ServiceTests {
        @Test(
            "the service's environment contains the term, the cluster name, the peer id and the leader's address"
        )
        func environment() throws {
            let stage = try ServiceStage(peers: 3)
            let leadership = try stage.cluster.waitForLeader()
            let run = try stage.waitForRun(after: 0)
            #expect(run == ServiceStage.Run(term: leadership.term, id: leadership.leader))
            let found = stage.cluster.directory.read("environment")
            let address = stage.cluster[leadership.leader].address
            #expect(found == "test \(leadership.leader) \(leadership.term) \(address)\n")
        }

        @Test("on SIGTERM, the leader lets the service exit gracefully before it hands over")
        func terminate() throws {
            let stage = try ServiceStage(peers: 3, timing: .slowTimeouts)
            try stage.cluster.waitUntilMembersAreSaved()
            let first = try stage.waitForRun(after: 0)
            stage.cluster[first.id].send(.terminate)
            #expect(
                try stage.cluster.waitForExit(of: first.id, upTo: .seconds(5)) == .status(0))
            let second = try stage.waitForRun(after: 1)
            #expect(second.term == first.term.next)
            #expect(stage.cluster.directory.read("endings") == "\(first.term)\n")
            stage.expectNeverTwo()
        }

        @Test(
            "if the leader's raftd is frozen, its service is stopped before the next leader's service starts"
        )
        func stop() throws {
            let stage = try ServiceStage(peers: 3)
            let first = try stage.waitForRun(after: 0)
            stage.cluster[first.id].send(.stop)
            let second = try stage.waitForRun(after: 1)
            #expect(second.term > first.term)
            stage.cluster[first.id].send(.resume)
            try stage.cluster.watchReports(for: .seconds(1)) { _ in }
            stage.expectNeverTwo()
        }

        @Test("if the service cannot start, the leader logs the error once and keeps leading")
        func cannotStart() throws {
            var plan = ClusterPlan(raftd, peers: 1)
            plan.arguments = ["--", "/nowhere/to/be/found"]
            let cluster = try Cluster(plan)
            try cluster.startAll()
            let leadership = try cluster.waitForLeader()
            try cluster.expectUnchanged(leadership, for: .seconds(2))
            let lines = cluster[leadership.leader].lines(forEvent: "commandCannotStart")
            #expect(lines.map { $0.stringField("command") } == ["/nowhere/to/be/found"])
        }

        @Test("with --on-exit exit, raftd hands over and exits with the service's exit status")
        func exitPolicy() throws {
            var plan = ClusterPlan(raftd, peers: 3)
            plan.wrapper = ClusterPlan.clusterDirectoryWrapper
            let script = ClusterPlan.runUntilFailFileExists(exit: 7)
            plan.arguments = ["--on-exit", "exit", "--", "/bin/sh", "-c", script]
            let cluster = try Cluster(plan)
            try cluster.startAll()
            let first = try cluster.waitForLeader()
            try cluster.directory.write("", to: "fail")
            #expect(try cluster.waitForExit(of: first.leader, upTo: .seconds(5)) == .status(7))
            try cluster.waitForLeader(after: first.term)
        }

        @Test("with --on-exit resign, another peer becomes leader after the service exits")
        func resignPolicy() throws {
            var plan = ClusterPlan(raftd, peers: 3)
            plan.wrapper = ClusterPlan.clusterDirectoryWrapper
            let script = ClusterPlan.runUntilFailFileExists(exit: 1)
            plan.arguments = ["--on-exit", "resign", "--", "/bin/sh", "-c", script]
            let cluster = try Cluster(plan)
            try cluster.startAll()
            let first = try cluster.waitForLeader()
            try cluster.directory.write("", to: "fail")
            let second = try cluster.waitForLeader(after: first.term)
            #expect(second.leader != first.leader)
        }

        @Test(
            "a second SIGTERM makes raftd exit without waiting for a service that ignores SIGTERM")
        func secondSignal() throws {
            var plan = ClusterPlan(raftd, peers: 1)
            plan.arguments = [
                "--grace", "60", "--", "/bin/sh", "-c", "trap '' TERM; while :; do sleep 0.1; done",
            ]
            let cluster = try Cluster(plan)
            try cluster.startAll()
            let leader = try cluster.waitForLeader().leader
            try cluster.waitForCondition("the command", upTo: .seconds(5)) {
                $0[leader]?.command?.state == .running ? true : nil
            }
            cluster[leader].send(.terminate)
            try cluster.waitForLogEvent("signalReceived", by: leader) {
                $0.stringField("signal") == "SIGTERM"
            }
            cluster[leader].send(.terminate)
            #expect(try cluster.waitForExit(of: leader, upTo: .seconds(5)) == .status(0))
        }

        @Test(
            "on a clean shutdown, raftd runs the --on-change hook a last time with the reason 'stopped'"
        )
        func lastChange() throws {
            var plan = ClusterPlan(raftd, peers: 1)
            plan.wrapper = ClusterPlan.clusterDirectoryWrapper
            plan.arguments = ["--on-change", "echo \"$RAFT_LEADER-$RAFT_REASON\" >>changes"]
            let cluster = try Cluster(plan)
            try cluster.startAll()
            let leader = try cluster.waitForLeader().leader
            cluster[leader].send(.terminate)
            #expect(try cluster.waitForExit(of: leader, upTo: .seconds(5)) == .status(0))
            #expect(cluster.directory.read("changes").hasSuffix("-stopped\n"))
        }

        @Test(
            "no child of the service outlives raftd, even if it ignores SIGTERM or leaves the session",
            arguments: ["", "setsid "])
        func grandchildren(prefix: String) throws {
            let stage = try GuardedPeer(
                "trap '' TERM; \(prefix)sleep 1000 & echo $! >child1; "
                    + "\(prefix)sleep 1000 & echo $! >child2; wait; wait")
            let children = try [stage.process("child1"), stage.process("child2")]
            stage.peer.send(.terminate)
            #expect(try stage.waitForExit() == .status(0))
            #expect(children.filter { $0.exists } == [])
        }

        @Test(
            "after kill -9 of raftd, processes that left the service's session are killed, and raftd can restart"
        )
        func escape() throws {
            let stage = try GuardedPeer("setsid sleep 1000 & echo $! >child; wait")
            let child = try stage.process("child")
            try stage.peer.kill()
            try stage.peer.start()
            try stage.cluster.waitForLeader()
            #expect(!child.exists)
        }

        @Test("on SIGTERM, raftd kills the service and exits even if its guard process is frozen")
        func stoppedGuard() throws {
            let stage = try GuardedPeer("trap '' TERM; echo $$ >child; while :; do sleep 1; done")
            let child = try stage.process("child")
            try stage.guardian().send(.stop)
            stage.peer.send(.terminate)
            #expect(try stage.waitForExit() == .status(0))
            #expect(!child.exists)
        }

        @Test(
            "if only the guard process is killed, raftd logs the loss and restarts the service under a new guard"
        )
        func killedGuard() throws {
            let stage = try GuardedPeer("setsid sleep 1000 & echo $! >child; wait")
            let child = try stage.process("child")
            let guardian = try stage.guardian()
            stage.cluster.directory.remove("child")
            try guardian.send(.kill)
            let next = try stage.process("child")
            #expect(next != child)
            #expect(!child.exists)
            #expect(stage.peer.lines(forEvent: "guardLost").count == 1)
            #expect(try stage.guardian() != guardian)
        }

        @Test(
            "the service is not restarted while its killed predecessor is still exiting",
            .needsRight(to: .trace),
            .needs("python3"))
        func slowEnd() throws {
            let stage = try GuardedPeer("echo $$ >child; exec sleep 1000")
            let child = try stage.process("child")
            let holder = try EndHolder(child)
            stage.cluster.directory.remove("child")
            try stage.guardian().send(.kill)
            try stage.cluster.watchReports(for: .seconds(1)) { _ in }
            #expect(child.exists, "the test itself: its end was not held up")
            #expect(stage.cluster.directory.read("child") == "")
            #expect(stage.peer.lines(forEvent: "guardLost").isEmpty)
            holder.release()
            #expect(try stage.process("child") != child)
            #expect(!child.exists)
            #expect(stage.peer.lines(forEvent: "guardLost").count == 1)
        }

        @Test(
            "dropping a ChildProcess waits only about a second for a process that is stuck while exiting",
            .needsRight(to: .trace), .needs("python3"))
        func endlessChild() throws {
            let child = try ChildProcess(LaunchConfiguration("sleep", ["1000"]))
            let holder = try EndHolder(child.id)
            let start = Instant.now
            _ = consume child
            #expect((Duration.seconds(1) ..< .seconds(5)).contains(Instant.now - start))
            holder.release()
        }

        @Test(
            "when a frozen machine resumes after losing leadership, its service is fenced off and killed"
        )
        func pausedMachine() throws {
            let stage = try ServiceStage(peers: 3, command: ServiceStage.writer)
            let first = try stage.waitForRun(after: 0)
            let machine = stage.processes(of: first.id)
            try #require(machine.count == 3, "raftd, the guard and the command")
            for process in machine { try process.send(.stop) }
            let second = try stage.waitForRun(after: 1)
            #expect(second.term > first.term)
            // The service wakes up before its guard, so only the fencing token stops its writes.
            try machine[2].send(.resume)
            try stage.cluster.waitForCondition("a write with the old term", upTo: .seconds(10)) {
                _ in
                let offered = stage.cluster.directory.read("store").split(separator: "\n")
                let later = offered.drop { $0 != "\(second.term)" }
                return later.contains("\(first.term)") ? true : nil
            }
            for process in machine.prefix(2).reversed() { try process.send(.resume) }
            try stage.cluster.waitForCondition("the old command's end", upTo: .seconds(5)) { _ in
                machine[2].exists ? nil : true
            }
            let accepted = stage.accepted
            #expect(Set(accepted) == [first.term, second.term])
            try stage.cluster.waitForCondition("the new leader's writes", upTo: .seconds(10)) { _ in
                stage.accepted.count > accepted.count ? true : nil
            }
        }

        @Test(
            "under random faults, the service always restarts and never runs twice at once", .long)
        func storm() throws {
            let faults = parameter("RAFT_FAULTS", default: 15)
            let stage = try ServiceStage(peers: 3, proxied: true)
            try stage.waitForRun(after: 0)
            for fault in 1...faults { try stage.survive(.random(), fault) }
            stage.expectNeverTwo()
            #expect(stage.runs.map(\.term) == stage.runs.map(\.term).sorted())
        }
    }
}
