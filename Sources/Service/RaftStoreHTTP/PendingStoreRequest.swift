internal import Raft
internal import RaftService

/// The state of an HTTP request to the store that has not been answered yet.
enum PendingStoreRequest {
    /// The change has been proposed, and is waiting for its log entry to be applied.
    case change(HTTPStoreRequest.WriteRequest, ticket: UInt64, until: Instant)
    /// The change had no effect, and will be proposed again in the next iteration of the event
    /// loop.
    case retry(HTTPStoreRequest.WriteRequest, until: Instant)
    /// The read is waiting for the leader to confirm that it may proceed.
    ///
    /// `ticket` is `nil` if the leader has not been asked yet.
    case read(HTTPStoreRequest.ReadRequest, ticket: UInt64?, until: Instant)
    /// The read is waiting for the data to change (a long poll).
    case watch(HTTPStoreRequest.ReadRequest, until: Instant)
    /// The key listing is queued, or is being produced on another thread.
    case listing(HTTPKeyListingRequest)
    /// The service has asked to lead with `POST /lead`, and is waiting for its term.
    case lead

    /// The time at which the request times out, or `nil` if it has no timeout.
    var deadline: Instant? {
        switch self {
        case .change(_, _, let until), .retry(_, let until), .read(_, _, let until),
            .watch(_, let until):
            until
        case .listing, .lead: nil
        }
    }

    /// Whether this is a read for which the leader still has to be asked to confirm its leadership.
    ///
    /// For example, a long poll that has timed out needs a new confirmation before it may report
    /// that nothing has changed.
    var needsReadTicket: Bool {
        if case .read(_, nil, _) = self { true } else { false }
    }

    var isLead: Bool { if case .lead = self { true } else { false } }

    var isRetry: Bool { if case .retry = self { true } else { false } }
}

extension [Int: PendingStoreRequest] {
    /// The pending requests sorted by connection number, so that their order does not depend on the
    /// hash seed of the process.
    var sortedByConnection: [(key: Int, value: PendingStoreRequest)] { sorted { $0.key < $1.key } }
}
