package import Raft

/// A request that a client sends to a peer, either to read its state or to change something.
///
/// Each case names its RPC in parentheses, and the peer responds with the matching case of
/// ``Reply``. A client pads each query to ``datagramBytes``, because a peer never sends a reply
/// that is longer than the query. Longer results come in pages, and ``Reply/nextPage`` returns the
/// query for the next page.
package enum Query: Hashable, Sendable {
    /// Asks for the peer's view of the cluster (`GetState` with `lease` set to false).
    case state

    /// Asks for the peer's view of the cluster, including the time left on its leader lease
    /// (`GetState`).
    ///
    /// The client may rely on the reported time, because the leader will not hand over leadership
    /// until that time is up.
    case lease

    /// Asks for the peer's view of the cluster, and makes the peer test its network paths to the
    /// other members (`GetState` with `paths`).
    case paths

    /// Asks for the piece of a ``LongReport`` that begins at a byte offset (`GetStatePiece`).
    case statePiece(of: UInt64, from: Int)

    /// Asks the leader to hand over leadership to the given peer (`Transfer`).
    ///
    /// If the id is `nil`, the leader picks the best successor.
    case transfer(to: NodeID?)

    /// Tells the peer not to lead until it is undrained, and to hand over leadership if it leads
    /// now (`Drain`).
    case drain

    /// Allows a drained peer to lead again (`Undrain`).
    case undrain

    /// Tells the leader to stop managing its service and leave that to the operator (`Pause`).
    ///
    /// If the value is false, the leader resumes managing the service.
    case pause(Bool)

    /// Lets a new peer vote, by assuring it that its id has never been used before (`Vouch`).
    case vouch

    /// Assures a peer that its `cluster.json` is current (`Vouch` with `file`).
    ///
    /// A peer may be withholding its vote because the members in that file differ from the members
    /// that it remembers. With this request, the operator lets it vote.
    case vouchForFile

    /// Asks for the peer's membership record, starting at the given byte offset (`GetMembers`).
    ///
    /// An offset of `nil` asks for the summary page that comes before the record.
    case members(from: Int?)

    /// Tells the peer that the given members are permanently lost (`Recover`).
    ///
    /// The cluster then continues with only the peers that the receiver's cluster file lists.
    case recover(gone: [NodeID])

    /// Asks for the leader changes that follow the change with the given number (`History`).
    ///
    /// Zero asks for all changes. With `thenOutages`, the last page leads on to the outages, unless
    /// the peer has neither a service nor a record of one.
    case leaderChanges(after: UInt64, thenOutages: Bool = false)

    /// Asks for the outages of the service, skipping the given number of items (`Outages`).
    case outages(after: UInt64)

    /// Asks for the peer's metrics, skipping the given number of lines (`Metrics`).
    case metrics(after: UInt64)

    /// Sends a piece of a request to the leader's key-value store, or asks for a piece of the
    /// response (`Store`).
    case store(StoreDatagram)

    /// Returns the request that keeps a leader from handing over to a preferred peer for 10 s.
    ///
    /// It is a transfer to the leader itself, which the leader refuses without harm.
    package static func stay(on leader: NodeID) -> Query { .transfer(to: leader) }

    /// The size in bytes to which the query is padded, which is also the maximum size of its reply.
    package var datagramBytes: Int { rpc.queryBytes }

    /// Whether the query asks for one page of a long result, such as the metrics.
    ///
    /// A page may fill a datagram of the maximum size, and takes a peer longer to produce than any
    /// other reply.
    package var asksForPage: Bool { datagramBytes > Limits.queryBytes }

    /// Whether the reply is a ``StateReport``.
    package var asksForState: Bool { [.state, .lease, .paths].contains(self) }

    /// Whether the client must have the cluster's key, because the query changes something or reads
    /// protected data.
    package var isPrivileged: Bool { rpc.isPrivileged }

    /// Whether the query changes the peer that receives it, as a drain does.
    ///
    /// Such a query must not reach the wrong peer. A store request does not count, because it
    /// changes the cluster's shared store and not one particular peer.
    package var changesReceiver: Bool {
        if case .store = self { false } else { isPrivileged }
    }

    var rpc: RPC { wireForm.rpc }

    func write(to fields: inout FieldWriter) throws(WireError) { try wireForm.arguments?(&fields) }

    private typealias ArgumentWriter = (inout FieldWriter) throws(WireError) -> Void

    private var wireForm: (rpc: RPC, arguments: ArgumentWriter?) {
        switch self {
        case .state: (.getState, { $0.write(false, "lease") })
        case .lease: (.getState, { $0.write(true, "lease") })
        case .paths:
            (
                .getState,
                { fields in
                    fields.write(false, "lease")
                    fields.write(true, "paths")
                }
            )
        case .statePiece(let report, let offset):
            (
                .getStatePiece,
                { fields throws(WireError) in
                    try fields.write(report, "report")
                    try fields.write(UInt64(offset), "from")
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
        case .leaderChanges(let after, let thenOutages):
            (
                .leaderChanges,
                { fields throws(WireError) in
                    try fields.write(after, "after")
                    fields.writeIfSet(thenOutages, "outages")
                }
            )
        case .outages(let after):
            (.outages, { fields throws(WireError) in try fields.write(after, "after") })
        case .metrics(let after):
            (.metrics, { fields throws(WireError) in try fields.write(after, "after") })
        case .store(let datagram):
            (.store, { fields throws(WireError) in try datagram.write(to: &fields) })
        }
    }
}
