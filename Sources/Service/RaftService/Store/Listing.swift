package import Raft
internal import RaftJSON
package import RaftStore

/// A client's wish for a list of keys.
enum Listing: Hashable, Sendable {
    case socket(SocketListing)
    case datagram(ticket: UInt64, StoreQuestion)
}

/// The list of keys that a client of the socket wants.
package struct SocketListing: Hashable, Sendable {
    /// The leadership of the socket, and the client's number there.
    let term: Term
    let ticket: UInt64

    let question: StoreQuestion

    /// The prefix that the client may have meant, if it has written a space as a plus.
    let withSpaces: [UInt8]?

    /// Whether the list comes from a standby's copy; its socket has no leadership yet.
    package var isStale: Bool { term == .zero }

    /// Forms, and so curl and Python, encode a space as `+`.
    package static let plusAdvice = "+ is a plus here, so write a space as %20"

    package init(_ question: StoreQuestion, in term: Term, ticket: UInt64, withSpaces: [UInt8]?) {
        self.question = question
        self.term = term
        self.ticket = ticket
        self.withSpaces = withSpaces
    }

    /// The list as a line of JSON.
    package func json(from store: Store) -> [UInt8] {
        guard case .keys(let listing) = store.answer(to: question) else { return [] }
        var writer = JSONWriter()
        listing.write(to: &writer)
        if let withSpaces, store.entries.keys.contains(where: { $0.bytes.starts(with: withSpaces) })
        {
            let other = String(decoding: withSpaces, as: UTF8.self).quoted
            writer.write("other keys begin with \(other): \(Self.plusAdvice)", "hint")
        }
        return writer.object + [UInt8(ascii: "\n")]
    }
}

/// A list of keys to make on another thread, because that takes long if the store is large.
package struct ListingJob: Hashable, Sendable {
    let listing: Listing
    let store: Store

    /// Makes the list in the client's format.
    package func run() -> ServiceInput {
        switch listing {
        case .socket(let request): .listed(request.json(from: store))
        case .datagram(_, let question): .listed(store.answer(to: question).encoded)
        }
    }
}

/// The list of keys for a client of the socket.
package struct FinishedListing: Hashable, Sendable {
    package let request: SocketListing
    package let json: [UInt8]
}
