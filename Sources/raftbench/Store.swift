import JSON
import POSIX
import Raft
import RaftClient
import RaftTesting

/// Measures the store as the guarded command uses it, alternating rounds with etcd.
enum Store {
    /// How many clients there are when throughput is measured.
    private static let clients = 32

    static func measure(_ options: Options) throws -> [StoreReport] {
        let cluster = try Cluster.started(options) {
            $0.arguments = ["--", ownProgram, Command.stampWithCursor]
        }
        let etcd = try options.etcd.map { try Etcd($0) }
        var contenders = [try Contender(cluster)]
        if let etcd { contenders.append(try Contender(etcd)) }
        let progress = try Progress("store")
        for round in 1...options.rounds {
            for index in contenders.indices { try contenders[index].perform() }
            try progress.show("round \(round) of \(options.rounds)")
        }
        var reports = try contenders.map { try StoreReport($0) }
        var failover = Failover(
            cluster, after: .signal(.kill, withGuard: false), isOfCommand: true)
        for round in 1...options.rounds {
            try failover.perform()
            try progress.show("failover \(round) of \(options.rounds)")
        }
        reports[0].recovery = Sample(failover.rounds.map { $0.span })
        progress.clear()
        return reports
    }

    /// A store that is measured.
    struct Contender {
        let name: String
        let processes: [ProcessID]
        private let clients: [HTTPClient]
        private let changes: [[UInt8]]
        private let reads: [[UInt8]]

        /// The latencies of changes and of reads, with one client.
        private(set) var (change, read) = ([Duration](), [Duration]())

        /// The changes and the reads per second in each round, with 32 clients.
        private(set) var (changeRates, readRates) = ([Int](), [Int]())

        /// Measures a `raftd` cluster, including its guards.
        init(_ cluster: Cluster) throws {
            name = "raftd"
            processes = cluster.peers.flatMap { peer in
                (peer.processID.map { [$0] } ?? []) + peer.guards
            }
            let path = try cluster.storeSocket()
            clients = try (0..<Store.clients).map { _ in try HTTPClient(at: path) }
            let value = String(repeating: "x", count: 100)
            changes = clients.indices.map { HTTPClient.request("PUT", "/store/k\($0)", value) }
            reads = clients.indices.map { HTTPClient.request("GET", "/store/k\($0)") }
        }

        init(_ etcd: Etcd) throws {
            name = "etcd"
            processes = etcd.processes
            let path = try etcd.leader()
            clients = try (0..<Store.clients).map { _ in try HTTPClient(at: path) }
            let value = Base64.text(of: [UInt8](repeating: 0x78, count: 100))
            let keys = clients.indices.map { Base64.text(of: Array("k\($0)".utf8)) }
            changes = keys.map {
                HTTPClient.request("POST", "/v3/kv/put", #"{"key":"\#($0)","value":"\#(value)"}"#)
            }
            reads = keys.map {
                HTTPClient.request("POST", "/v3/kv/range", #"{"key":"\#($0)"}"#)
            }
        }

        mutating func perform() throws {
            change += try HTTPClient.ask([clients[0]], for: .milliseconds(60), changes)
            changeRates.append(try rate(changes, for: .milliseconds(100)))
            read += try HTTPClient.ask([clients[0]], for: .milliseconds(30), reads)
            readRates.append(try rate(reads, for: .milliseconds(60)))
        }

        private func rate(_ requests: [[UInt8]], for span: Duration) throws -> Int {
            let start = Instant.now
            let count = try HTTPClient.ask(clients, for: span, requests).count
            return count * 1_000_000 / Int((Instant.now - start).wholeMicroseconds)
        }
    }
}

extension Cluster {
    /// Waits until the guarded command has reported the store's socket, and returns its path.
    func storeSocket() throws -> String {
        try wait(for: "the command to start", upTo: .seconds(20)) { _ in
            peers.compactMap { CommandStart.last(in: $0.log) }.max { $0.term < $1.term }?.socket
        }
    }
}

/// The performance of a store.
struct StoreReport: Report {
    private let name: String
    private let change: Sample
    private let read: Sample
    private let changeRates: [Int]
    private let readRates: [Int]

