import JSON
import POSIX
import Raft
import RaftClient
import RaftStore
import RaftTesting
import RaftWire

/// Measures the replicated log through the store, which is the only way into it.
struct Log {
    private let cluster: Cluster
    private let progress: Progress

    /// How many clients write at the same time.
    private static let writers = 32

    /// A change whose command has 100 bytes, for each writer.
    private static let changes = (10..<10 + writers).map {
        HTTPClient.request("PUT", "/store/k\($0)", String(repeating: "x", count: 48))
    }

    /// The number of maximum-size values that fit into the store.
    private static let values = 62

    static func measure(_ options: Options) throws -> [LogReport] {
        let log = try Log(options)
        var report = LogReport(flushes: try log.flushes())
        try log.measureCommands(options.rounds, &report)
        try log.measureFailover(options.rounds, &report)
        try log.measureReplacedDisk(&report)
        try log.measureStart(&report)
        log.progress.clear()
        return [report]
    }

    private init(_ options: Options) throws {
        progress = try Progress("log")
        cluster = try Cluster.started(options) { $0.arguments = ["--", ownProgram, Command.stamp] }
    }

    /// Measures writing and flushing a few bytes in a file that does not grow.
    private func flushes() throws -> Sample {
        let directory = try TemporaryDirectory(isInMemory: false)
        let file = try LocalFiles().openDirectory(directory.path).create("flushes")
        try file.write([UInt8](repeating: 0, count: 1 << 20), at: 0)
        try file.flush()
        return Sample(
            try (0..<500).map { number in
                let start = Instant.now
                try file.write([UInt8](repeating: 1, count: 150), at: 150 * number)
                try file.flush()
                return Instant.now - start
            })
    }

    private func connect(_ count: Int) throws -> [HTTPClient] {
        let path = try cluster.storeSocket()
        return try (0..<count).map { _ in try HTTPClient(at: path) }
    }

    private func measureCommands(_ rounds: Int, _ report: inout LogReport) throws {
        let clients = try connect(Self.writers)
        for round in 1...rounds {
            try progress.show("commands, round \(round) of \(rounds)")
            report.single += try HTTPClient.ask(
                [clients[0]], for: .milliseconds(100), Self.changes)
            let (start, before) = (Instant.now, try processorTime())
            let count = try HTTPClient.ask(clients, for: .milliseconds(200), Self.changes).count
            let span = Int((Instant.now - start).wholeMicroseconds)
            report.rates.append(count * 1_000_000 / span)
            report.processorTimes.append(.microseconds((try processorTime() - before) / count))
        }
    }

    /// The total processor time of all peers, in microseconds.
    private func processorTime() throws -> Int {
        try cluster.peers.compactMap(\.processID).reduce(0) { sum, process in
            sum + Int(try ProcessStatistics(of: process).processorMicroseconds)
        }
    }

    /// Kills the leader under write load, and writes again as soon as there is a new leader.
    private func measureFailover(_ rounds: Int, _ report: inout LogReport) throws {
        guard let key = StoreKey("failover") else { return }
        for round in 1...rounds {
            try progress.show("failover, round \(round) of \(rounds)")
            let old = try cluster.waitUntilCalm()
            _ = try HTTPClient.ask(
                try connect(Self.writers), for: .milliseconds(100), Self.changes, isLeft: true)
            let (next, start) = try cluster.replace(old, by: .signal(.kill, withGuard: false))
            report.failovers.append(next.span)
            var client = StoreClient(
                try ClusterClient(cluster.configuration), patience: .seconds(10))
            _ = try client.change(in: nil, if: [], [.put(key, value: [])])
            report.nextCommands.append(Instant.now - start)
            try cluster.revive(old.leader, after: .kill)
        }
    }

    /// Wipes a follower's disk, and waits until the follower has caught up.
    private func measureReplacedDisk(_ report: inout LogReport) throws {
        let leader = try cluster.waitUntilCalm().leader
        let client = try connect(1)[0]
        for number in 0..<Self.values { try fill(number, client) }
        guard let follower = cluster.ids.first(where: { $0 != leader }) else { return }
        for round in 1...5 {
            try progress.show("a follower without a log, round \(round) of 5")
            cluster[follower].send(.kill)
            _ = try cluster.waitForExit(of: follower, upTo: .seconds(10))
            let late = try lateHeartbeats(ofPeers: cluster.ids.count - 1)
            cluster.wipe(follower)
            let start = Instant.now
            try cluster[follower].start()
            try cluster.wait(for: "the follower to have everything", upTo: .seconds(60)) {
                guard let last = $0[leader]?.commitIndex else { return nil as Void? }
                return $0[follower]?.commitIndex == last ? () : nil
            }
            report.catchUps.append(Instant.now - start)
            report.lateHeartbeats += try lateHeartbeats(ofPeers: cluster.ids.count) - late
        }
    }

