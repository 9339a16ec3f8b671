import RaftCommandLine
import RaftHTTP
import RaftJSON
import RaftPOSIX
import Raft
import RaftTesting

extension Benchmark {
    static let store = Benchmark(
        syntax: CommandSyntax(
            "store", "how fast the store is, and an etcd beside it",
            explanation: """
                Measures changes and reads through the socket of the guarded command, and the same
                with three members of etcd through its JSON gateway, in turn. Without etcd on PATH it
                measures raftd alone.
                """,
            flags: [.rounds, .etcd, .bytes, .keys, .against], excluding: [.peers],
            examples: ["raftbench store --bytes 4096"]),
        minimumPeers: 3, measure: measureStores)
}

/// Benchmarks the key-value store through its Unix socket.
///
/// If etcd is available, it is measured too, in alternating rounds.
private func measureStores(_ options: Options, _ progress: ProgressIndicator) throws -> [Report] {
    let clusters = try options.variants.map {
        try Cluster.createAndStart(
            options.clusterPlan(for: $0), serviceArgument: ServiceLaunch.readAndAnnounceArgument)
    }
    let etcd = try options.etcd.map { try EtcdCluster($0) }
    defer { withExtendedLifetime((clusters, etcd)) {} }
    var stores = try zip(options.variants, clusters).map {
        try StoreUnderTest($1, "raftd" + $0.titleSuffix, bytes: options.bytes)
    }
    if let etcd { stores.append(try StoreUnderTest(etcd, bytes: options.bytes)) }
    try progress.runRounds(options.rounds) {
        for index in stores.indices { try stores[index].runRound() }
    }
    for index in stores.indices { try stores[index].measureMemory() }
    var failover = FailoverBenchmark(
        cluster: clusters[0], fault: .signal(.kill, withGuard: false), waitsForService: true)
    try progress.runRounds(options.rounds, "failover") { try failover.runRound() }
    stores[0].failoverTimes = DurationSample(failover.rounds.map(\.duration))
    return stores.map(\.report)
}

/// One of the key-value stores that `raftbench store` compares, with its clients and the results so
/// far.
private struct StoreUnderTest {
    /// The number of concurrent clients with which throughput is measured.
    private static let clientCount = 32

    /// The value that the read benchmark fetches.
    ///
    /// It is short, because etcd would send a long value in chunks.
    private static let shortValue = String(repeating: "x", count: 100)

    private let name: String
    private let processes: [ProcessID]
    private let clients: [HTTPClient]
    private let writeRequests: [[UInt8]]
    private let readRequests: [[UInt8]]

    /// The latency of each write by a single client.
    private var writeLatencies: [Duration] = []

    /// The latency of each read by a single client.
    private var readLatencies: [Duration] = []

    /// The number of writes per second in each round, with 32 concurrent clients.
    private var writeRates: [Int] = []

    /// The number of reads per second in each round, with 32 concurrent clients.
    private var readRates: [Int] = []

    /// The average private memory of a peer after the last round, in bytes.
    private var memory: UInt64 = 0

    /// The measured failover times, or `nil` if this store's failover is not measured.
    ///
    /// Each measurement begins when the leader is killed with `SIGKILL`. It ends when the service
    /// has started on another peer and has read a key from the store.
    var failoverTimes: DurationSample?

    /// Connects clients to the store of a `raftd` cluster.
    ///
    /// The memory measurement for this store covers the `raftd-guard` helper processes as well as
    /// `raftd`.
    init(_ cluster: Cluster, _ name: String, bytes: Int) throws {
        self.name = name
        processes = cluster.peers.flatMap { peer in
            (peer.processID.map { [$0] } ?? []) + peer.guards
        }
        let path = try cluster.waitForStoreSocket()
        clients = try (0..<Self.clientCount).map { _ in try HTTPClient(at: path) }
        let value = String(repeating: "x", count: bytes)
        writeRequests = clients.indices.map { HTTPClient.request(.put, "/store/k\($0)", value) }
        _ = try clients[0].fetch(.put, "/store/read", Self.shortValue)
        readRequests = clients.map { _ in HTTPClient.request(.get, "/store/read") }
    }

