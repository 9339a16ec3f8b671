import POSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire
import Testing

/// Lines for key files.
enum TestKey {
    static let old = String(repeating: "01", count: 32)
    static let new = String(repeating: "02", count: 32)
}

/// Starts a cluster with one key, and waits until all peers may vote.
func startedKeyedCluster(
    _ count: Int, proxied isProxied: Bool = false, timing: Timing = Timing()
) throws -> Cluster {
    var plan = ClusterPlan(raftd, peers: count)
    plan.isProxied = isProxied
    plan.timing = timing
    plan.keys = [TestKey.old]
    let cluster = try Cluster(plan)
    try cluster.startAll()
    try cluster.waitUntilAllMayVote()
    return cluster
}

extension Cluster {
    /// Sends SIGHUP to a peer, and waits until it has logged one more event of this kind.
    @discardableResult
    func reload(_ id: NodeID, until event: String) throws -> LogLine {
        let count = self[id].logged(event).count
        self[id].send(.hangUp)
        return try wait(for: "peer \(id) to log \(event)", upTo: .seconds(5)) { _ in
            let lines = self[id].logged(event)
            return lines.count > count ? lines.last : nil
        }
    }
}

extension PeerProcess {
    /// The log messages about missing, unexpected or unknown signatures.
    fileprivate var distrust: [String] {
        ["peerUnsigned", "peerSigned", "peerKeyUnknown"].flatMap { logged($0).map(\.message) }
    }
}

extension RealProcesses {
    @Suite("Clusters with keys")
    struct KeyedClusterTests {
        @Test("a killed leader is replaced as soon as its guard reports the death")
        func kill() throws {
            let cluster = try startedKeyedCluster(3, timing: .patient)
            var known = try cluster.waitForLeader()
            for _ in 1...5 {
                // Wait until the guard has a will, whose signatures need the sessions of the
                // followers.
                try cluster.expectUnchanged(known, for: .milliseconds(300))
                let next = try killed(known, in: cluster)
                #expect(next.term == known.term.next)
                try cluster[known.leader].start()
                #expect(try cluster.waitForLeader() == next)
                known = next
            }
        }

        @Test("the leader hands over on SIGTERM")
        func terminate() throws {
            let cluster = try startedKeyedCluster(3)
            let first = try cluster.waitForLeader()
            cluster[first.leader].send(.terminate)
            #expect(try cluster.waitForExit(of: first.leader, upTo: .seconds(5)) == .status(0))
            let second = try cluster.waitForLeader(after: first.term)
            #expect(second.term == first.term.next)
        }

        @Test(
            "a key is rotated without a change of leader: add it, put it first, remove the old one")
        func rotation() throws {
            let cluster = try startedKeyedCluster(3, timing: .patient)
            let leadership = try cluster.waitForLeader()
            let steps = [
                [TestKey.old, TestKey.new], [TestKey.new, TestKey.old], [TestKey.new],
            ]
            for lines in steps {
                for id in cluster.ids {
                    try cluster.writeKeys(lines, of: id)
                    try cluster.reload(id, until: "keysRead")
                    try cluster.expectUnchanged(leadership, for: .milliseconds(200))
                }
            }
            try cluster.expectUnchanged(leadership, for: .seconds(1))
            for id in cluster.ids {
                #expect(cluster[id].distrust == [])
            }
            // The will must be signed with the new key too.
            _ = try killed(leadership, in: cluster)
        }

        /// Kills a leader, and returns its successor.
        ///
        /// The successor must take over when the guard's will arrives, before it suspects the
        /// leader. It must also report that the leader died.
        private func killed(_ old: Leadership, in cluster: Cluster) throws -> Leadership {
            func suspicions(of id: NodeID) -> Int { cluster[id].logged("leaderSuspected").count }
            let before = cluster.others(than: old.leader).map { ($0, suspicions(of: $0)) }
            try cluster[old.leader].kill()
            let next = try cluster.waitForLeader(after: old.term)
            let cause = try cluster.wait(for: "its cause", upTo: .seconds(5)) {
                $0[next.leader]?.cause
            }
            #expect(cause == "refused")
            #expect(suspicions(of: next.leader) == before.first { $0.0 == next.leader }?.1)
            return next
        }

        @Test("an invalid key file is logged on SIGHUP, and the old keys stay in use")
        func refusedFile() throws {
            let cluster = try startedKeyedCluster(3)
            let leadership = try cluster.waitForLeader()
            for id in cluster.ids {
                try cluster.writeKeys([TestKey.old, "one that is no key"], of: id)
                let refusal = try cluster.reload(id, until: "keysRefused")
                let path = cluster.directory.file("cluster-\(id).key")
                let reason = "\(path): line 2: expected a key of 64 hexadecimal digits"
                #expect(refusal.text("detail")?.hasPrefix(reason) == true, "\(refusal)")
            }
            try cluster.expectUnchanged(leadership, for: .seconds(1))
        }

