import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import Testing

extension RealProcesses {
    @Suite("Common ways to start a service")
    struct OrdinaryServiceTests {
        /// A service that takes some time to save its data when it is asked to stop.
        ///
        /// The reader of its output may exit first. The shell then reports the end of `sleep` to a
        /// closed pipe, and must survive the SIGPIPE.
        private static let service = """
            trap '' PIPE
            trap 'sleep 0.2; echo yes >saved; exit' TERM
            echo $$ >service
            while :; do sleep 0.01; done
            """

        @Test(
            "a service gets time to save its data on shutdown, even if run through a shell, a pipeline, flock or setsid",
            arguments: [
                "sh ./service.sh; echo ended", "sh ./service.sh 2>&1 | cat",
                "flock lock sh ./service.sh; true", "setsid sh ./service.sh & wait",
            ])
        func grace(script: String) throws {
            let stage = try GuardedPeer(
                "cat >service.sh <<'END'\n\(Self.service)\nEND\n\(script)")
            let process = try stage.process("service")
            stage.peer.send(.terminate)
            #expect(try stage.waitForExit() == .status(0))
            #expect(stage.cluster.directory.read("saved") == "yes\n")
            #expect(!process.exists)
        }

        @Test(
            "a process that left the service's session is killed even if /proc has no lists of child processes"
        )
        func hiddenChildren() throws {
            let kernel = try PreloadedLibrary(PreloadedLibrary.withoutChildren)
            let stage = try GuardedPeer(
                "setsid bash -c \"trap '' TERM; echo \\$\\$ >child; while :; do sleep 1; done\" & wait",
                preloading: kernel)
            let first = try stage.process("child")
            stage.cluster.directory.remove("child")
            try stage.peer.kill()
            try stage.peer.start()
            let second = try stage.process("child")
            #expect(first != second)
            #expect(!first.exists)
            stage.peer.send(.terminate)
            #expect(try stage.waitForExit() == .status(0))
            #expect(!second.exists)
            #expect(stage.peer.lines(forEvent: "commandLingers").isEmpty)
        }

        @Test(
            "raftd still reads its arguments if a preloaded library sets an environment variable before main"
        )
        func preloadedLibrary() throws {
            let agent = try PreloadedLibrary(PreloadedLibrary.settingVariable)
            let stage = try GuardedPeer("echo $$ >command; exec sleep 1000", preloading: agent)
            #expect(try stage.process("command").exists)
        }

        @Test(
            "output of a service or hook without a final newline does not corrupt raftd's JSON log")
        func unfinishedLine() throws {
            var plan = ClusterPlan(raftd, peers: 1)
            plan.arguments = [
                "--on-change", "printf changed", "--check-command", "printf healthy",
                "--", "/bin/sh", "-c", "sleep 1.2; printf bye; exit 3",
            ]
            let cluster = try Cluster(plan)
            try cluster.startAll()
            let leader = try cluster.waitForLeader().leader
            let ended = try cluster.waitForLogEvent("commandEnded", by: leader) { _ in true }
            #expect(ended.numberField("status") == 3)
            #expect(!cluster[leader].log.contains("healthy{"))
        }
    }
}
