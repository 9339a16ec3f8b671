import Raft
import RaftPOSIX
import RaftPeer
import RaftTesting
import RaftClient

/// Three peers of the library in this process, on this machine's disk.
final class LibraryCluster {
    /// A state machine that does nothing.
    private struct Sink: StateMachine {
        init() {}
        init?(snapshot: [UInt8]) {}
        func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] { [] }
        func snapshot() -> [UInt8] { [] }
    }

    private let cluster: Cluster
    private let peers: [Peer<Sink>]
    private let runs: [Task<Void, any Error>]

    init(_ plan: ClusterPlan) throws {
        let cluster = try Cluster(plan)
        self.cluster = cluster
        peers = try cluster.ids.map { id in
            try Peer(
                Sink(), configuration: cluster.directory.file("cluster.json"), id: id,
                dataDirectory: cluster.directory.file("data-\(id)"))
        }
        runs = peers.map { peer in Task { try await peer.run() } }
    }

    /// Proposes commands of this size one after the other, and returns how long each took.
    func propose(_ bytes: Int, for span: Duration) throws -> [Duration] {
        let leader = try cluster.waitForLeader(among: cluster.ids).leader
        let peer = peers[cluster.ids.firstIndex(of: leader) ?? 0]
        return try waiting {
            try await peer.read { _ in }
            let (end, command) = (Instant.now + span, [UInt8](repeating: 1, count: bytes))
            var spans: [Duration] = []
            while case let start = Instant.now, start < end {
                try await peer.propose(command)
                spans.append(.now - start)
            }
            return spans
        }
    }

    func stop() {
        for run in runs {
            run.cancel()
            try? waiting { try await run.value }
        }
    }

    /// Runs a task, and blocks the main thread until it has ended.
    private func waiting<Value: Sendable>(
        for body: @escaping @Sendable () async throws -> Value
    ) throws -> Value {
        let result = Locked(Result<Value, any Error>?.none)
        Task {
            let outcome: Result<Value, any Error>
            do { outcome = .success(try await body()) } catch { outcome = .failure(error) }
            result.withLock { $0 = outcome }
        }
        while true {
            if let outcome = result.withLock({ $0 }) { return try outcome.get() }
            Poll.pause(for: .milliseconds(20))
        }
    }
}
