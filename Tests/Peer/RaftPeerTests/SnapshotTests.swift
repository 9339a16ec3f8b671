import Raft
import RaftPOSIX
import RaftPeer
import RaftTesting
import Testing

/// A state machine that is a class, and counts its commands.
private final class CountingClass: StateMachine {
    let count: Locked<Int>
    private let saving: Gate

    init(saving: Gate = Gate(admitting: .max)) {
        count = Locked(0)
        self.saving = saving
    }

    convenience init?(snapshot: [UInt8]) {
        guard let saved = Int(String(decoding: snapshot, as: UTF8.self)) else { return nil }
        self.init()
        count.withLock { $0 = saved }
    }

    func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        count.withLock { $0 += 1 }
        return []
    }

    func snapshot() -> [UInt8] {
        saving.pass()
        return Array("\(count.withLock { $0 })".utf8)
    }
}

/// A state machine that detects when its value has been copied, as a copy-on-write collection does.
private struct CopyDetector: StateMachine {
    private var storage = Gate()
    private let saving: Gate
    private var count = 0

    /// The number of commands that were applied while a copy of the state machine existed.
    private(set) var copies = 0

    /// Counts the applied commands, across all copies of the state machine.
    private let applied = Gate(admitting: .max)

    /// Counts the snapshots that lacked an applied command, across all copies of the state machine.
    let outdated = Gate(admitting: .max)

    init(saving: Gate) { self.saving = saving }

    init?(snapshot: [UInt8]) { nil }

    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        if !isKnownUniquelyReferenced(&storage) {
            storage = Gate()
            copies = copies + 1
        }
        count += 1
        applied.pass()
        return []
    }

    func snapshot() -> [UInt8] {
        saving.pass()
        if count < applied.arrivals { outdated.pass() }
        return withExtendedLifetime(storage) { [1] }
    }
}

@Suite("A snapshot is taken from the state machine itself, not from a copy", .serialized, .limited)
struct SnapshotTests {
    private let id = NodeID(1)

    /// Proposes enough commands for three snapshots, and blocks the first snapshot for a while.
    private func load(_ peer: Peer<some StateMachine>, of trio: Trio, _ gate: Gate) async throws {
        defer { gate.open() }
        try await peer.lead { _ in }
        async let proposals = peer.propose(24, of: one(bytes: 150_000))
        try await gate.waitForArrivals(1)
        try await Task.sleep(for: .milliseconds(500))
        gate.open()
        _ = try await proposals
        try await waitUntil("a snapshot") { try trio.hasSnapshot(id) }
        // This command is saved after the snapshot.
        try await peer.propose([1])
    }

    @Test(
        "a reference-type state machine applies each command exactly once across a snapshot and a restart"
    )
    func reference() async throws {
        let trio = try Trio(count: 1)
        let gate = Gate()
        let first = try trio.make(CountingClass(saving: gate), id)
        try await first.whileRunning { try await load(first, of: trio, gate) }
        let second = try trio.make(CountingClass(), id)
        try await second.whileRunning {
            try await second.lead { _ in }
            #expect(try await second.read { ledger in ledger.count.withLock { $0 } } == 25)
        }
    }

    @Test(
        "taking a snapshot never copies the state machine, and the snapshot includes every applied command"
    )
    func original() async throws {
        let trio = try Trio(count: 1)
        let gate = Gate()
        let peer = try Peer(
            CopyDetector(saving: gate), configuration: trio.configuration, id: id,
            dataDirectory: trio.cluster.directory.file("data"))
        try await peer.whileRunning {
            try await load(peer, of: trio, gate)
            #expect(await peer.readLocally { $0.copies } == 0)
            #expect(await peer.readLocally { $0.outdated.arrivals } == 0)
        }
    }

    @Test(
        "after two of three disks are lost, the cluster recovers the surviving peer's data and skips the log index ahead"
    )
    func recovery() async throws {
        try await Trio.running { trio in
            try await trio.proposeUntilConfirmed([0])
            let (kept, peer) = try await trio.leader()
            try await waitUntil("the members") { try trio.hasRecord(kept) }
            let sum = try await eventually("a sum") { try? await trio.leader().peer.propose([9]) }
            try await waitUntil("the sum") {
                await peer.readLocally { Array("\($0.sum)".utf8) } == sum
            }
            let lost = trio.cluster.ids.filter { $0 != kept }
            for id in lost { try await trio.stop(id) }
            for id in lost { trio.cluster.directory.remove("data-\(id)") }
            for id in lost { try trio.start(id) }
            try await trio.proposeUntilConfirmed([0])
            for peer in trio.peers.values {
                try await waitUntil("the jump") {
                    await peer.readLocally { $0.index.number } > 1_000_000_000
                }
                #expect(await peer.readLocally { Array("\($0.sum)".utf8) } == sum)
            }
        }
    }
}
