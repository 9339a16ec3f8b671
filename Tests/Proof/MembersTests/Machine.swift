import Raft
import RaftServer
import RaftWire

/// A state machine that remembers a digest of each prefix of its commands.
struct Journal: StateMachine {
    var digests: [UInt64] = []

    init() {}

    init?(snapshot: [UInt8]) {
        digests = stride(from: 0, to: snapshot.count, by: 8).map { start in
            snapshot[start..<start + 8].reduce(0) { $0 << 8 | UInt64($1) }
        }
    }

    /// The response is the number of commands so far, and their digest.
    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        let digest = command.reduce(digests.last ?? 1) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
        digests.append(digest)
        return Self.bytes([UInt64(digests.count), digest])
    }

    func snapshot() -> [UInt8] { Self.bytes(digests) }

    private static func bytes(_ numbers: [UInt64]) -> [UInt8] {
        numbers.flatMap { number in
            (0..<8).map { UInt8(truncatingIfNeeded: number >> (56 - 8 * $0)) }
        }
    }
}

/// A `cluster.json`: the host of each id.
typealias File = [Int: Int]

/// The file in which each of these ids is on the host of the same number.
func file(_ ids: some Sequence<Int>) -> File {
    Dictionary(uniqueKeysWithValues: ids.map { ($0, $0) })
}

func endpoint(_ host: Int) -> SocketAddress {
    SocketAddress(.ipv4(0x0A00_0000 + UInt32(host)), port: 7_000)
}

extension NodeID {
    init(_ id: Int) { self.init(UInt64(id)) }
}

/// A host with a data directory, and perhaps a running peer.
final class Machine {
    typealias Peer = EmbeddedServer<Journal>

    struct Directory {
        var id: UInt64?
        var state = DurableState.empty
        var log = Log()
        var snapshot: Snapshot?
        var promiseSpan: Duration?
        var memory = ClusterMemory()
        var record: [UInt8]? { didSet { members = record.flatMap(MembershipRecord.init) } }
        private(set) var members: MembershipRecord?

        mutating func save(_ change: DurableChange) {
            state = change.state ?? state
            promiseSpan = change.promiseSpan ?? promiseSpan
            log = log.saving(change)
            snapshot = change.snapshot ?? snapshot
        }
    }

    let id: Int
    var host: Int
    var file: File
    var priorities: [Int: Int] = [:]
    var directory = Directory()

    /// An earlier version has no disk id, and no record.
    var isEarlierVersion = false

    /// Whether the disk has no room for a record.
    var isFull = false

    /// Until when its disk ends no write, it hears nothing, and its datagrams are held up.
    var (stalledUntil, deafUntil, lateUntil) = (Instant.zero, Instant.zero, Instant.zero)

    var loop: EventLoop<Peer>?

    /// Counts the starts, so that an event of an earlier process is recognized.
    var life = 0
    var wakeAt: Instant?
    var writing: DurableChange?

    /// The term of the work that runs under the lease, and when it has certainly ended.
    var work: (term: Term, until: Instant)?
    var lines: [LogRecord] = []

    init(_ id: Int, at host: Int, _ file: File) {
        (self.id, self.host, self.file) = (id, host, file)
    }

    var server: RaftServer<Journal>? { loop?.server.peer }
    var node: RaftNode? { loop?.server.peer.node }
    var isLeader: Bool { loop?.server.peer.node.isLeader == true }
    var record: MembershipRecord? { directory.members }

    var peers: [ServerSettings.Peer] { file.keys.sorted().map { peer($0, at: file[$0] ?? 0) } }

    func peer(_ id: Int, at host: Int) -> ServerSettings.Peer {
        ServerSettings.Peer(
            id: NodeID(id), address: "\(endpoint(host))", endpoint: endpoint(host),
            priority: priorities[id] ?? 1)
    }

    func logged(_ event: String) -> Bool { lines.contains { $0.event == event } }
}
