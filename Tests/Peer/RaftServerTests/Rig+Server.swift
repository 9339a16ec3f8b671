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
        guard let store = Store(snapshot: snapshot) else { return nil }
        base = store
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

// Short names for the actions of the peer.
extension ServiceActions {
    var datagrams: [OutgoingDatagram] {
        get { peer.datagrams }
        set { peer.datagrams = newValue }
    }

    var lookups: [NodeID] { peer.lookups }
    var memory: ClusterMemory? { peer.memory }
}
