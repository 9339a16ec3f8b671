import Raft
import RaftClient
import RaftPOSIX
import RaftTesting
import Testing

extension RealProcesses {
    /// One test for each feature beyond elections.
    ///
    /// The folder `Extended` tests the features in depth.
    @Suite("The service, the store, signing keys and restarts")
    struct FeatureTests {
        @Test(
            "kill -9 of the leader's raftd also kills its service, and the next leader starts the service again"
        )
        func command() throws {
            let stage = try ServiceStage(peers: 3)
            let first = try stage.waitForRun(after: 0)
            try stage.cluster[first.id].kill()
            let second = try stage.waitForRun(after: 1)
            #expect(second.id != first.id)
            #expect(second.term > first.term)
            stage.expectNeverTwo()
        }

        @Test("a leader that keeps only one of four followers gives way, and says why", .long)
        func halfBrokenLeader() throws {
            let stage = try ServiceStage(
                peers: 5, proxied: true, timing: Timing(shortestTimeout: Timing.recommendedTimeout))
            let cluster = stage.cluster
            let first = try stage.waitForRun(after: 0)
            try cluster.waitUntilMembersAreSaved()
            for peer in cluster.others(than: first.id).dropFirst() {
                cluster.proxy?[Route(from: peer, to: first.id)] = .cut
            }
            let cutTime = Instant.now
            let second = try stage.waitForRun(after: 1)
            #expect(Instant.now - cutTime < .seconds(5))
            #expect(second.id != first.id)
            stage.expectNeverTwo()

            cluster.proxy?.setQualityOfAllLinks(.perfect)
            try cluster.waitForLeader()
            let reason = "could not reach a majority in time"
            #expect(cluster[first.id].log.contains(reason))
            #expect(try run(["state"], in: cluster).output.contains(reason))
            #expect(try run(["history"], in: cluster).output.contains(reason))
        }

        @Test("a value in the store survives kill -9 of the leader")
        func store() throws {
            let cluster = try startedCluster(3)
            let first = try cluster.waitForLeader()
            #expect(try run(["put", "cursor", "42"], in: cluster).exit == .status(0))
            try cluster[first.leader].kill()
            try cluster.waitForLeader(after: first.term)
            #expect(try run(["get", "cursor"], in: cluster).output == "42")
        }

        @Test("peers with a signing key fail over, and ignore a client that has a different key")
        func keys() throws {
            let cluster = try startedKeyedCluster(3)
            try cluster.waitUntilMembersAreSaved()
            let first = try cluster.waitForLeader()
            try cluster[first.leader].kill()
            try cluster.waitForLeader(after: first.term)
            #expect(try run(["put", "owner", "us"], in: cluster).exit == .status(0))

            try cluster.writeKeys([TestKey.new], of: nil)
            let forged = try run(["put", "owner", "them"], in: cluster, timeout: "500ms")
            #expect(forged.exit != .status(0))

            try cluster.writeKeys([TestKey.old], of: nil)
            #expect(try run(["get", "owner"], in: cluster).output == "us")
        }

        @Test(
            "after kill -9 of all peers, they restart with their saved term and the contents of the store"
        )
        func restart() throws {
            let cluster = try startedCluster(3)
            let before = try cluster.waitForLeader()
            #expect(try run(["put", "cursor", "42"], in: cluster).exit == .status(0))
            for peer in cluster.peers { try peer.kill() }
            try cluster.startAll()
            let after = try cluster.waitForLeader()
            #expect(after.term > before.term)
            #expect(try run(["get", "cursor"], in: cluster).output == "42")
        }

        private func run(
            _ arguments: [String], in cluster: Cluster, timeout: String = "10s"
        ) throws -> CompletedProgram {
            let options = ["--config", cluster.configurationPath, "--timeout", timeout]
            return try CompletedProgram(raftctl, arguments + options)
        }
    }
}
