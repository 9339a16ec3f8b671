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
            "library", "how fast calls through RaftPeer are",
            explanation: """
                Measures proposals and reads, one after the other and from 64 tasks, with three
                peers in this process and a state machine that only counts. Also measures what
                watches cost the leader, and how soon a watch on a follower sees a command.
                """,
            flags: [.rounds, .bytes, .memory], excluding: [.peers, .raftd],
            examples: ["raftbench library --memory"]),
        minimumPeers: 3
    ) { options, progress in
        try options.variants.map { try measureLibraryCalls($0, options, progress) }
    }
}

/// Measures the latency and the throughput of proposals and reads made through the `RaftPeer` library.
private func measureLibraryCalls(
    _ variant: ClusterVariant, _ options: Options, _ progress: ProgressIndicator
)
    throws
    -> Report
{
    let library = try InProcessCluster(options.clusterPlan(for: variant))
    defer { library.stop() }
    var proposals = CallFigures()
    var reads = CallFigures()
    var watched = [1, 100].map { CallFigures(watches: $0) }
    var watchDelays: [Duration] = []
    let proposal = InProcessCluster.Call.propose(Array(repeating: 1, count: options.bytes))
    try progress.runRounds(options.rounds) {
        try proposals.addRound(of: proposal, on: library)
        for index in watched.indices { try watched[index].addRound(of: proposal, on: library) }
        try reads.addRound(of: .read, on: library)
        watchDelays.append(try library.measureWatchDelay())
    }
    let watchDelay = DurationSample(watchDelays)
    let watchLines = watched.flatMap {
        [
            "  a proposal while the leader has watches that see each command: \($0.watches)",
            "    \($0.sample.microsecondSummary)",
            "    a second, 64 at a time: \($0.rates.medianAndRange)",
        ]
    }
    let lines = [
        "three peers in one process\(variant.titleSuffix)",
        "  a proposal of \(options.bytes) bytes, one after the other:",
        "    \(proposals.sample.microsecondSummary)",
        "  proposals a second, 64 at a time: \(proposals.rates.medianAndRange)",
        "  a read, one after the other:",
        "    \(reads.sample.microsecondSummary)",
        "  reads a second, 64 at a time: \(reads.rates.medianAndRange)",
        "  from the response to a single proposal until a watch on a follower sees it:",
        "    \(watchDelay.microsecondSummary)",
    ]
    return Report(lines: lines + watchLines) { json in
        json.write(variant.isInMemory, "isInMemory")
        json.writeObject("proposal") { proposals.sample.write(to: &$0) }
        json.write(UInt64(proposals.rates.median), "proposalsPerSecond")
        json.writeObject("read") { reads.sample.write(to: &$0) }
        json.write(UInt64(reads.rates.median), "readsPerSecond")
        json.writeObject("watchDelay") { watchDelay.write(to: &$0) }
        for figures in watched {
            json.write(
                UInt64(figures.rates.median), "proposalsPerSecondWith\(figures.watches)Watches")
        }
    }
}

/// The latencies of one kind of call from a single task, and its rates from 64 tasks.
private struct CallFigures {
    /// The number of watches on the leader during the calls.
    let watches: Int
    private var latencies: [Duration] = []
    private(set) var rates: [Int] = []

    init(watches: Int = 0) { self.watches = watches }

    var sample: DurationSample { DurationSample(latencies) }

    mutating func addRound(of call: InProcessCluster.Call, on library: InProcessCluster) throws {
        let readers = try library.startWatches(watches)
        defer { for reader in readers { reader.cancel() } }
        latencies += try library.measure(call, for: .milliseconds(100))
        rates.append(5 * (try library.measure(call, for: .milliseconds(200), tasks: 64).count))
    }
}

/// A cluster whose peers all run inside this process through the `RaftPeer` library, instead of as
/// `raftd` processes.
final class InProcessCluster {
    /// A state machine that only counts its commands, so that the benchmark measures replication.
    private struct Counter: StateMachine {
        var count = 0

        init() {}
        init?(snapshot: [UInt8]) { count = Int(String(decoding: snapshot, as: UTF8.self)) ?? 0 }
        mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
            count += 1
            return []
        }
        func snapshot() -> [UInt8] { Array("\(count)".utf8) }
    }

    enum Call {
        case propose([UInt8])
        case read
    }

    private let cluster: Cluster
    private let peers: [Peer<Counter>]
    private let runTasks: [Task<Void, any Error>]

    init(_ plan: ClusterPlan) throws {
        let cluster = try Cluster(plan)
        self.cluster = cluster
        peers = try cluster.ids.map { id in
            try Peer(
                Counter(), configuration: cluster.directory.file("cluster.json"), id: id,
                dataDirectory: cluster.directory.file("data-\(id)"))
        }
        runTasks = peers.map { peer in Task { try await peer.run() } }
    }

    /// Keeps making a call on the leader for `duration`, and returns the latency of each call.
    ///
    /// `tasks` is the number of concurrent callers. Each of them waits for one call to complete
    /// before it makes the next.
    func measure(_ call: Call, for duration: Duration, tasks: Int = 1) throws -> [Duration] {
        let peer = try leader()
        return try runBlocking {
            try await peer.read { _ in }
            let end = Instant.now + duration
            return try await withThrowingTaskGroup(of: [Duration].self) { group in
                for _ in 0..<tasks {
                    group.addTask {
                        var latencies: [Duration] = []
                        while case let start = Instant.now, start < end {
                            switch call {
                            case .propose(let command): try await peer.propose(command)
                            case .read: try await peer.read { _ in }
                            }
                            latencies.append(.now - start)
                        }
                        return latencies
                    }
                }
                return try await group.reduce(into: []) { $0 += $1 }
            }
        }
    }

    /// Starts tasks that watch the count on the leader until they are cancelled.
    func startWatches(_ count: Int) throws -> [Task<Void, Never>] {
        let peer = try leader()
        return (0..<count).map { _ in Task { for await _ in peer.watch(\.count) {} } }
    }

    /// Returns how long after the response to one proposal a watch on a follower sees the command.
    func measureWatchDelay() throws -> Duration {
        let leader = try leader()
        let follower = peers.filter { $0 !== leader }[0]
        return try runBlocking {
            let count = try await leader.read(\.count)
            async let isSeen = follower.watch(\.count).contains { $0 > count }
            try await leader.propose([1])
            let start = Instant.now
            _ = await isSeen
            return .now - start
        }
    }

    private func leader() throws -> Peer<Counter> {
        let id = try cluster.waitForLeader(among: cluster.ids).leader
        return peers[cluster.ids.firstIndex(of: id) ?? 0]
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
