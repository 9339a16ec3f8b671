import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import Testing

extension RealProcesses {
    @Suite("The Unix socket through which the leader's service uses the store")
    struct StoreSocketTests {
        /// A service that increments a counter in the store, starting from the stored value, and
        /// records each acknowledged number.
        private static let counter = """
            url=http://raft/store/cursor
            cursor=$(curl -s -f --unix-socket "$RAFT_SOCKET" $url || echo 0)
            echo "$RAFT_TERM $cursor" >>starts
            while curl -s -f --unix-socket "$RAFT_SOCKET" $url -X PUT --data-binary $((cursor + 1))
            do cursor=$((cursor + 1)); echo "$cursor" >>acknowledged-$RAFT_TERM; done
            sleep 100

            """

        private static func numbers(_ text: String) -> [[Int]] {
            text.split(separator: "\n").map { $0.split(separator: " ").compactMap { Int($0) } }
        }

        @Test(
            "after kill -9 of the leader, the next leader's service continues from the last acknowledged write",
            .needs("curl"))
        func cursor() throws {
            let stage = try ServiceStage(peers: 3, timing: .slowTimeouts, command: Self.counter)
            let directory = stage.cluster.directory
            func acknowledged(in term: Int) -> Int {
                Self.numbers(directory.read("acknowledged-\(term)")).last?.first ?? 0
            }
            for round in 1...3 {
                let starts: [[Int]] = try stage.cluster.waitForCondition(
                    "ten more numbers", upTo: .seconds(20)
                ) {
                    _ in
                    let starts = Self.numbers(directory.read("starts"))
                    guard starts.count == round, let start = starts.last else { return nil }
                    return acknowledged(in: start[0]) >= start[1] + 10 ? starts : nil
                }
                let leadership = try stage.cluster.waitForLeader()
                #expect(UInt64(starts[round - 1][0]) == leadership.term.number)
                try stage.cluster[leadership.leader].kill()
                _ = try stage.cluster.waitForCondition("another run", upTo: .seconds(10)) { _ in
                    Self.numbers(directory.read("starts")).count > round ? true : nil
                }
                let last = acknowledged(in: starts[round - 1][0])
                let found = Self.numbers(directory.read("starts"))[round][1]
                // The last write may have succeeded although its acknowledgement was lost.
                #expect((last...last + 1).contains(found))
                try stage.cluster[leadership.leader].start()
                try stage.cluster.waitUntilAllMayVote()
            }
        }

        @Test(
            "another user's process may use the store's socket only if the service started that process",
            .needsRight(to: .switchUser),
            .needs("curl", "setpriv"))
        func otherUser() throws {
            let ask = "setpriv --reuid=65534 --clear-groups curl -s --unix-socket $RAFT_SOCKET"
            let script = """
                \(ask) http://raft/store -o /dev/null -w '%{http_code}' >own
                echo "$RAFT_SOCKET" >socket
                sleep 100

                """
            let stage = try ServiceStage(peers: 1, command: script)
            let directory = stage.cluster.directory
            let path = try stage.cluster.waitForCondition("the socket", upTo: .seconds(10)) { _ in
                directory.read("socket").split(separator: "\n").first.map(String.init)
            }
            #expect(directory.read("own") == "200")
            let unrelatedProcess = try CompletedProgram(
                "/bin/sh", ["-c", "RAFT_SOCKET=\(path); \(ask) http://raft/store"])
            #expect(unrelatedProcess.exit == .status(0))
            #expect(unrelatedProcess.output.hasPrefix(#"{"error":"forbidden""#))
            let root = try CompletedProgram(
                "curl", ["-s", "--unix-socket", path, "http://raft/store/a"])
            #expect(root.output.hasPrefix(#"{"error":"notFound""#))
            let peer = stage.cluster[NodeID(1)]
            peer.send(.terminate)
            _ = try stage.cluster.waitForExit(of: NodeID(1), upTo: .seconds(5))
            #expect(!FileUtilities.exists(path))
        }

        @Test("a cluster that never uses its store keeps an empty log")
        func onlyElections() throws {
            let cluster = try startedCluster(3)
            let first = try cluster.waitForLeader()
            try cluster[first.leader].kill()
            _ = try cluster.waitForLeader(among: cluster.others(than: first.leader))
            for id in cluster.ids {
                let log = try FileUtilities.read(
                    cluster.directory.file("data-\(id)/log"), atMost: 1_000)
                #expect(log.count == 132)
            }
        }
    }
}
