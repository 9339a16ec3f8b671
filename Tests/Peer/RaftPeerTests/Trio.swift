import Raft
import RaftClient
import RaftPOSIX
import RaftPeer
import RaftTesting
import RaftWire
import Testing

/// Adds up the first byte of each command; the first bytes from 250 on have other effects.
struct Tally: StateMachine {
    var sum = 0

    /// The size to which snapshots are padded.
    var padding = 0

    /// Whether this state was restored from a snapshot.
    var isRestored = false

    /// `apply` blocks the peer's thread until ``gate`` has the rest of the command.
    static let block: UInt8 = 250
    static let gate = Locked(Set<[UInt8]>())

    /// Snapshots become too large to send.
    static let swell: UInt8 = 251

    init() {}

    init?(snapshot: [UInt8]) {
        guard let sum = Int(String(decoding: snapshot, as: UTF8.self)) else { return nil }
        (self.sum, isRestored) = (sum, true)
    }

    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        switch command.first {
        case Self.block:
            while !Self.gate.withLock({ $0.contains(command) }) {
                Poll.pause(for: .milliseconds(2))
            }
        case Self.swell: padding = 1 << 26
        case let first: sum += Int(first ?? 0)
        }
        return Array("\(sum)".utf8)
    }

    func snapshot() -> [UInt8] { Array("\(sum)".utf8) + [UInt8](repeating: 0, count: padding) }
}

/// The peers of a cluster in this process.
final class Trio {
    let cluster: Cluster
    private(set) var peers: [NodeID: Peer<Tally>] = [:]
    private var runs: [NodeID: Task<Void, any Error>] = [:]

    /// A timing with which a busy machine costs no leadership.
    static let patient = Timing(electionTimeout: .seconds(2) ... .seconds(3), isProbing: false)

    var configuration: String { cluster.directory.file("cluster.json") }

    init(count: Int = 3, keys: [String] = [], timing: Timing = Timing()) throws {
        var plan = ClusterPlan("", peers: count)
        (plan.keys, plan.timing) = (keys, timing)
        cluster = try Cluster(plan)
    }

    /// Runs a test with started peers, and stops them afterwards.
    static func running(
        count: Int = 3, keys: [String] = [], timing: Timing = Timing(),
        _ test: (Trio) async throws -> Void
    ) async throws {
        let trio = try Trio(count: count, keys: keys, timing: timing)
        for id in trio.cluster.ids { try trio.start(id) }
        do { try await test(trio) } catch { Issue.record(error) }
        for id in trio.cluster.ids { try await trio.stop(id) }
    }

    func make<Machine: StateMachine>(_ machine: Machine, _ id: NodeID) throws -> Peer<Machine> {
        try Peer(
            machine, configuration: configuration, id: id,
            dataDirectory: cluster.directory.file("data-\(id)"))
    }

    @discardableResult
    func start(_ id: NodeID) throws -> Peer<Tally> {
        let peer = try make(Tally(), id)
        peers[id] = peer
        runs[id] = Task { try await peer.run() }
        return peer
    }

    func stop(_ id: NodeID) async throws {
        peers[id] = nil
        guard let run = runs.removeValue(forKey: id) else { return }
        run.cancel()
        try await run.value
    }

    /// The peer that can answer a linearizable read.
    func leader() async throws -> (id: NodeID, peer: Peer<Tally>) {
        try await eventually("a leader") {
            for (id, peer) in peers where (try? await peer.read { $0.sum }) != nil {
                return (id, peer)
            }
            return nil
        }
    }

    /// Proposes a command that may take effect twice, until a leader confirms it.
    func insist(on command: [UInt8]) async throws {
        _ = try await eventually("a confirmation") { try? await leader().peer.propose(command) }
    }

    /// Stops a follower and fills the log, so that this follower needs a snapshot.
    func fillLog(without follower: NodeID) async throws {
        try await stop(follower)
        // The leader keeps all entries that a follower lacks while that one counts as live.
        try await Task.sleep(for: Self.patient.electionTimeout.lowerBound)
        try await fillLog()
    }

    /// Proposes until the log has outgrown the size for a snapshot.
    func fillLog() async throws {
        for _ in 0..<8 { try await insist(on: [UInt8](repeating: 0, count: 150_000)) }
    }
}

struct NeverCame: Error { let expected: String }

/// Repeats a look until it finds something.
func eventually<Value>(_ expected: String, _ look: () async throws -> Value?) async throws -> Value
{
    // The limit counts looks, because other tests may occupy all threads for minutes.
    for _ in 0..<20_000 {
        if let value = try await look() { return value }
        try await Task.sleep(for: .milliseconds(5))
    }
    throw NeverCame(expected: expected)
}

func waitUntil(_ expected: String, _ isTrue: () async throws -> Bool) async throws {
    _ = try await eventually(expected) { try await isTrue() ? true : nil }
}

extension Trio {
    /// The members, as a running peer reports them.
    func members(of id: NodeID) throws -> [NodeID]? {
        let client = try ClusterClient(cluster.configuration)
        return try client.view(until: .now + .seconds(1)).report(of: id)?.members
    }

    /// Whether a running peer has replaced a part of its log by a snapshot.
    func hasSnapshot(_ id: NodeID) throws -> Bool {
        let client = try ClusterClient(cluster.configuration)
        let start = "raft_snapshot_bytes{cluster=\"test\",peer=\"\(id)\"} "
        return try client.replies(to: .metrics(after: 0), until: .now + .seconds(1))
            .flatMap(\.replies).contains { received in
                guard case .metrics(let page) = received.reply else { return false }
                return page.text.split(separator: "\n").contains {
                    $0.hasPrefix(start) && $0 != start + "0"
                }
            }
    }
}
