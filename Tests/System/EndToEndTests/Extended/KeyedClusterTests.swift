import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire
import Testing

extension Cluster {
    /// Sends SIGHUP to a peer, and waits until it has logged one more event of this kind.
    @discardableResult
    func reload(_ id: NodeID, until event: String) throws -> JSONLogLine {
        let count = self[id].lines(forEvent: event).count
        self[id].send(.hangUp)
        return try waitForCondition("peer \(id) to log \(event)", upTo: .seconds(5)) { _ in
            let lines = self[id].lines(forEvent: event)
            return lines.count > count ? lines.last : nil
        }
    }

    /// Replaces a peer's key file, and waits until the peer has read it.
    fileprivate func reload(_ id: NodeID, keys: [String]) throws {
        try writeKeys(keys, of: id)
        try reload(id, until: "keysRead")
    }
}

extension PeerProcess {
    /// The log messages about missing, unexpected or unknown signatures.
    fileprivate var signatureWarnings: [String] {
        ["peerUnsigned", "peerSigned", "peerKeyUnknown"].flatMap {
            lines(forEvent: $0).map(\.message)
        }
    }
}

extension RealProcesses {
    @Suite("Clusters with signing keys")
    struct KeyedClusterTests {
        /// The peer on whose machine the operator runs `raftctl`.
        private let machine = NodeID(1)

        @Test(
            "in a cluster with signing keys, a killed leader is replaced as soon as its guard reports the death"
        )
        func kill() throws {
            let cluster = try startedKeyedCluster(3, timing: .slowTimeouts)
            var known = try cluster.waitForLeader()
            for _ in 1...5 {
                // Wait until the guard has a last will (the datagram that it sends if raftd
                // dies). Signing the last will requires a session with each follower.
                try cluster.expectUnchanged(known, for: .milliseconds(300))
                let next = try killLeader(known, in: cluster)
                #expect(next.term == known.term.next)
                try cluster[known.leader].start()
                #expect(try cluster.waitForLeader() == next)
                known = next
            }
        }

        @Test("in a cluster with signing keys, the leader hands over leadership on SIGTERM")
        func terminate() throws {
            let cluster = try startedKeyedCluster(3)
            let first = try cluster.waitForLeader()
            cluster[first.leader].send(.terminate)
            #expect(try cluster.waitForExit(of: first.leader, upTo: .seconds(5)) == .status(0))
            let second = try cluster.waitForLeader(after: first.term)
            #expect(second.term == first.term.next)
        }

        @Test(
            "the signing key can be rotated peer by peer without a change of leader",
            .long)
        func rotation() throws {
            let old = try generatedKey()
            let new = try generatedKey()
            let stage = try ServiceStage(peers: 3, timing: .slowTimeouts, keys: [old])
            let cluster = stage.cluster
            let person = Operator(of: stage.cluster)
            let leadership = try person.settle(on: machine)
            let signer = try commonKey(seenBy: person)
            for lines in [[old, new], [new, old], [new]] {
                for id in cluster.ids {
                    try cluster.reload(id, keys: lines)
                    try cluster.expectUnchanged(leadership, for: .milliseconds(200))
                    #expect(try person.settle(on: machine) == leadership)
                }
            }
            try cluster.expectUnchanged(leadership, for: .seconds(1))
            #expect(try ![signer, nil].contains(commonKey(seenBy: person)))
            #expect(cluster.peers.flatMap(\.signatureWarnings) == [])
            // The last will must be signed with the new key too.
            _ = try killLeader(leadership, in: cluster)
        }

