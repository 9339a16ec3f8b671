internal import Raft
internal import RaftServer
internal import RaftStore

/// The clients of the store that wait for the leader or for a list of keys, in the order of their
/// arrival, whether they came through the socket or by datagram.
struct WaitingRoom: Hashable, Sendable {
    enum Client: Hashable, Sendable {
        /// A client of the socket, with its own ticket.
        case socket(UInt64)
        /// A question at the ``StoreDesk``, with the desk's ticket.
        case datagram(UInt64)
    }

    private struct Seat: Hashable {
        let client: Client
        let isChange: Bool
    }

    /// The clients that wait for the leader, by the peer's tickets.
    private var seats: [UInt64: Seat] = [:]
    private var lastTicket: UInt64 = 0

    private var listings: [Listing] = []

    /// The list that is being made; one at a time, because each holds a copy of the store.
    private var served: Listing?

    /// The outcomes of the changes that clients of this leader asked for.
    private(set) var outcomes: [ChangeOutcome: UInt64] = [:]

    /// Admits a client that wants a change, and returns the ticket for the peer.
    mutating func admit(_ client: Client) -> UInt64 { seat(Seat(client: client, isChange: true)) }

    mutating func admitReader(_ client: Client) -> UInt64 {
        seat(Seat(client: client, isChange: false))
    }

    private mutating func seat(_ seat: Seat) -> UInt64 {
        lastTicket += 1
        seats[lastTicket] = seat
        return lastTicket
    }

    /// The client that waits for this answer of the peer.
    mutating func call(_ answer: ClientAnswer) -> Client? {
        guard let seat = seats.removeValue(forKey: answer.ticket) else { return nil }
        if seat.isChange { outcomes[ChangeOutcome(answer.outcome), default: 0] += 1 }
        return seat.client
    }

    /// Queues a client for a list of keys, after the leader has allowed it to read.
    ///
    /// Its turn comes with a later state of the store, which is committed too, so the list is still
    /// linearizable.
    mutating func queue(_ listing: Listing) { listings.append(listing) }

    mutating func withdraw(_ listing: Listing) { listings.removeAll { $0 == listing } }

    var hasListingDue: Bool { !listings.isEmpty && served == nil }

    /// Begins the next list that a client still waits for, if there is one.
    mutating func beginListing(isAwaited: (Listing) -> Bool) -> Listing? {
        while hasListingDue, case let next = listings.removeFirst() {
            if isAwaited(next) { served = next }
        }
        return served
    }

    mutating func endListing() -> Listing? { served.take() }
}

/// The outcome of a change; all but the last two come from an applied entry.
enum ChangeOutcome: String, CaseIterable {
    case done, conflict, full, fenced, busy, unknown

    fileprivate init(_ outcome: ClientAnswer.Outcome) {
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
