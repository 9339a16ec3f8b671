import RaftCommandLine
import RaftStoreClient
import RaftHTTP
import RaftJSON
import RaftPOSIX
import Raft
import RaftClient
import RaftStore
import RaftTesting
import RaftWire

extension Benchmark {
    static let log = Benchmark(
        syntax: CommandSyntax(
            "log", "how fast the replicated log is",
            explanation: """
                Measures commands, a failover while 32 clients write, how long a
                follower takes to get 4 MiB, and a start with 8 MiB of log.
                """,
            flags: [.rounds, .bytes], excluding: [.peers], examples: ["raftbench log"]),
        minimumPeers: 3, measure: LogBenchmark.measure)
}

/// Measures the performance of the replicated log, for `raftbench log`.
///
/// The benchmark writes to the key-value store, because that is the only way for a client to add
/// entries to the log of `raftd`.
struct LogBenchmark {
    private let cluster: Cluster
    private let progress: ProgressIndicator

    /// The number of clients that write concurrently.
    private static let writerCount = 32

    /// The size of each command in bytes, including 52 bytes for the key and the header.
    private let commandSize: Int

    /// One `PUT` request for each writer, which produces a command of `commandSize` bytes.
    private var writeRequests: [[UInt8]] {
        (10..<10 + Self.writerCount).map {
            HTTPClient.request(
                .put, "/store/k\($0)", String(repeating: "x", count: max(0, commandSize - 52)))
        }
    }

    /// How many maximum-size values fit into the store.
    private static let maxLargeValues = 62

    static func measure(_ options: Options, _ progress: ProgressIndicator) throws -> [Report] {
        let log = LogBenchmark(
            cluster: try .createAndStart(
                options.clusterPlan(), serviceArgument: ServiceLaunch.announceArgument),
            progress: progress,
            commandSize: options.bytes)
        let flushes = try log.measureFlushes()
        let commands = try log.measureWritePerformance(
            rounds: options.rounds, comparingWith: InProcessCluster(options.clusterPlan()))
        let failovers = try log.measureFailovers(options.rounds)
        let catchUps = try log.measureCatchUps()
        let samples = [
            ("flush", "a flush of this disk", flushes),
            (
                "command", "a command of \(options.bytes) bytes, one after the other",
                commands.single
            ),
            ("proposal", "the same through RaftPeer, in one process", commands.proposals),
            (
                "processorTime", "processor time of all peers for one of 32 at a time",
                commands.costs
            ),
            (
                "failover", "from kill -9 under 32 writers until another peer leads",
                failovers.leader
            ),
            ("nextCommand", "the same until the next command is committed", failovers.command),
            ("catchUp", "a follower without a log gets 4 MiB", catchUps.durations),
            ("start", "a start with 8 MiB of log", try log.measureRestarts()),
        ].map { (key: $0, title: $1, sample: DurationSample($2)) }
        var lines = [
            "three peers", "  commands a second, 32 at a time: \(commands.rates.medianAndRange)",
        ]
        lines += samples.flatMap { ["  \($0.title):", "    \($0.sample.microsecondSummary)"] }
        lines.append("  late heartbeats while the follower caught up: \(catchUps.lateHeartbeats)")
        let report = Report(lines: lines) { json in
            json.write(UInt64(commands.rates.median), "commandsPerSecond")
            for (key, _, sample) in samples { json.writeObject(key) { sample.write(to: &$0) } }
            json.write(UInt64(catchUps.lateHeartbeats), "lateHeartbeats")
        }
        return [report]
    }

    /// Measures how long the disk takes to write and flush a few bytes in a file that does not
    /// grow.
    private func measureFlushes() throws -> [Duration] {
        let directory = try TemporaryDirectory(isInMemory: false)
        let file = try LocalFileSystem().openDirectory(directory.path).create("flushes")
        try file.write([UInt8](repeating: 0, count: 1 << 20), at: 0)
        try file.flush()
        return try (0..<500).map { number in
            try Duration {
                try file.write([UInt8](repeating: 1, count: 150), at: 150 * number)
                try file.flush()
            }
        }
    }

    private func connectClients(count: Int) throws -> [HTTPClient] {
        let path = try cluster.waitForStoreSocket()
        return try (0..<count).map { _ in try HTTPClient(at: path) }
    }

    /// Measures the latency of sequential writes, and the throughput and CPU cost of concurrent
    /// writes.
    ///
    /// For comparison, each round also measures sequential proposals through the `RaftPeer`
    /// library.
    private func measureWritePerformance(rounds: Int, comparingWith library: InProcessCluster)
        throws -> (
            single: [Duration], proposals: [Duration], rates: [Int], costs: [Duration]
        )
    {
        defer { library.stop() }
        var proposals: [Duration] = []
        let clients = try connectClients(count: Self.writerCount)
        var single: [Duration] = []
        var rates: [Int] = []
        var costs: [Duration] = []
        try progress.runRounds(rounds, "commands, round") {
            single += try HTTPClient.generateLoad(
                [clients[0]], for: .milliseconds(100), writeRequests)
            proposals += try library.measure(
                .propose(Array(repeating: 1, count: commandSize)), for: .milliseconds(100))
            let before = try processorTime()
            let (rate, count) = try HTTPClient.measureThroughput(
                of: clients, for: .milliseconds(200), writeRequests)
            rates.append(rate)
            costs.append(.microseconds((try processorTime() - before) / count))
        }
        return (single, proposals, rates, costs)
    }

