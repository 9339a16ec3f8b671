package import Raft

/// A peer's answer to a client.
package enum Reply: Hashable, Sendable {
    /// The reply to ``Query/state`` and ``Query/lease``.
    case state(StateReport)

    /// The reply to ``Query/transfer(to:)``.
    case transfer(TransferReport)

    /// The reply to ``Query/drain``.
    case drain(TransferReport)

    /// The reply to ``Query/undrain``.
    case undrain(TransferReport)

    /// The reply to ``Query/pause(_:)``.
    case pause(TransferReport)

    /// The reply to ``Query/vouch``.
    case vouch(TransferReport)

    /// The reply to ``Query/members(from:)``.
    case members(MembersPage)

    /// The reply to ``Query/recover(gone:)``.
    case recover(TransferReport)

    /// The reply to ``Query/leaderChanges(after:)``.
    case leaderChanges(LeaderChangePage)

    /// The reply to ``Query/metrics(after:)``.
    case metrics(MetricsPage)

    /// The reply to ``Query/store(_:)``.
    case store(StoreReply)

    /// Whether the reply is of the kind that the query asks for.
    package func answers(_ query: Query) -> Bool { wire.rpc.name == query.rpc.name }

    /// The query for the next page; `nil` after the last one.
    package var nextPage: Query? { wire.report.nextPage }

    /// The peer that the reply names as its sender; `nil` if it names none.
    package var claimedSender: NodeID? { wire.report.claimedSender }

    /// The outcome of a request for a change; `nil` in the reply to any other query.
    package var transferReport: TransferReport? { wire.report as? TransferReport }

    /// The RPC of the reply, and its fields.
    var wire: (rpc: RPC, report: any Report) {
        switch self {
        case .state(let report): (.getState, report)
        case .transfer(let report): (.transfer, report)
        case .drain(let report): (.drain, report)
        case .undrain(let report): (.undrain, report)
        case .pause(let report): (.pause, report)
        case .vouch(let report): (.vouch, report)
        case .members(let page): (.getMembers, page)
        case .recover(let report): (.recover, report)
        case .leaderChanges(let page): (.leaderChanges, page)
        case .metrics(let page): (.metrics, page)
        case .store(let report): (.store, report)
        }
    }
}

/// The fields of a reply to a client.
protocol Report: WireObject {
    /// The query for the next page; `nil` after the last one.
    var nextPage: Query? { get }

    /// The peer that the reply names as its sender; `nil` if it names none.
    var claimedSender: NodeID? { get }
}

extension Report {
    var nextPage: Query? { nil }
    var claimedSender: NodeID? { nil }
}
