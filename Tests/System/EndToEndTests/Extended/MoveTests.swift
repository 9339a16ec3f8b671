import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire
import Testing

extension RealProcesses {
    @Suite("Signals, pauses and kills during a move")
    struct MoveTests {
        @Test(
            "SIGINT and SIGTERM lift an unfinished drain, and SIGHUP does not end it", .long,
            arguments: ["INT", "TERM", "HUP"])
        func signalDuringDrain(signal: String) throws {
            var plan = ClusterPlan(raftd, peers: 3)
            plan.wrapper = ClusterPlan.clusterDirectoryWrapper
            // The successor's service sends the signal, which thereby arrives during the trial.
            plan.arguments = [
                "--", "/bin/sh", "-c",
                "[ -e drain ] && kill -\(signal) $(cat drain); pwd >ready; exec sleep 600",
            ]
            let cluster = try Cluster(plan)
            try cluster.startAll()
            try cluster.waitUntilAllMayVote()
            let leader = try cluster.waitForLeader().leader
            let directory = try cluster.waitForCondition("the service", upTo: .seconds(10)) { _ in
                let text: String? = cluster.directory.read("ready")
                return text?.split(separator: "\n").first
            }
            let options = ["--config", cluster.configurationPath, "--timeout", "20s"]
            let drain = try CompletedProgram(
                "/bin/sh",
                [
                    "-c", #"echo $$ >"$0"; exec "$@""#, "\(directory)/drain", raftctl, "drain",
                    "\(leader)",
                ]
                    + options)
            let isIgnored = signal == "HUP"
            #expect(drain.exit == .status(isIgnored ? 0 : 1), "\(drain.error)")
            #expect(drain.error.contains("asking peer \(leader) to hand over"))
            let state = try CompletedProgram(raftctl, ["state"] + options)
            #expect(state.output.contains("is drained") == isIgnored)
        }

        @Test(
            "a transfer warns only if it kills the service, and succeeds either way", .long,
            arguments: [false, true])
        func killDuringTransfer(ignoresSignal: Bool) throws {
            var plan = ClusterPlan(raftd, peers: 3)
            plan.wrapper = ClusterPlan.clusterDirectoryWrapper
            let trap = ignoresSignal ? "trap '' TERM; " : ""
            plan.arguments = [
                "--grace", "1s", "--", "/bin/sh", "-c", "\(trap)pwd >ready; exec sleep 600",
            ]
            let cluster = try Cluster(plan)
            try cluster.startAll()
            try cluster.waitUntilAllMayVote()
            try cluster.waitForCondition("the service", upTo: .seconds(10)) { _ in
                cluster.directory.read("ready").isEmpty ? nil : true
            }
            let transfer = try CompletedProgram(
                raftctl, ["transfer", "--config", cluster.configurationPath, "--timeout", "20s"])
            #expect(transfer.exit == .status(0), "\(transfer.error)")
            #expect(transfer.error.contains("raise --grace") == ignoresSignal)
        }

        @Test("a drain yields to a pause of the successor, and stays in force", .long)
        func pauseDuringDrain() throws {
            var plan = ClusterPlan(raftd, peers: 3)
            plan.wrapper = ClusterPlan.clusterDirectoryWrapper
            // The successor's service plays the second operator, who thereby acts during the trial.
            plan.arguments = [
                "--", "/bin/sh", "-c", "[ -e pause ] && . ./pause; pwd >ready; exec sleep 600",
            ]
            let cluster = try Cluster(plan)
            try cluster.startAll()
            try cluster.waitUntilAllMayVote()
            let leader = try cluster.waitForLeader().leader
            let directory = try cluster.waitForCondition("the service", upTo: .seconds(10)) { _ in
                let text: String? = cluster.directory.read("ready")
                return text?.split(separator: "\n").first
            }
            let options = ["--config", cluster.configurationPath, "--timeout", "20s"]
            let pause = ([raftctl, "pause"] + options).map { "'\($0)'" }.joined(separator: " ")
            try FileUtilities.write(pause, to: "\(directory)/pause")
            let drain = try CompletedProgram(
                raftctl, ["drain", "\(leader)", "--monitor", "30s"] + options)
            #expect(drain.exit == .status(1))
            #expect(drain.error.contains("has been paused"), "\(drain.error)")
            #expect(drain.error.contains("raftctl undrain \(leader)"))
            let state = try CompletedProgram(raftctl, ["state"] + options).output
            #expect(state.contains("peer \(leader) is drained") && state.contains("is paused"))
        }
    }
}
