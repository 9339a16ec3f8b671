internal import Raft
internal import RaftService
internal import RaftStore

/// The server that `raftd` runs, with the simulator's state machine in place of the plain store.
typealias SimulatedServer = ServiceServer<SimulatedStateMachine>

/// The state machine of a simulated peer, which is either the key-value store of `raftd` or a
/// ledger that accepts any command.
enum SimulatedStateMachine: StoreProvider {
    case ledger(Ledger)
    case store(Store)

    var ledger: Ledger? { if case .ledger(let ledger) = self { ledger } else { nil } }

    var store: Store? { if case .store(let store) = self { store } else { nil } }

    /// Restores a ledger or a store from a snapshot.
    ///
    /// The two cannot be confused, because a ledger's snapshot is shorter than that of any store.
    init?(snapshot: [UInt8]) {
        let ledger = Ledger(snapshot: snapshot).map { Self.ledger($0) }
        guard let machine = ledger ?? Store(snapshot: snapshot).map({ Self.store($0) }) else {
            return nil
        }
        self = machine
    }

    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        switch self {
        case .ledger(var ledger):
            defer { self = .ledger(ledger) }
            return ledger.apply(command, at: position)
        case .store(var store):
            // Drop the other reference to the store, or applying the command would copy the whole
            // store.
            self = .ledger(Ledger())
            defer { self = .store(store) }
            return store.apply(command, at: position)
        }
    }

    func snapshot() -> [UInt8] {
        switch self {
        case .ledger(let ledger): ledger.snapshot()
        case .store(let store): store.snapshot()
        }
    }
}

/// A simple state machine that keeps the last command's index and a digest of all commands.
struct Ledger: StateMachine, Hashable {
    /// The log index of the last applied command.
    private(set) var lastIndex: UInt64 = 0

    private(set) var digest: UInt64 = 0xCBF2_9CE4_8422_2325

    init() {}

    init?(snapshot: [UInt8]) {
        guard snapshot.count == 16 else { return nil }
        lastIndex = Self.littleEndianNumber(snapshot[..<8])
        digest = Self.littleEndianNumber(snapshot[8...])
    }

    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        lastIndex = position.index.number
        let content = command.prefix(16) + command.suffix(16)
        digest = content.reduce(digest ^ lastIndex ^ UInt64(command.count) << 32) {
            ($0 ^ UInt64($1)) &* 0x100_0000_01B3
        }
        return snapshot()
    }

    func snapshot() -> [UInt8] {
        (0..<16).map { UInt8(truncatingIfNeeded: ($0 < 8 ? lastIndex : digest) >> ($0 % 8 * 8)) }
    }

    private static func littleEndianNumber(_ bytes: ArraySlice<UInt8>) -> UInt64 {
        bytes.reversed().reduce(0) { $0 << 8 | UInt64($1) }
    }
}
