package import Raft

/// A question or a request of a client to a peer.
package enum Query: Hashable, Sendable {
    /// Asks how the peer sees the cluster (`GetState` with `lease` false).
    case state

    /// Asks the same, and how long the client may rely on the peer's lease (`GetState`).
    ///
    /// A leader that was asked does not hand over before that time has passed.
    case lease

    /// Asks as ``state`` does, and makes the peer try its paths to the others (`GetState` with `paths`).
    case paths

    /// Asks the leader to hand over, to this peer or to the best one (`Transfer`).
    case transfer(to: NodeID?)

    /// Tells the peer not to lead until further notice, and to hand over if it leads (`Drain`).
    case drain

    /// Allows the peer to lead again (`Undrain`).
    case undrain

    /// Tells the leader to leave its service to the operator, or ends that (`Pause`).
    case pause(Bool)

    /// Vouches that no process has ever run under the peer's id, so that it may vote (`Vouch`).
    case vouch

    /// Vouches that the peer's `cluster.json` is the current one, although the peer remembers other
    /// members, so that it may vote (`Vouch` with `file`).
    case vouchForFile

    /// Asks for the peer's membership record from this byte on; `nil` is the start (`GetMembers`).
    case members(from: Int?)

    /// Makes the peers of the receiver's file the cluster, because these are gone (`Recover`).
    case recover(gone: [NodeID])

    /// Asks for the changes of leader after the one with this number; zero asks for all
    /// (`History`).
    case leaderChanges(after: UInt64)

    /// Asks for the counters after this many lines; zero is the start (`Metrics`).
    case metrics(after: UInt64)

    /// Sends a part of a question to the leader's store, or asks for a part of the answer
    /// (`Store`).
    case store(StoreDatagram)

    /// The size of the query, in bytes; its reply may have the same size.
    package var datagramBytes: Int { rpc.queryBytes }

    /// Whether it asks for a page, which takes longer to write than any other reply.
    package var asksForPage: Bool { datagramBytes > Limits.queryBytes }

    /// Whether the client needs the key, because the query changes something or reads protected
    /// data.
    package var changesSomething: Bool { rpc.changesSomething }

    /// Whether it changes the very peer that gets it; the store is the same at whichever peer leads.
    package var changesReceiver: Bool {
        if case .store = self { false } else { changesSomething }
    }

    var rpc: RPC { wire.rpc }

    func write(to fields: inout FieldWriter) throws(WireError) { try wire.arguments?(&fields) }

    private typealias Arguments = (inout FieldWriter) throws(WireError) -> Void

    private var wire: (rpc: RPC, arguments: Arguments?) {
        switch self {
        case .state: (.getState, { $0.write(false, "lease") })
        // This is also the meaning without the argument, but not for peers of every version.
        case .lease: (.getState, { $0.write(true, "lease") })
        case .paths:
            (
                .getState,
                { fields in
                    fields.write(false, "lease")
                    fields.write(true, "paths")
                }
            )
        case .transfer(let to):
            (.transfer, { fields throws(WireError) in try fields.writeIfPresent(to, "to") })
        case .drain: (.drain, nil)
        case .undrain: (.undrain, nil)
        case .pause(let isPaused): (.pause, { $0.write(isPaused, "paused") })
        case .vouch: (.vouch, nil)
        case .vouchForFile: (.vouch, { $0.write(true, "file") })
        case .members(let from):
            (
                .getMembers,
                { fields throws(WireError) in
                    try fields.writeIfPresent(from.map { UInt64($0) }, "from")
                }
            )
        case .recover(let gone): (.recover, { $0.write(numbers: gone, "gone") })
        case .leaderChanges(let after):
            (.leaderChanges, { fields throws(WireError) in try fields.write(after, "after") })
        case .metrics(let after):
            (.metrics, { fields throws(WireError) in try fields.write(after, "after") })
        case .store(let inquiry):
            (.store, { fields throws(WireError) in try inquiry.write(to: &fields) })
        }
    }
}
