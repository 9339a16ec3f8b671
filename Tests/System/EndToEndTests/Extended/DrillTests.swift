import Foundation
import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire
import Synchronization
import Testing

extension RealProcesses {
    /// Failures that could leave the cluster with no service, or with two, and that an operator
    /// must be able to see in `raftctl` and in the logs.
    @Suite("Diagnostics for the operator")
    struct DrillTests {
        /// Runs `raftctl`, on another thread if the cluster has a proxy.
        ///
        /// The proxy forwards datagrams only while the test's thread waits.
        private func raftctl(_ cluster: Cluster, _ arguments: String...) throws -> CompletedProgram
        {
            let arguments = arguments + ["--config", cluster.configurationPath]
            guard cluster.proxy != nil else {
                return try CompletedProgram(EndToEndTests.raftctl, arguments)
            }
            let outcome = Mutex<Result<CompletedProgram, any Error>?>(nil)
            Thread.detachNewThread {
                let run = Result { try CompletedProgram(EndToEndTests.raftctl, arguments) }
                outcome.withLock { $0 = run }
            }
            return try cluster.waitForCondition("raftctl", upTo: .seconds(20)) { _ in
                outcome.withLock { $0 }
            }.get()
        }

        /// The peer that gets a different cluster file.
        private let misconfigured = NodeID(2)
        /// The side of the partition that contains the misconfigured peer.
        private let minority = [NodeID(1), NodeID(2)]
        /// The other side of the partition.
        private let majority = [NodeID(3), NodeID(4), NodeID(5)]

        /// Restarts a peer with a modified cluster file.
        private func restart(
            _ id: NodeID, of cluster: Cluster, rewriting: (String) -> String
        ) throws {
            try cluster[id].kill()
            let name = "cluster-\(id).json"
            try cluster.directory.write(rewriting(cluster.directory.read(name)), to: name)
            try cluster[id].start()
        }

        /// Expects that the misconfigured peer logs the detail `here`, that the leader logs the
        /// detail `there`, and that `raftctl` reports the mismatch.
        private func expectConfigurationMismatch(
            _ cluster: Cluster, _ details: (here: String, there: String)
        ) throws {
            try cluster.waitForLogEvent("otherConfiguration", by: misconfigured) {
                $0.stringField("detail") == details.here
            }
            let others = cluster.others(than: misconfigured)
            var leadership = try cluster.waitForLeader(among: others)
            // The peer's old file lists only peers 1 to 3, so it never contacts any other leader.
            if leadership.leader > NodeID(3) {
                #expect(try raftctl(cluster, "transfer", "--to", "1").exit == .status(0))
                leadership = try cluster.waitForLeader(among: others, after: leadership.term)
            }
            try cluster.waitForLogEvent("otherConfiguration", by: leadership.leader) {
                $0.otherPeer == misconfigured && $0.stringField("detail") == details.there
            }
            let state = try raftctl(cluster, "state")
            #expect(state.exit == .status(0), "a majority is led")
            let isTiming = details.here.contains("heartbeat")
            #expect(
                state.output.contains(
                    isTiming ? "peer 2 still needs a restart" : "peer 2 has a different list"))
            #expect(try raftctl(cluster, "check").exit == .status(1))
        }

