import RaftPOSIX
import Raft
import RaftTesting
import RaftWire
import Testing

extension RealProcesses {
    @Suite(
        "A disk that fails",
        .needsStrace, .needsRight(to: .trace))
    struct DiskFailureTests {
        @Test(
            "after a disk write fails, raftd stops the service gracefully, logs the error, and exits with 74"
        )
        func underACommand() throws {
            // With a lease of several seconds, the service has time to exit gracefully.
            let stage = try ServiceStage(
                peers: 3, proxied: true,
                timing: Timing(electionTimeout: .seconds(2) ... .seconds(3)),
                command: Self.script)
            let cluster = stage.cluster
            let run = try stage.waitForRun(after: 0)
            try cluster.waitUntilMembersAreSaved()
            let daemon = try #require(cluster[run.id].processID)
            let started = daemon.descendants()
            #expect(started.count >= 2)
            let strace = try failWrites(of: daemon, cluster)
            try deposeLeader(run.id, of: run.term, cluster)
            #expect(try cluster.waitForExit(of: run.id, upTo: .seconds(10)) == .status(74))
            // Check without waiting: once raftd has exited, no process of the service may be left.
            #expect(started.filter(\.exists) == [])
            #expect(cluster.directory.read("endings") == "\(run.term)\n")
            let last = try #require(cluster[run.id].logLines.last)
            #expect(last.event == "fatal", "\(last)")
            #expect(last.message.contains("Input/output error"), "\(last)")
            try stage.waitForRun(after: 1)
            stage.expectNeverTwo()
            _ = strace
        }

        @Test(
            "after a disk write fails, raftd kills the service itself if its guard process is frozen"
        )
        func withFrozenGuard() throws {
            let stage = try ServiceStage(
                peers: 3, proxied: true,
                timing: Timing(electionTimeout: .seconds(2) ... .seconds(3)))
            let cluster = stage.cluster
            let run = try stage.waitForRun(after: 0)
            try cluster.waitUntilMembersAreSaved()
            let daemon = try #require(cluster[run.id].processID)
            let started = daemon.descendants()
            try #require(started.first).send(.stop)
            let strace = try failWrites(of: daemon, cluster)
            try deposeLeader(run.id, of: run.term, cluster)
            #expect(try cluster.waitForExit(of: run.id, upTo: .seconds(10)) == .status(74))
            #expect(started.filter(\.exists) == [])
            try stage.waitForRun(after: 1)
            stage.expectNeverTwo()
            _ = strace
        }

        /// A service that takes a moment to exit, during which the next leader's service must not
        /// run.
        ///
        /// The script records its exit, which shows that it was given that time.
        private static let script =
            ServiceStage.script.replacing("trap 'echo", with: "trap 'sleep 0.1; echo")

        /// Makes all writes of a process fail from now on.
        private func failWrites(of process: ProcessID, _ cluster: Cluster) throws -> ChildProcess {
            try SystemCallTrace.attach(to: process, of: cluster, inject: "pwrite64:error=EIO")
        }

        /// Sends the leader a heartbeat with a later term, which forces it to write to its disk.
        private func deposeLeader(_ leader: NodeID, of term: Term, _ cluster: Cluster) throws {
            let proxy = try #require(cluster.proxy)
            let other = cluster.others(than: leader)[0]
            let codec = DatagramCodec(cluster: "test")
            let heartbeat = AppendEntries(
                term: term.next, leader: other, previous: .zero, commit: .zero)
            let file = try cluster.waitForCondition(
                "the state of peer \(other)", upTo: .seconds(10)
            ) {
                $0[other]?.configuration
            }
            let bytes = try codec.encode(
                .peer(
                    from: other, to: leader, sequence: 1, .appendEntries(heartbeat),
                    configuration: file))
            proxy.inject(bytes, on: Route(from: other, to: leader))
        }
    }
}