    private func fill(_ number: Int, _ client: HTTPClient) throws {
        let value = String(repeating: "x", count: 65_536)
        _ = try client.ask(HTTPClient.request("PUT", "/store/s\(number)", value))
    }

    /// The total of late heartbeats that the running peers report.
    ///
    /// - Throws: `Timeout`, unless this many peers report a number.
    private func lateHeartbeats(ofPeers running: Int) throws -> Int {
        var client = try ClusterClient(cluster.configuration)
        let counts = try client.replies(to: .metrics(after: 0), until: .now + .seconds(1))
            .flatMap(\.replies).compactMap { received -> Int? in
                guard case .metrics(let page) = received.reply else { return nil }
                let line = page.text.split(separator: "\n").first {
                    $0.hasPrefix("raft_heartbeats_late_total{")
                }
                return line?.split(separator: " ").last.flatMap { Int($0) }
            }
        guard counts.count == running else {
            throw Timeout("\(counts.count) of \(running) peers report their late heartbeats")
        }
        return counts.reduce(0, +)
    }

    /// Repeatedly restarts a follower that has 8 MiB of log.
    private func measureStart(_ report: inout LogReport) throws {
        let leader = try cluster.waitUntilCalm().leader
        guard let follower = cluster.ids.first(where: { $0 != leader }) else { return }
        let client = try connect(1)[0]
        var bytes: UInt64 = 0
        while bytes < 8 << 20 {
            for number in 0..<16 { try fill(number, client) }
            bytes = try cluster.wait(for: "the follower's state", upTo: .seconds(10)) {
                $0[follower]?.store?.logBytes
            }
        }
        for round in 1...10 {
            try progress.show("a start, round \(round) of 10")
            cluster[follower].send(.kill)
            _ = try cluster.waitForExit(of: follower, upTo: .seconds(10))
            let before = cluster[follower].logged("listening").count
            let start = Instant.now
            try cluster[follower].start()
            _ = try cluster.poll(for: .seconds(10), asking: []) { _ in
                cluster[follower].logged("listening").count > before ? () : nil
            }
            report.starts.append(Instant.now - start)
        }
    }
}

/// How fast the log is.
struct LogReport: Report {
    let flushes: Sample
    var single: [Duration] = []
    var rates: [Int] = []
    var processorTimes: [Duration] = []
    var failovers: [Duration] = []
    var nextCommands: [Duration] = []
    var catchUps: [Duration] = []
    var lateHeartbeats = 0
    var starts: [Duration] = []

    /// The samples, each with its JSON key and its title.
    private var samples: [(key: String, title: String, sample: Sample)] {
        [
            ("flush", "a flush of this disk", flushes),
            ("command", "a command of 100 bytes, one after the other", Sample(single)),
            (
                "processorTime", "processor time of all peers for one of 32 at a time",
                Sample(processorTimes)
            ),
            (
                "failover", "from kill -9 under 32 writers until another peer leads",
                Sample(failovers)
            ),
            ("nextCommand", "the same until the next command is committed", Sample(nextCommands)),
            ("catchUp", "a follower without a log gets 4 MiB", Sample(catchUps)),
            ("start", "a start with 8 MiB of log", Sample(starts)),
        ]
    }

    func lines(columns: Int) -> [String] {
        ["three peers", "  commands a second, 32 at a time: \(rates.spread)"]
            + samples.flatMap { ["  \($0.title):", "    \($0.sample.fineSummary)"] }
            + ["  late heartbeats while the follower caught up: \(lateHeartbeats)"]
    }

    func write(to json: inout JSONWriter) {
        json.write(UInt64(rates.median), "commandsPerSecond")
        for (key, _, sample) in samples { json.writeObject(key) { sample.write(to: &$0) } }
        json.write(UInt64(lateHeartbeats), "lateHeartbeats")
    }
}