        @Test(
            "a peer that missed a key rotation rejoins without an election once it gets the new key"
        )
        func skipped() throws {
            let old = TestKey.old
            let new = TestKey.new
            let stage = try ServiceStage(peers: 3, timing: .slowTimeouts, keys: [old])
            let cluster = stage.cluster
            let person = Operator(of: stage.cluster)
            let leadership = try person.settle(on: machine)
            let skipped = cluster.others(than: leadership.leader)[0]
            for lines in [[old, new], [new, old]] {
                for id in cluster.others(than: skipped) { try cluster.reload(id, keys: lines) }
            }
            func rejections() throws -> Int {
                let metrics = try person.run("metrics", "--here", "\(skipped)", on: skipped)
                let line = metrics.output.split(separator: "\n")
                    .first { $0.contains(#"reason="unauthenticated"}"#) }
                return try #require(line?.split(separator: " ").last.flatMap { Int($0) })
            }
            let before = try rejections()
            try cluster.waitForCondition("a rejected datagram", upTo: .seconds(30)) { _ in
                try rejections() > before ? true : nil
            }
            #expect(try person.leader(of: leadership.leader) == leadership.leader)
            try cluster.reload(skipped, keys: [new, old])
            #expect(try person.settle(on: machine) == leadership)
        }

        private func generatedKey() throws -> String {
            String(try CompletedProgram(raftctl, ["keygen"]).output.dropLast())
        }

        /// Expects that all peers sign with the same key, and returns its name, or `nil` if no peer
        /// signs.
        private func commonKey(seenBy person: Operator) throws -> String? {
            let keys = try person.state(on: machine).map(\.key)
            #expect(Set(keys).count == 1)
            return keys[0]
        }

        /// Kills a leader, and returns its successor.
        ///
        /// The successor must take over when the last will arrives from the old leader's guard,
        /// before any timeout makes it suspect the leader. It must also report the leader's death
        /// as the cause of the election.
        private func killLeader(_ old: LeaderAndTerm, in cluster: Cluster) throws -> LeaderAndTerm {
            func suspicions(of id: NodeID) -> Int {
                cluster[id].lines(forEvent: "leaderSuspected").count
            }
            let before = cluster.others(than: old.leader).map { ($0, suspicions(of: $0)) }
            try cluster[old.leader].kill()
            let next = try cluster.waitForLeader(after: old.term)
            let cause = try cluster.waitForCondition("its cause", upTo: .seconds(5)) {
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
                #expect(refusal.stringField("detail")?.hasPrefix(reason) == true, "\(refusal)")
            }
            try cluster.expectUnchanged(leadership, for: .seconds(1))
        }

        @Test(
            "a peer with a signing key and peers without one reject each other, and log the mismatch once"
        )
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
            try cluster.watchReports(for: .milliseconds(100)) { reports in
                #expect(reports[NodeID(3)].map { $0.term == .zero && $0.leader == nil } ?? true)
            }
            let plain = [NodeID(1), NodeID(2)]
            let signing = NodeID(3)
            #expect(
                Set(cluster[signing].lines(forEvent: "peerUnsigned").map(\.otherPeer)) == Set(plain)
            )
            #expect(cluster[signing].signatureWarnings.count == 2)
            for id in plain {
                #expect(cluster[id].lines(forEvent: "peerSigned").map(\.otherPeer) == [signing])
                #expect(cluster[id].signatureWarnings.count == 1)
            }
        }

        @Test(
            "signing keys can be enabled by restarting the peers one at a time"
        )
        func switchedOn() throws {
            let stage = try ServiceStage(peers: 3)
            let cluster = stage.cluster
            let person = Operator(of: stage.cluster)
            var known = try person.settle(on: machine)
            #expect(try commonKey(seenBy: person) == nil)
            let key = try generatedKey()
            for unsigned in [#""unsigned":"accepted","#, ""] {
                for id in cluster.others(than: known.leader) + [known.leader] {
                    try cluster.writeKeys([key], of: id)
                    try cluster.configure(
                        id, peers: cluster.ids,
                        fields: #""keyFile":"cluster-\#(id).key","# + unsigned)
                    let before = known
                    try cluster.stop(id)
                    try cluster[id].start()
                    known = try person.settle(on: machine)
                    #expect(before.leader == id || known == before)
                }
                #expect(try commonKey(seenBy: person) != nil)
            }
            #expect(cluster.peers.flatMap(\.signatureWarnings) == [])
        }

        @Test(
            "raftd explains an invalid key file and exits with status 78, both at startup and with --check"
        )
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
            let run = try CompletedProgram(raftd, arguments)
            #expect(run.exit == .status(78))
            #expect(run.error == "raftd: \(refusal)\n")
            let check = try CompletedProgram(raftd, arguments + ["--check"])
            #expect(check.exit == .status(78))
            #expect(check.output.contains("✗ key file \(refusal)\n"))
            let other = try cluster.directory.write(TestKey.new, to: "other.key", isSecret: true)
            let named = try CompletedProgram(raftd, arguments + ["--key-file", other, "--check"])
            #expect(named.exit == .status(0))
            #expect(named.output.contains("✓ key file \(other): signs with key "))
            try cluster.writeKeys([TestKey.old], of: NodeID(1))
            let good = try CompletedProgram(raftd, arguments + ["--check"])
            #expect(good.exit == .status(0))
            #expect(good.output.contains("✓ key file \(path): signs with key "))
        }

        @Test(
            "other processes of the same user cannot read the memory of a peer that has keys",
            .needsRight(to: .switchUser), .needs("setpriv"))
        func memory() throws {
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
                let run = try CompletedProgram("stat", ["-c", "%u", "/proc/\(process)/mem"])
                #expect(run.output == "\(owner)\n")
                // The guard process, which starts the service, has no key, so its memory is not
                // protected.
                let guardian = try #require(process.children.first)
                let other = try CompletedProgram("stat", ["-c", "%u", "/proc/\(guardian)/mem"])
                #expect(other.output == "65534\n")
            }
        }
    }
}
