internal import Raft
internal import RaftService

/// A request that is being answered.
enum PendingRequest {
    /// The command waits for its entry to be applied.
    case change(HTTPStoreRequest.Write, ticket: UInt64, until: Instant)
    /// The change has had no effect yet, and is proposed again in the next turn.
    case retry(HTTPStoreRequest.Write, until: Instant)
    /// The read waits until the leader allows it; `ticket` is `nil` if the leader was not asked
    /// yet.
    case read(HTTPStoreRequest.Read, ticket: UInt64?, until: Instant)
    /// The client waits for a change.
    case watch(HTTPStoreRequest.Read, until: Instant)
    /// The listing waits for its turn, or is being made.
    case listing(SocketListing)
    /// The command has asked to lead.
    case lead

    /// When the request has taken too long; `nil` if it has no limit.
    var until: Instant? {
        switch self {
        case .change(_, _, let until), .retry(_, let until), .read(_, _, let until),
            .watch(_, let until):
            until
        case .listing, .lead: nil
        }
    }

    /// Whether it has to ask the leader again after a wait.
    var isUnasked: Bool {
        if case .read(_, nil, _) = self { true } else { false }
    }

    var isLead: Bool { if case .lead = self { true } else { false } }

    var isWatch: Bool { if case .watch = self { true } else { false } }

    var isRetry: Bool { if case .retry = self { true } else { false } }
}

extension [Int: PendingRequest] {
    /// The requests in the order of their connections, which is the same in every process.
    var inOrder: [(key: Int, value: PendingRequest)] { sorted { $0.key < $1.key } }
}
