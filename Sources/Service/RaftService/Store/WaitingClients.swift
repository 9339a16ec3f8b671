internal import RaftServer
internal import RaftStore

/// The store's clients that are waiting for a result from the Raft peer or for a key listing.
///
/// Clients of the Unix socket and clients that send datagrams share one sequence of tickets, and
/// are served in the order of their arrival.
struct WaitingClients: Hashable, Sendable {
    /// Identifies a waiting client by the way in which its request arrived.
    enum Client: Hashable, Sendable {
        /// A client of the Unix socket, with the ticket that the socket gave to its request.
        case socket(UInt64)
        /// A client that sends datagrams, with the ticket that `StoreDatagramHandler` gave to its
        /// request.
        case datagram(UInt64)
    }

    /// A read or a change that was passed to the Raft peer, and the client that waits for its
    /// result.
    private struct PendingOperation: Hashable {
        let client: Client
        let isChange: Bool
    }

    /// The operations that wait for a result, keyed by the tickets under which they were passed to
    /// the Raft peer.
    private var operations: [UInt64: PendingOperation] = [:]
    private var lastTicket: UInt64 = 0

    private var queuedListings: [KeyListingRequest] = []

    /// The key listing that is being produced, or `nil` if there is none.
    ///
    /// Only one is produced at a time, because each may be as large as the store.
    private var activeListing: KeyListingRequest?

    /// The number of changes to the store with each outcome, for the metrics.
    ///
    /// Only changes that clients sent to this peer are counted.
    private(set) var outcomes: [ChangeOutcome: UInt64] = [:]

    /// Registers a client that wants to change or read the store, and returns the ticket to use for
    /// the proposal or the read.
    mutating func add(_ client: Client, isChange: Bool) -> UInt64 {
        lastTicket += 1
        operations[lastTicket] = PendingOperation(client: client, isChange: isChange)
        return lastTicket
    }

    /// Removes and returns the client that is waiting for this response from the Raft peer.
    ///
    /// Returns `nil` if no client has the response's ticket.
    mutating func removeClient(waitingFor response: ClientResponse) -> Client? {
        guard let operation = operations.removeValue(forKey: response.ticket) else { return nil }
        if operation.isChange { outcomes[ChangeOutcome(response.outcome), default: 0] += 1 }
        return operation.client
    }

    /// Queues a request for a key listing, after the leader has confirmed that the store may be
    /// read.
    ///
    /// The store may change before the listing is made. It contains only committed changes, so the
    /// listing is still linearizable.
    mutating func enqueueListing(_ listing: KeyListingRequest) { queuedListings.append(listing) }

    /// Removes a queued request for a key listing, because its client has disconnected.
    mutating func cancelListing(_ listing: KeyListingRequest) {
        queuedListings.removeAll { $0 == listing }
    }

    /// Whether a key listing is queued and no other listing is being produced.
    var canBeginListing: Bool { !queuedListings.isEmpty && activeListing == nil }

    /// Takes the next request for a key listing from the queue, marks it as active, and returns it.
    ///
    /// Requests whose clients are no longer waiting are skipped.
    mutating func beginListing(isAwaited: (KeyListingRequest) -> Bool) -> KeyListingRequest? {
        while canBeginListing, case let next = queuedListings.removeFirst() {
            if isAwaited(next) { activeListing = next }
        }
        return activeListing
    }

    /// Clears the active key listing, and returns its request.
    mutating func endListing() -> KeyListingRequest? { activeListing.take() }
}

/// The outcome of a change to the store, as a label for the metrics.
///
/// `busy` means that the leader did not accept the change. `unknown` means that the change may or
/// may not have been made. The other cases are the results of applying the change's log entry.
enum ChangeOutcome: String, CaseIterable {
    case done, conflict, full, fenced, busy, unknown

    fileprivate init(_ outcome: ClientResponse.Outcome) {
        guard case .applied(_, let response) = outcome else {
            self = outcome == .unknown ? .unknown : .busy
            return
        }
        self =
            switch StoreOutcome(response) {
            case .done: .done
            case .conflict: .conflict
            case .full: .full
            case .fenced: .fenced
            case .forgotten, nil: .unknown
            }
    }
}