    /// Connects clients to the leader of an etcd cluster.
    init(_ etcd: EtcdCluster, bytes: Int) throws {
        name = "etcd"
        processes = etcd.processes
        let path = try etcd.waitForLeaderSocket()
        clients = try (0..<Self.clientCount).map { _ in try HTTPClient(at: path) }
        let value = Base64.encode([UInt8](repeating: 0x78, count: bytes))
        let keys = clients.indices.map { Base64.encode(Array("k\($0)".utf8)) }
        writeRequests = keys.map {
            HTTPClient.request(.post, "/v3/kv/put", #"{"key":"\#($0)","value":"\#(value)"}"#)
        }
        let short = Base64.encode(Array(Self.shortValue.utf8))
        _ = try clients[0].fetch(.post, "/v3/kv/put", #"{"key":"read","value":"\#(short)"}"#)
        readRequests = keys.map { _ in HTTPClient.request(.post, "/v3/kv/range", #"{"key":"read"}"#)
        }
    }

    /// Measures writes and reads, each first with a single client and then with all clients.
    mutating func runRound() throws {
        writeLatencies += try HTTPClient.generateLoad(
            [clients[0]], for: .milliseconds(60), writeRequests)
        writeRates.append(
            try HTTPClient.measureThroughput(of: clients, for: .milliseconds(100), writeRequests)
                .perSecond)
        readLatencies += try HTTPClient.generateLoad(
            [clients[0]], for: .milliseconds(30), readRequests)
        readRates.append(
            try HTTPClient.measureThroughput(of: clients, for: .milliseconds(60), readRequests)
                .perSecond)
    }

    mutating func measureMemory() throws {
        memory = try processes.reduce(0) { try $0 + ProcessStatistics(of: $1).privateBytes } / 3
    }

    var report: Report {
        let change = DurationSample(writeLatencies)
        let read = DurationSample(readLatencies)
        var lines = [
            "\(name), three peers, \(writeRates.count) rounds",
            "  a change, one client: " + change.microsecondSummary,
            "  changes a second, 32 clients: \(writeRates.medianAndRange)",
            "  a read, one client: " + read.microsecondSummary,
            "  reads a second, 32 clients: \(readRates.medianAndRange)",
            "  memory of a peer: \(memory / 100_000 / 10).\(memory / 100_000 % 10) MB",
        ]
        if let failoverTimes {
            lines.append(
                "  after kill -9 of the leader, the service has read its cursor: \(failoverTimes.summary)"
            )
        }
        return Report(lines: lines) { json in
            json.write(name, "name")
            json.writeObject("change") { change.write(to: &$0) }
            json.write(UInt64(writeRates.median), "changesPerSecond")
            json.writeObject("read") { read.write(to: &$0) }
            json.write(UInt64(readRates.median), "readsPerSecond")
            json.write(memory, "privateBytes")
            if let failoverTimes { json.writeObject("recovery") { failoverTimes.write(to: &$0) } }
        }
    }
}

/// A three-member etcd cluster with default settings, which keeps its data on this machine's disk.
///
/// Clients reach it through etcd's JSON gateway, on a Unix socket.
private final class EtcdCluster {
    private let directory: TemporaryDirectory
    private var members: [AutoKilledProcess] = []

    init(_ program: String) throws {
        directory = try TemporaryDirectory(isInMemory: false)
        let host = "127." + (0..<3).map { _ in "\(Int.random(in: 1...254))" }.joined(separator: ".")
        let peers = (1...3).map { "http://\(host):\(7_000 + $0)" }
        let cluster = (1...3).map { "m\($0)=\(peers[$0 - 1])" }.joined(separator: ",")
        for number in 1...3 {
            let client = "unix://m\(number):1"
            let peer = peers[number - 1]
            // etcd creates its Unix socket in its working directory.
            let command = """
                cd '\(directory.path)' && exec '\(program)' --name m\(number) --data-dir d\(number) \
                --listen-client-urls \(client) --advertise-client-urls \(client) \
                --listen-peer-urls \(peer) --initial-advertise-peer-urls \(peer) \
                --initial-cluster \(cluster) >log\(number) 2>&1
                """
            members.append(try AutoKilledProcess(.forShellCommand(command)))
        }
    }

    var processes: [ProcessID] { members.map { $0.process.id } }

    /// Waits until the etcd cluster has a leader, and returns the path of the leader's socket.
    func waitForLeaderSocket() throws -> String {
        let end = Instant.now + .seconds(20)
        while Instant.now < end {
            for number in 1...3 {
                let path = directory.file("m\(number):1")
                let status = try? HTTPClient(at: path).fetch(.post, "/v3/maintenance/status", "{}")
                let words = String(decoding: status ?? [], as: UTF8.self)
                    .split(whereSeparator: #"{}:,""#.contains)
                func statusField(_ name: String) -> Substring? {
                    words.firstIndex { $0 == name }.map { words[$0 + 1] }
                }
                guard let leader = statusField("leader"), leader == statusField("member_id") else {
                    continue
                }
                return path
            }
            Poll.sleep(for: .milliseconds(50))
        }
        throw TimeoutError("etcd has no leader: \(directory.read("log1").suffix(500))")
    }
}
