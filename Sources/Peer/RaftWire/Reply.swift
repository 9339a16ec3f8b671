package import Raft

/// A peer's reply to a client's ``Query``.
package enum Reply: Hashable, Sendable {
    /// The reply to ``Query/state``, ``Query/lease`` and ``Query/paths``.
    case state(StateReport)

    /// The reply to ``Query/statePiece(of:from:)``.
    case statePiece(StatePiece)

    /// The reply to ``Query/transfer(to:)``.
    case transfer(ControlReply)

    /// The reply to ``Query/drain``.
    case drain(ControlReply)

    /// The reply to ``Query/undrain``.
    case undrain(ControlReply)

    /// The reply to ``Query/pause(_:)``.
    case pause(ControlReply)

    /// The reply to ``Query/vouch``.
    case vouch(ControlReply)

    /// The reply to ``Query/members(from:)``.
    case members(MembersPage)

    /// The reply to ``Query/recover(gone:)``.
    case recover(ControlReply)

    /// The reply to ``Query/leaderChanges(after:thenOutages:)``.
    case leaderChanges(LeaderChangePage)

    /// The reply to ``Query/outages(after:)``.
    case outages(OutagePage)

    /// The reply to ``Query/metrics(after:)``.
    case metrics(MetricsPage)

    /// The reply to ``Query/store(_:)``.
    case store(StoreReply)

    /// Returns whether this reply belongs to the same RPC as the query.
    package func matches(_ query: Query) -> Bool { wireForm.rpc.name == query.rpc.name }

    /// The query that fetches the next page of this reply.
    ///
    /// It is `nil` if there are no more pages.
    package var nextPage: Query? { wireForm.report.nextPage }

    /// The sender's peer id as stated in the body of the reply.
    ///
    /// It is `nil` for replies that contain no such id.
    package var claimedSender: NodeID? { wireForm.report.claimedSender }

    /// The outcome of a control request such as Transfer, Drain or Pause.
    ///
    /// It is `nil` in the reply to any other query.
    package var controlReply: ControlReply? { wireForm.report as? ControlReply }

    /// The RPC that carries this reply, and the object that encodes the reply's fields.
    var wireForm: (rpc: RPC, report: any ReplyBody) {
        switch self {
        case .state(let report): (.getState, report)
        case .statePiece(let piece): (.getStatePiece, piece)
        case .transfer(let report): (.transfer, report)
        case .drain(let report): (.drain, report)
        case .undrain(let report): (.undrain, report)
        case .pause(let report): (.pause, report)
        case .vouch(let report): (.vouch, report)
        case .members(let page): (.getMembers, page)
        case .recover(let report): (.recover, report)
        case .leaderChanges(let page): (.leaderChanges, page)
        case .outages(let page): (.outages, page)
        case .metrics(let page): (.metrics, page)
        case .store(let report): (.store, report)
        }
    }
}

/// A type that is encoded as the `reply` object of a datagram to a client.
protocol ReplyBody: WireObject {
    /// The query that fetches the next page of this reply.
    ///
    /// It is `nil` if there are no more pages.
    var nextPage: Query? { get }

    /// The sender's peer id as stated in the body of the reply.
    ///
    /// It is `nil` for replies that contain no such id.
    var claimedSender: NodeID? { get }
}

extension ReplyBody {
    var nextPage: Query? { nil }
    var claimedSender: NodeID? { nil }
}