        @Test(
            "a partitioned minority elects no leader, even if an old cluster file makes it look like a majority",
            .long)
        func staleFile() throws {
            let cluster = try startedCluster(5, proxied: true)
            try cluster.waitUntilMembersAreSaved()
            try restart(misconfigured, of: cluster) { file in
                let lines = file.split(separator: "\n").filter {
                    !$0.contains(#""id": 4"#) && !$0.contains(#""id": 5"#)
                }
                return lines.map { $0.contains(#""id": 3"#) ? $0.dropLast() : $0 }
                    .joined(separator: "\n")
            }
            try cluster.waitForLogEvent("otherLayout", by: misconfigured)
            for one in minority {
                for other in majority {
                    cluster.proxy?[.init(from: one, to: other)] = .cut
                    cluster.proxy?[.init(from: other, to: one)] = .cut
                }
            }
            let leadership = try cluster.waitForLeader(among: majority)
            try cluster.watchReports(for: .seconds(1)) { _ in }
            try cluster.watchReports(for: .seconds(2)) { reports in
                #expect(!minority.contains { reports[$0]?.isLeader == true })
            }
            #expect(try cluster.waitForLeader(among: majority) == leadership)
        }

        @Test("peers with different election timeouts reject each other, and both log why")
        func otherTiming() throws {
            let cluster = try startedCluster(3)
            try cluster.waitForLeader()
            try restart(misconfigured, of: cluster) { file in
                file.split(separator: "\n").map {
                    $0.contains("electionTimeout")
                        ? #"  "electionTimeoutMilliseconds": [3000, 5000],"# : $0
                }.joined(separator: "\n")
            }
            let detail = "another heartbeat or election timeout"
            try expectConfigurationMismatch(cluster, (detail, detail))
            try cluster.watchReports(for: .seconds(1)) {
                #expect($0[misconfigured]?.isLeader != true)
            }
        }

        @Test(
            "raftctl reports a service that cannot start or keeps exiting",
            .long,
            arguments: [
                (["/nowhere"], "cannot-start", "commandCannotStart"),
                (["/bin/sh", "-c", "exit 3"], "backing-off", "commandEnded"),
            ])
        func command(_ command: [String], _ name: String, _ event: String) throws {
            var plan = ClusterPlan(raftd, peers: 3)
            plan.arguments = ["--"] + command
            let cluster = try Cluster(plan)
            try cluster.startAll()
            let leadership = try cluster.waitForLeader()
            let line = try cluster.waitForLogEvent(event, by: leadership.leader)
            #expect(line.stringField("command") == command[0])
            #expect(line.numberField("status") == (event == "commandEnded" ? 3 : nil))
            try cluster.watchReports(for: .milliseconds(800)) { _ in }
            let expectedState = try Regex(#""state":"\#(name)".*"nextTry":\d+"#)
            // The service is retried periodically and runs for a moment each time, so a single
            // check can miss the state.
            func isSeen(_ check: () throws -> Bool) rethrows -> Bool {
                try (1...5).contains { _ in try check() }
            }
            #expect(
                try isSeen {
                    try raftctl(cluster, "state", "--json").output.contains(expectedState)
                })
            #expect(try raftctl(cluster, "state").output.contains("COMMAND"))
            let here = ["leader", "--here", "\(leadership.leader)"]
            #expect(try raftctl(cluster, here[0], here[1], here[2]).exit == .status(0))
            #expect(
                try isSeen {
                    try raftctl(cluster, here[0], here[1], here[2], "--running").exit == .status(1)
                })
            let hasMetric = try isSeen {
                try raftctl(cluster, "metrics").output.split(separator: "\n").contains {
                    $0.hasPrefix("raft_command_state{") && $0.contains(#"state="\#(name)""#)
                        && $0.hasSuffix(" 1")
                }
            }
            #expect(hasMetric)
            guard name == "cannot-start" else { return }
            for id in cluster.ids {
                let warnings = cluster[id].lines(forEvent: "commandMissing")
                #expect(warnings.map { $0.stringField("command") } == ["/nowhere"])
            }
        }

        @Test(
            "peers log when a follower falls silent, when it returns, and when the cluster has no leader",
            .long)
        func silence() throws {
            let cluster = try startedCluster(3, proxied: true)
            let leadership = try cluster.waitForLeader()
            let followers = cluster.others(than: leadership.leader)
            cluster.proxy?.isolate([followers[0]])
            try cluster.waitForLogEvent("peerSilent", by: leadership.leader) {
                $0.otherPeer == followers[0] && $0.counts == [2, 3]
            }
            try cluster.waitForLogEvent("leaderSuspected", by: followers[0]) {
                $0.numberField("leader") == leadership.leader.number
            }
            cluster.proxy?.isolate([])
            try cluster.waitForLogEvent("peerBack", by: leadership.leader) {
                $0.otherPeer == followers[0] && $0.counts == [3, 3]
            }
            try cluster.expectUnchanged(leadership, for: .milliseconds(300))
            let last = try #require(cluster[followers[0]].logLines.last)
            #expect(last.event != "leaderSuspected", "\(last)")
            for id in followers { try cluster[id].kill() }
            try cluster.waitForLogEvent("leaderless", by: leadership.leader) {
                $0.counts == [1, 3]
            }
        }

        @Test(
            "raftctl state shows that a wiped peer may not vote yet, so the cluster cannot lose another peer"
        )
        func replacedDisk() throws {
            // The long election timeout keeps the leader in office while one follower is frozen and
            // the other may not vote.
            let cluster = try startedCluster(3, timing: .slowTimeouts)
            try cluster.waitUntilMembersAreSaved()
            let leadership = try cluster.waitForLeader()
            let others = cluster.others(than: leadership.leader)
            let wiped = others[0]
            let other = others[1]
            try cluster[wiped].kill()
            cluster.wipe(wiped)
            cluster[other].send(.stop)
            try cluster[wiped].start()
            try cluster.waitForLeader(among: [leadership.leader, wiped])
            let lines = [
                "the members are changing (a change waits, because a majority has not saved",
                "peer \(wiped) may not vote yet: wait for peer \(other)\n",
                "peer \(other) does not answer within ",
                "2 of 3 peers agree; the cluster cannot lose another peer\n",
            ]
            try cluster.waitForCondition("\(lines)", upTo: .seconds(5)) { _ in
                let state = try raftctl(cluster, "state").output
                return lines.allSatisfy { state.contains($0) } ? true : nil
            }
            cluster[other].send(.resume)
            try cluster.waitUntilAllMayVote()
            try cluster.waitForCondition("one more that may be lost", upTo: .seconds(5)) { _ in
                let state = try raftctl(cluster, "state").output
                return state.hasSuffix("; the cluster can lose 1 more peer\n") ? true : nil
            }
        }

        @Test(
            "raftctl history measures the time without a leader from the old leader's last message")
        func history() throws {
            let cluster = try startedCluster(3)
            let first = try cluster.waitForLeader()
            // The old leader stays alive for a second, which must not count as time without a
            // leader.
            let began = Instant.now
            try cluster.watchReports(for: .seconds(1)) { _ in }
            let others = cluster.others(than: first.leader)
            cluster[first.leader].send(.stop)
            let second = try cluster.waitForLeader(among: others, after: first.term)
            let duration = (Instant.now - began).milliseconds
            let text = try raftctl(cluster, "history", "--json").output
            let gap = text.split(separator: "nobodyBeforeMilliseconds\":").last?.prefix {
                $0.isNumber
            }
            let found = try #require(gap.flatMap { Int64($0) }, "\(text)")
            #expect(100..<duration ~= found, "it died within \(duration) ms, history says \(found)")
            try cluster[second.leader].kill()
            try cluster.waitForCondition("a row for now", upTo: .seconds(5)) { _ in
                let rows = try raftctl(cluster, "history").output
                return rows.contains("no leader now") ? true : nil
            }
        }

        @Test("raftctl history shows the service's downtime at each change of leader")
        func serviceHistory() throws {
            var plan = ClusterPlan(raftd, peers: 3)
            plan.arguments = ["--", "/bin/sleep", "1000"]
            let cluster = try Cluster(plan)
            try cluster.startAll()
            try cluster.waitUntilAllMayVote()
            for change in 0...2 {
                if change > 0 { _ = try raftctl(cluster, "transfer", "--timeout", "5000") }
                try cluster.waitForCondition("the leader's command", upTo: .seconds(10)) {
                    reports in
                    let leader = reports.values.first(where: \.isLeader)
                    return leader?.command?.state == .running ? true : nil
                }
            }
            let text = try raftctl(cluster, "history", "--json").output
            let gaps = text.matches(of: /"noServiceBeforeMilliseconds":\d+/)
            #expect(gaps.count == 2, "\(text)")
        }
    }
}

extension JSONLogLine {
    /// The number of peers that respond, and the total number of peers.
    fileprivate var counts: [UInt64?] { [numberField("answering"), numberField("peers")] }
}