    /// Returns the total processor time that all peers have used, in microseconds.
    private func processorTime() throws -> Int {
        try cluster.peers.compactMap(\.processID).reduce(0) { sum, process in
            sum + Int(try ProcessStatistics(of: process).processorMicroseconds)
        }
    }

    /// Repeatedly kills the leader under write load, and times each failover.
    ///
    /// In the result, `leader` holds the times until a new leader was elected, and `command` holds
    /// the times until the next command was committed.
    private func measureFailovers(_ rounds: Int) throws -> (leader: [Duration], command: [Duration])
    {
        let key = try StoreKey(checking: Array("failover".utf8))
        var durations = (leader: [Duration](), command: [Duration]())
        try progress.runRounds(rounds, "failover, round") {
            let old = try cluster.waitForStableLeader()
            _ = try HTTPClient.generateLoad(
                try connectClients(count: Self.writerCount), for: .milliseconds(100), writeRequests,
                abandonsLastRequests: true)
            let (next, start) = try cluster.measureFailover(
                from: old, causedBy: .signal(.kill, withGuard: false))
            durations.leader.append(next.duration)
            var client = StoreClient(
                try ClusterClient(cluster.configuration), timeout: .seconds(10))
            _ = try client.applyChanges(in: nil, if: [], [.put(key, value: [])])
            durations.command.append(Instant.now - start)
            try cluster.revive(old.leader, after: .kill)
        }
        return durations
    }

    /// Repeatedly wipes a follower's disk, and measures how long the follower takes to catch up.
    ///
    /// It also counts how many heartbeats are late during the catch-ups.
    private func measureCatchUps() throws -> (durations: [Duration], lateHeartbeats: Int) {
        let (leader, follower) = try waitForLeaderAndFollower()
        let client = try connectClients(count: 1)[0]
        for number in 10..<10 + Self.writerCount {
            _ = try client.fetch(.delete, "/store/k\(number)")
        }
        for number in 0..<Self.maxLargeValues { try putLargeValue(number, using: client) }
        var result = (durations: [Duration](), lateHeartbeats: 0)
        try progress.runRounds(5, "a follower without a log, round") {
            try cluster[follower].kill()
            let late = try lateHeartbeatCount(expectingPeers: cluster.ids.count - 1)
            result.durations.append(
                try cluster.measureCatchUp(of: follower, with: leader, upTo: .seconds(60)))
            result.lateHeartbeats +=
                try lateHeartbeatCount(expectingPeers: cluster.ids.count) - late
        }
        return result
    }

    /// Waits until the cluster has a stable leader, and returns that leader and one of its
    /// followers.
    private func waitForLeaderAndFollower() throws -> (leader: NodeID, follower: NodeID) {
        let leader = try cluster.waitForStableLeader().leader
        return (leader, cluster.ids.filter { $0 != leader }[0])
    }

    private func putLargeValue(_ number: Int, using client: HTTPClient) throws {
        let value = String(repeating: "x", count: 65_536)
        _ = try client.fetch(.put, "/store/s\(number)", value)
    }

    /// Returns the total number of late heartbeats in the metrics of the running peers.
    ///
    /// - Throws: `TimeoutError` if the number of peers that report this metric differs from
    ///   `running`.
    private func lateHeartbeatCount(expectingPeers running: Int) throws -> Int {
        let client = try ClusterClient(cluster.configuration)
        let counts = try client.fetchReplies(to: .metrics(after: 0), until: .now + .seconds(1))
            .flatMap(\.replies).compactMap { received -> Int? in
                guard case .metrics(let page) = received.reply else { return nil }
                let line = page.text.split(separator: "\n").first {
                    $0.hasPrefix("raft_heartbeats_late_total{")
                }
                return line?.split(separator: " ").last.flatMap { Int($0) }
            }
        guard counts.count == running else {
            throw TimeoutError("\(counts.count) of \(running) peers report their late heartbeats")
        }
        return counts.reduce(0, +)
    }

    /// Repeatedly restarts a follower that has 8 MiB of log, and measures how long the follower
    /// takes to begin listening.
    private func measureRestarts() throws -> [Duration] {
        let follower = try waitForLeaderAndFollower().follower
        let client = try connectClients(count: 1)[0]
        var bytes: UInt64 = 0
        while bytes < 8 << 20 {
            for number in 0..<16 { try putLargeValue(number, using: client) }
            bytes = try cluster.waitForCondition("the follower's state", upTo: .seconds(10)) {
                $0[follower]?.store?.logBytes
            }
        }
        var durations: [Duration] = []
        try progress.runRounds(10, "a start, round") {
            try cluster[follower].kill()
            let before = cluster[follower].lines(forEvent: "listening").count
            let start = Instant.now
            try cluster[follower].start()
            _ = try cluster.pollStateReports(for: .seconds(10), asking: []) { _ in
                cluster[follower].lines(forEvent: "listening").count > before ? () : nil
            }
            durations.append(Instant.now - start)
        }
        return durations
    }
}
