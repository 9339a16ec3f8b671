/// The signed conversation of a client with one peer.
///
/// A reply counts only if it names this session and the counter of a recent query. The session
/// begins when this value is created.
package struct ClientSession: Hashable, Sendable {
    /// How far a datagram from the peer can be trusted.
    package enum Verdict: Hashable, Sendable {
        /// It is the peer's reply to one of the last signed queries.
        case reply
        /// The peer wants proof that the query is new: sign it again, and send it.
        case challenged
        case unsigned
        /// It must be ignored.
        case dropped(DropReason)
    }

    private let keys: PairKeys
    private let mine: SessionID
    private var theirs: SessionID?
    private var counter: UInt64 = 0

    /// The generator must be the system's source of randomness.
    package init(
        with peer: UInt64, cluster: String, ring: KeyRing,
        using generator: inout some RandomNumberGenerator
    ) {
        keys = PairKeys(ring, cluster: cluster, me: .client, other: .peer(peer))
        mine = .drawn(using: &generator)
    }

    /// Appends a signature to a query.
    ///
    /// - Precondition: the query is a JSON object with at least one member; white space may follow.
    package mutating func sign(_ query: [UInt8]) -> [UInt8] {
        counter += 1
        return keys.sign(
            query, .init(kind: .message, sender: mine, receiver: theirs, counter: counter))
    }

    /// Checks a datagram that came from the peer.
    package mutating func receive(_ datagram: [UInt8]) -> Verdict {
        guard let signature = Signature(endOf: datagram) else { return .unsigned }
        let claims = signature.claims
        guard claims.receiver == mine, claims.counter <= counter,
            counter - claims.counter < ReplayWindow.width
        else { return .dropped(.replayed) }
        guard keys.verify(signature) else { return .dropped(.unauthenticated) }
        guard claims.kind == .challenge else { return .reply }
        theirs = claims.sender
        return .challenged
    }
}
