import Raft
import RaftStore

@testable import RaftServer
@testable import RaftService

/// Any state machine of a test; a snapshot can restore only a store.
struct RigMachine: StoreKeeper {
    var base: any StateMachine

    var store: Store? { base as? Store }

    init(_ base: any StateMachine) { self.base = base }

    init?(snapshot: [UInt8]) {
        guard let machine: any StateMachine = Store(snapshot: snapshot) ?? Tape(snapshot: snapshot)
        else { return nil }
        base = machine
    }

    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        base.apply(command, at: position)
    }

    func snapshot() -> [UInt8] { base.snapshot() }

    static func == (one: Self, other: Self) -> Bool {
        AnyHashable(one.base) == AnyHashable(other.base)
    }

    func hash(into hasher: inout Hasher) { hasher.combine(AnyHashable(base)) }
}

/// A state machine that keeps all bytes of its commands; a snapshot begins with 1 or 9.
struct Tape: StateMachine {
    var bytes: [UInt8] = []

    init() {}

    init?(snapshot: [UInt8]) {
        guard snapshot.first == 1 || snapshot.first == 9 else { return nil }
        bytes = snapshot
    }

    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        bytes += command
        return []
    }

    func snapshot() -> [UInt8] { bytes }
}

// Short names for the actions of the peer.
extension ServiceActions {
    var datagrams: [OutgoingDatagram] {
        get { peer.datagrams }
        set { peer.datagrams = newValue }
    }

    var lookups: [NodeID] { peer.lookups }
    var memory: ClusterMemory? { peer.memory }
}