        @Test("a peer with keys and one without reject each other, and each logs that once")
        func mixed() throws {
            let secrets = try TemporaryDirectory()
            let path = try secrets.write(TestKey.old, to: "cluster.key", isSecret: true)
            var plan = ClusterPlan(raftd, peers: 3)
            plan.argumentsOfPeer = { id in id == NodeID(3) ? ["--key-file", path] : [] }
            let cluster = try Cluster(plan)
            try cluster.startAll()
            let leadership = try cluster.waitForLeader(among: [NodeID(1), NodeID(2)])
            try cluster.expectUnchanged(
                leadership, for: .seconds(2), among: [NodeID(1), NodeID(2)])
            try cluster.watch(for: .milliseconds(100)) { reports in
                #expect(reports[NodeID(3)].map { $0.term == .zero && $0.leader == nil } ?? true)
            }
            let (plain, signing) = ([NodeID(1), NodeID(2)], NodeID(3))
            #expect(Set(cluster[signing].logged("peerUnsigned").map(\.other)) == Set(plain))
            #expect(cluster[signing].distrust.count == 2)
            for id in plain {
                #expect(cluster[id].logged("peerSigned").map(\.other) == [signing])
                #expect(cluster[id].distrust.count == 1)
            }
        }

        @Test("keys are switched on in a running cluster without a change of leader")
        func switchedOn() throws {
            let secrets = try TemporaryDirectory()
            let key = try secrets.write(TestKey.old, to: "cluster.key", isSecret: true)
            let plan = ClusterPlan(raftd, peers: 3)
            let cluster = try Cluster(plan)
            try cluster.startAll()
            try cluster.waitUntilAllMayVote()
            let leadership = try cluster.waitForLeader()
            let followers = cluster.others(than: leadership.leader)
            let plain = cluster.directory.read("cluster.json").dropLast(2)
            for unsigned in ["accepted", "refused"] {
                for id in followers + [leadership.leader] {
                    try cluster.directory.write(
                        plain + #","keyFile": "\#(key)", "unsigned": "\#(unsigned)"}"#,
                        to: "cluster-\(id).json")
                    let before = try cluster.waitForLeader()
                    cluster[id].send(.terminate)
                    #expect(try cluster.waitForExit(of: id, upTo: .seconds(5)) == .status(0))
                    try cluster[id].start()
                    let after = try cluster.waitForLeader()
                    #expect(before.leader == id || after == before)
                }
            }
            #expect(cluster.peers.flatMap(\.distrust) == [])
        }

        @Test("an invalid key file gives status 78 and advice, both at startup and with --check")
        func refusedStart() throws {
            var plan = ClusterPlan(raftd, peers: 1)
            plan.keys = ["12"]
            let cluster = try Cluster(plan)
            let path = cluster.directory.file("cluster-1.key")
            let arguments = [
                "--config", cluster.directory.file("cluster-1.json"), "--id", "1",
                "--data-dir", cluster.directory.file("data-1"),
            ]
            let refusal =
                "\(path): line 1: expected a key of 64 hexadecimal digits (raftctl keygen prints "
                + "one), found 2 digits"
            let run = try ProgramRun(raftd, arguments)
            #expect(run.exit == .status(78))
            #expect(run.error == "raftd: \(refusal)\n")
            let check = try ProgramRun(raftd, arguments + ["--check"])
            #expect(check.exit == .status(78))
            #expect(check.output.contains("✗ key file \(refusal)\n"))
            let other = try cluster.directory.write(TestKey.new, to: "other.key", isSecret: true)
            let named = try ProgramRun(raftd, arguments + ["--key-file", other, "--check"])
            #expect(named.exit == .status(0))
            #expect(named.output.contains("✓ key file \(other): signs with key "))
            try cluster.writeKeys([TestKey.old], of: NodeID(1))
            let good = try ProgramRun(raftd, arguments + ["--check"])
            #expect(good.exit == .status(0))
            #expect(good.output.contains("✓ key file \(path): signs with key "))
        }

        @Test("other processes of the same user cannot read the memory of a peer that has keys")
        func memory() throws {
            guard ProcessID.isRoot else { return }
            for (keys, owner) in [([], "65534"), ([TestKey.old], "0")] {
                var plan = ClusterPlan(raftd, peers: 1)
                plan.keys = keys
                plan.wrapper = { _, path in
                    let directory = path.split(separator: "/").dropLast().joined(separator: "/")
                    return [
                        "/bin/sh", "-c",
                        "chown -R 65534 /\(directory); exec setpriv --reuid=65534 \"$0\" \"$@\"",
                    ]
                }
                let cluster = try Cluster(plan)
                try cluster.startAll()
                try cluster.waitForLeader()
                let process = try #require(cluster.peers[0].processID)
                let run = try ProgramRun("stat", ["-c", "%u", "/proc/\(process)/mem"])
                #expect(run.output == "\(owner)\n")
                // Its guard, which starts the command, has no key, so its memory is not protected.
                let guardian = try #require(process.children.first)
                let other = try ProgramRun("stat", ["-c", "%u", "/proc/\(guardian)/mem"])
                #expect(other.output == "65534\n")
            }
        }
    }
}
