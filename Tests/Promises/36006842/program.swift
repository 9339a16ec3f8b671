import Raft
import RaftPeer

/// A text to which each command is appended.
struct Text: StateMachine {
    var bytes: [UInt8] = []

    init() {}

    init?(snapshot: [UInt8]) { bytes = snapshot }

    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        bytes += command
        return [UInt8(bytes.count)]
    }

    func snapshot() -> [UInt8] { bytes }
}

/// Names every case without a default, so that a new one does not compile.
func kind(of error: PeerError) -> String {
    switch error {
    case .notLeader(let leader): "not leader, but \(leader?.number ?? 0)"
    case .outcomeUnknown: "unknown"
    case .commandTooLong(limit: let limit): "longer than \(limit)"
    case .stopped: "stopped"
    case .alreadyRunning: "running"
    case .failed(let reason): reason
    }
}

func expect(_ expected: String, _ call: () async throws -> Void) async {
    do { try await call() } catch {
        let found = (error as? PeerError).map(kind)
        return precondition(found == expected, "\(error)")
    }
    fatalError("no error, instead of \(expected)")
}

/// Runs three peers of RaftPeer in one process: work under the lease, a command, both kinds of
/// reads, a reload, the errors of a caller, and a stop.
@main
struct Program {
    static func main() async throws {
        let peers = try (1...3).map { (id: UInt64) in
            try Peer(
                Text(), configuration: "cluster.json", id: NodeID(id), dataDirectory: "data-\(id)",
                keyFile: nil, log: { (_: String) in })
        }
        let runs = peers.map { peer in Task { try await peer.run() } }
        let (leader, term) = try await firstLease(among: peers)
        let response = try await leader.propose(Array("hello".utf8))
        let count = try await leader.read { $0.bytes.count }
        precondition(response == [5] && count == 5)
        try leader.reload()

        var (statuses, texts) = ([PeerStatus](), Set<String>())
        for peer in peers {
            while await peer.readLocally({ $0.bytes.isEmpty }) {
                try await Task.sleep(for: .milliseconds(5))
            }
            texts.insert(await peer.readLocally { String(decoding: $0.bytes, as: UTF8.self) })
            for await status in peer.statuses where status.leader != nil {
                statuses.append(status)
                break
            }
        }
        let status = await leader.status
        precondition(status.isLeader && status.term == term && !status.isSnapshotTooLarge)
        for peer in peers where peer !== leader {
            await expect("not leader, but \(status.leader?.number ?? 0)") {
                try await peer.propose([1])
            }
        }
        await expect("running") { try await leader.run() }
        for run in runs {
            run.cancel()
            try await run.value
        }
        await expect("stopped") { try leader.reload() }

        let followers = statuses.count { $0.leader == status.leader }
        let terms = Set(statuses.map(\.term)).count
        print(
            "\(followers) of 3 peers follow one leader in \(terms) term, and all have \(texts.joined())"
        )
    }

    static func firstLease(among peers: [Peer<Text>]) async throws -> (Peer<Text>, Term) {
        try await withThrowingTaskGroup(of: (Peer<Text>, Term).self) { group in
            for peer in peers { group.addTask { (peer, try await peer.lead { term in term }) } }
            defer { group.cancelAll() }
            guard let first = try await group.next() else { fatalError("there is no peer") }
            return first
        }
    }
}
