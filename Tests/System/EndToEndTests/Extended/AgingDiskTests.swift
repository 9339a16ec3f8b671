import FoundationEssentials
import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire
import Testing

extension RealProcesses {
    @Suite("Data files that are removed or damaged")
    struct AgingDiskTests {
        private func run(_ cluster: Cluster, _ line: String...) throws -> CompletedProgram {
            try CompletedProgram(
                raftctl, ["--config", cluster.configurationPath, "--timeout", "10s"] + line)
        }

        private func restartAll(_ cluster: Cluster) throws {
            for peer in cluster.peers { try peer.kill() }
            try cluster.startAll()
        }

        @Test(
            "idle peers recreate their data files if the files are deleted, and lose no data"
        )
        func removed() throws {
            let cluster = try startedCluster(3)
            #expect(try run(cluster, "put", "key", "value").exit == .status(0))
            for id in cluster.ids { cluster.directory.remove("data-\(id)") }
            try cluster.waitForCondition("all peers to report it", upTo: .seconds(20)) { reports in
                reports.values.count { $0.diskFault == .rewritten } == 3 ? true : nil
            }
            #expect(try run(cluster, "check").exit == .status(1))
            try restartAll(cluster)
            #expect(try run(cluster, "get", "key").output.hasPrefix("value"))
        }

        @Test(
            "a peer with a truncated log waits until a peer with an intact copy returns, and then repairs the log"
        )
        func truncated() throws {
            let cluster = try startedCluster(3)
            let holder = try cluster.waitForLeader().leader
            let damaged = cluster.others(than: holder)[0]
            let behind = cluster.others(than: holder)[1]
            try cluster[behind].kill()
            for key in ["a", "b", "c"] {
                #expect(try run(cluster, "put", key, key).exit == .status(0))
            }
            for id in [holder, damaged] { try cluster[id].kill() }
            let file = URL(filePath: cluster.directory.file("data-\(damaged)/log"))
            let whole = Array(try Data(contentsOf: file))
            let cut = Data(whole.prefix(try #require(whole.lastIndex { $0 != 0 })))
            try cut.write(to: file)

            for id in [damaged, behind] { try cluster[id].start() }
            try cluster.waitForLogEvent("repairWaits", by: damaged) { line in
                line.message.contains("waits for peer \(holder) (no answer")
            }
            #expect(try Data(contentsOf: file) == cut)
            try cluster[holder].start()
            try cluster.waitForLogEvent("logReplaced", by: damaged)
            try cluster.waitForCondition("its store", upTo: .seconds(20)) { reports in
                reports[damaged]?.store?.keys == 3 ? true : nil
            }
        }
    }
}
