import Raft
import RaftPOSIX
import RaftPeer
import RaftTesting
import RaftClient
import RaftCommandLine
import RaftJSON

extension Benchmark {
    static let library = Benchmark(
        syntax: CommandSyntax(
            "library", "how fast proposals through RaftPeer are",
            explanation: """
                Measures one proposal after the other, and the rate of 64 tasks, with three peers in
                this process and a state machine that does nothing.
                """,
            flags: [.rounds, .bytes, .memory], excluding: [.peers, .raftd],
            examples: ["raftbench library --memory"]),
        minimumPeers: 3
    ) { options, progress in
        try options.variants.map { try measureLibraryProposals($0, options, progress) }
    }
}

/// Measures the latency and the throughput of proposals made through the `RaftPeer` library.
private func measureLibraryProposals(
    _ variant: ClusterVariant, _ options: Options, _ progress: ProgressIndicator
)
    throws
    -> Report
{
    let library = try InProcessCluster(options.clusterPlan(for: variant))
    defer { library.stop() }
    var latencies: [Duration] = []
    var rates: [Int] = []
    try progress.runRounds(options.rounds) {
        latencies += try library.measureProposals(ofSize: options.bytes, for: .milliseconds(100))
        rates.append(
            5
                * (try library.measureProposals(
                    ofSize: options.bytes, for: .milliseconds(200), tasks: 64
                ).count))
    }
    let sample = DurationSample(latencies)
    return Report(lines: [
        "three peers in one process\(variant.titleSuffix)",
        "  a proposal of \(options.bytes) bytes, one after the other:",
        "    \(sample.microsecondSummary)",
        "  proposals a second, 64 at a time: \(rates.medianAndRange)",
    ]) { json in
        json.write(variant.isInMemory, "isInMemory")
        json.writeObject("proposal") { sample.write(to: &$0) }
        json.write(UInt64(rates.median), "proposalsPerSecond")
    }
}

/// A cluster whose peers all run inside this process through the `RaftPeer` library, instead of as
/// `raftd` processes.
final class InProcessCluster {
    /// A state machine that ignores every command, so that the benchmark measures only replication.
    private struct NoOpStateMachine: StateMachine {
        init() {}
        init?(snapshot: [UInt8]) {}
        func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] { [] }
        func snapshot() -> [UInt8] { [] }
    }

    private let cluster: Cluster
    private let peers: [Peer<NoOpStateMachine>]
    private let runTasks: [Task<Void, any Error>]

    init(_ plan: ClusterPlan) throws {
        let cluster = try Cluster(plan)
        self.cluster = cluster
        peers = try cluster.ids.map { id in
            try Peer(
                NoOpStateMachine(), configuration: cluster.directory.file("cluster.json"), id: id,
                dataDirectory: cluster.directory.file("data-\(id)"))
        }
        runTasks = peers.map { peer in Task { try await peer.run() } }
    }

    /// Keeps proposing commands of `bytes` bytes to the leader for `duration`, and returns the
    /// latency of each proposal.
    ///
    /// `tasks` is the number of concurrent proposers. Each of them waits for one proposal to
    /// complete before it makes the next.
    func measureProposals(ofSize bytes: Int, for duration: Duration, tasks: Int = 1) throws
        -> [Duration]
    {
        let leader = try cluster.waitForLeader(among: cluster.ids).leader
        let peer = peers[cluster.ids.firstIndex(of: leader) ?? 0]
        return try runBlocking {
            try await peer.read { _ in }
            let end = Instant.now + duration
            let command = [UInt8](repeating: 1, count: bytes)
            return try await withThrowingTaskGroup(of: [Duration].self) { group in
                for _ in 0..<tasks {
                    group.addTask {
                        var latencies: [Duration] = []
                        while case let start = Instant.now, start < end {
                            try await peer.propose(command)
                            latencies.append(.now - start)
                        }
                        return latencies
                    }
                }
                return try await group.reduce(into: []) { $0 += $1 }
            }
        }
    }

    func stop() {
        for run in runTasks {
            run.cancel()
            try? runBlocking { try await run.value }
        }
    }

    /// Runs an asynchronous closure in a task, and blocks the main thread until the closure has
    /// returned.
    private func runBlocking<Value: Sendable>(
        _ body: @escaping @Sendable () async throws -> Value
    ) throws -> Value {
        let result = Locked(Result<Value, any Error>?.none)
        Task {
            let outcome: Result<Value, any Error>
            do { outcome = .success(try await body()) } catch { outcome = .failure(error) }
            result.withLock { $0 = outcome }
        }
        while true {
            if let outcome = result.withLock({ $0 }) { return try outcome.get() }
            Poll.sleep(for: .milliseconds(20))
        }
    }
}