    /// The average private memory of a peer, in bytes.
    private let memory: UInt64

    /// From `kill -9` of the leader until the service runs elsewhere and has read its cursor.
    fileprivate(set) var recovery: Sample?

    init(_ contender: Store.Contender) throws {
        name = contender.name
        change = Sample(contender.change)
        read = Sample(contender.read)
        changeRates = contender.changeRates
        readRates = contender.readRates
        memory =
            try contender.processes.reduce(0) { sum, process in
                let statistics = try ProcessStatistics(of: process)
                return sum + statistics.privateBytes
            } / 3
    }

    func lines(columns: Int) -> [String] {
        [
            "\(name), three peers, \(changeRates.count) rounds",
            "  a change, one client: " + change.fineSummary,
            "  changes a second, 32 clients: \(changeRates.spread)",
            "  a read, one client: " + read.fineSummary,
            "  reads a second, 32 clients: \(readRates.spread)",
            "  memory of a peer: \(memory / 100_000 / 10).\(memory / 100_000 % 10) MB",
        ]
            + (recovery.map {
                ["  after kill -9 of the leader, the service has read its cursor: \($0.summary)"]
            } ?? [])
    }

    func write(to json: inout JSONWriter) {
        json.write(name, "name")
        json.writeObject("change") { change.write(to: &$0) }
        json.write(UInt64(changeRates.median), "changesPerSecond")
        json.writeObject("read") { read.write(to: &$0) }
        json.write(UInt64(readRates.median), "readsPerSecond")
        json.write(memory, "privateBytes")
        if let recovery { json.writeObject("recovery") { recovery.write(to: &$0) } }
    }
}

/// Three members of etcd with default settings, on this machine's disk.
///
/// Clients use its JSON gateway, on a Unix socket.
final class Etcd {
    private let directory: TemporaryDirectory
    private var members: [Member] = []

    private final class Member {
        let process: ChildProcess

        init(_ process: consuming ChildProcess) { self.process = process }
    }

    /// Starts the members.
    init(_ program: String) throws {
        directory = try TemporaryDirectory(isInMemory: false)
        let host = "127." + (0..<3).map { _ in "\(Int.random(in: 1...254))" }.joined(separator: ".")
        let peers = (1...3).map { "http://\(host):\(7_000 + $0)" }
        let cluster = (1...3).map { "m\($0)=\(peers[$0 - 1])" }.joined(separator: ",")
        for number in 1...3 {
            let (client, peer) = ("unix://m\(number):1", peers[number - 1])
            // etcd looks for the socket in its working directory.
            let command = """
                cd '\(directory.path)' && exec '\(program)' --name m\(number) --data-dir d\(number) \
                --listen-client-urls \(client) --advertise-client-urls \(client) \
                --listen-peer-urls \(peer) --initial-advertise-peer-urls \(peer) \
                --initial-cluster \(cluster) >log\(number) 2>&1
                """
            members.append(Member(try ChildProcess(.shell(command))))
        }
    }

    var processes: [ProcessID] { members.map { $0.process.id } }

    /// The socket of the leader, as soon as there is one.
    func leader() throws -> String {
        let end = Instant.now + .seconds(20)
        while Instant.now < end {
            for number in 1...3 {
                let path = directory.file("m\(number):1")
                let status = try? HTTPClient(at: path).ask(
                    HTTPClient.request("POST", "/v3/maintenance/status", "{}"))
                let words = String(decoding: status ?? [], as: UTF8.self)
                    .split(whereSeparator: #"{}:,""#.contains)
                func value(_ name: String) -> Substring? {
                    words.firstIndex { $0 == name }.map { words[$0 + 1] }
                }
                guard let leader = value("leader"), leader == value("member_id") else { continue }
                return path
            }
            Poll.pause(microseconds: 50_000)
        }
        throw Timeout("etcd has no leader: \(directory.read("log1").suffix(500))")
    }
}
