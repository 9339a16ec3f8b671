package import Raft
internal import RaftJSON
package import RaftStore

/// A client's request for a list of the store's keys, which arrived through the Unix socket or in
/// datagrams.
enum KeyListingRequest: Hashable, Sendable {
    case socket(HTTPKeyListingRequest)
    case datagram(ticket: UInt64, StoreRequest)
}

/// A request for a list of the store's keys from a client of the Unix socket.
package struct HTTPKeyListingRequest: Hashable, Sendable {
    /// The term in which the client's service runs, or zero if the client is a standby without a
    /// lease.
    let term: Term
    /// The number that identifies this request among those on the same socket.
    ///
    /// Only `==` reads it, so that two clients' identical requests are not mistaken for each other.
    let ticket: UInt64

    let request: StoreRequest

    /// The requested key prefix with each `+` replaced by a space, or `nil` if it contains no `+`.
    ///
    /// The client may have meant a space. If keys match this spelling, the response includes a
    /// hint.
    let prefixWithSpaces: [UInt8]?

    /// Whether the client is a standby (a service without a lease), which reads this peer's
    /// possibly outdated copy of the store.
    package var isStale: Bool { term == .zero }

    /// The hint for a client that seems to have encoded a space as `+`, as HTML forms, curl and
    /// Python do.
    package static let plusSignHint = "+ is a plus here, so write a space as %20"

    package init(_ request: StoreRequest, in term: Term, ticket: UInt64, prefixWithSpaces: [UInt8]?)
    {
        self.request = request
        self.term = term
        self.ticket = ticket
        self.prefixWithSpaces = prefixWithSpaces
    }

    /// Returns the requested keys of the store as one line of JSON.
    package func json(from store: Store) -> [UInt8] {
        guard case .keys(let listing) = store.response(to: request) else { return [] }
        var writer = JSONWriter()
        listing.write(to: &writer)
        if let prefixWithSpaces,
            !Array(store.entries.elements(withPrefix: .init(prefixWithSpaces)).prefix(1)).isEmpty
        {
            let other = String(decoding: prefixWithSpaces, as: UTF8.self).quoted
            writer.write("other keys begin with \(other): \(Self.plusSignHint)", "hint")
        }
        return writer.object + [UInt8(ascii: "\n")]
    }
}

/// The work of listing a store's keys, which runs on another thread because a long listing is
/// slow.
package struct KeyListingJob: Hashable, Sendable {
    let listing: KeyListingRequest
    let store: Store

    /// Produces the listing in the client's format, and returns the input that delivers it to the
    /// server.
    package func run() -> ServiceInput {
        switch listing {
        case .socket(let request): .listed(request.json(from: store))
        case .datagram(_, let request): .listed(store.response(to: request).encoded)
        }
    }
}

/// A finished list of keys in JSON, together with the request that it answers.
package struct FinishedKeyListing: Hashable, Sendable {
    package let request: HTTPKeyListingRequest
    package let json: [UInt8]
}
