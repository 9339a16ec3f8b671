import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire
import Testing

extension RealProcesses {
    @Suite(
        "The order of system calls",
        .needsStrace)
    struct FlushOrderTests {
        @Test("a peer neither grants a vote nor leads before the vote is flushed")
        func flushThenSend() throws {
            var plan = ClusterPlan(raftd, peers: 3)
            plan.wrapper = SystemCallTrace.wrapper("trace")
            let cluster = try Cluster(plan)
            try cluster.startAll()
            try cluster.waitUntilAllMayVote()
            var known = try cluster.waitForLeader(upTo: .seconds(10))
            for _ in 1...2 {
                cluster[known.leader].send(.stop)
                let next = try cluster.waitForLeader(
                    upTo: .seconds(10), among: cluster.others(than: known.leader),
                    after: known.term)
                cluster[known.leader].send(.resume)
                known = try cluster.waitForLeader(upTo: .seconds(10), after: next.term.previous)
            }
            let promises = try cluster.ids.flatMap { try trace(of: $0, in: cluster).promises }
            // Each of the three leaders needed two votes, and the traces must show all of them.
            #expect(promises.count >= 6)
            #expect(promises.filter { !$0.isFlushedBefore }.map(\.promise) == [])
        }

        @Test(
            "a peer whose flush fails sends no vote, logs the error, and exits with status 74",
            .needsRight(to: .trace))
        func failedFlush() throws {
            let cluster = try Cluster(ClusterPlan(raftd, peers: 3))
            try cluster.peers[0].start()
            try cluster.waitForLogEvent("listening", by: NodeID(1))
            let strace = try SystemCallTrace.attach(
                to: try #require(cluster[NodeID(1)].processID), of: cluster,
                inject: "fdatasync:error=ENOSPC",
                writing: cluster.directory.file("data-1-trace"))
            for peer in cluster.peers.dropFirst() { try peer.start() }
            let exit = try cluster.waitForExit(of: NodeID(1), upTo: .seconds(10))
            #expect(exit == .status(74))
            let trace = try trace(of: NodeID(1), in: cluster)
            #expect(trace.flushes == 0)
            #expect(trace.promises.isEmpty)
            let last = try #require(cluster[NodeID(1)].logLines.last)
            #expect(last.event == "fatal")
            #expect(
                last.message == "fdatasync \(cluster.directory.file("data-1"))/state: "
                    + "No space left on device; make room on the disk and start again")
            _ = strace
            // Peer 1 may have died before peer 2 heard from it, and then peer 2 may not vote yet.
            try cluster.peers[0].start()
            try cluster.waitForLeader()
        }

        /// Kills a peer if it is still running, and reads its trace.
        private func trace(of id: NodeID, in cluster: Cluster) throws -> SystemCallTrace {
            try cluster[id].kill()
            return try cluster.waitForCondition("the end of the trace", upTo: .seconds(5)) { _ in
                let trace = SystemCallTrace(cluster.directory.read("data-\(id)-trace"))
                return trace.isComplete ? trace : nil
            }
        }
    }
}

extension Term {
    fileprivate var previous: Term { Term(number - 1) }
}
