/// The client's end of an authenticated session with one peer.
///
/// It signs the client's queries and verifies the peer's replies. A reply is accepted only if its
/// signature carries this session's id and the counter of a recent query. Each new value of this
/// type starts a new session.
package struct ClientSession: Hashable, Sendable {
    /// The result of checking the signature of a datagram from the peer.
    package enum ReplyAuthenticationResult: Hashable, Sendable {
        /// The datagram is the peer's reply to one of the client's recent queries.
        case reply
        /// The peer wants proof that the query is not a replay.
        ///
        /// The caller must sign the query again and resend it.
        case challenged
        /// The datagram has no signature.
        case unsigned
        /// The datagram cannot be trusted, and must be ignored.
        case dropped(DropReason)
    }

    private let keys: PairwiseKeys
    private let localID: SessionID
    /// The session id that the peer offered in its latest challenge.
    ///
    /// It is `nil` until the peer has sent a challenge.
    private var remoteID: SessionID?
    private var counter: UInt64 = 0

    /// Starts a session with a peer.
    ///
    /// The generator must be the system's source of randomness, so that nobody can guess the
    /// session id.
    package init(
        with peer: UInt64, cluster: String, ring: KeyRing,
        using generator: inout some RandomNumberGenerator
    ) {
        keys = PairwiseKeys(ring, cluster: cluster, me: .client, other: .peer(peer))
        localID = .random(using: &generator)
    }

    /// Signs a query with the session's next counter, and returns the signed bytes.
    ///
    /// - Precondition: The query is a JSON object with at least one member, optionally followed by
    ///   white space.
    package mutating func sign(_ query: [UInt8]) -> [UInt8] {
        counter += 1
        return keys.sign(
            query, .init(kind: .message, sender: localID, receiver: remoteID, counter: counter))
    }

    /// Verifies a datagram from the peer.
    ///
    /// If it is a challenge, later queries are signed with the session id that it offers.
    package mutating func receive(_ datagram: [UInt8]) -> ReplyAuthenticationResult {
        guard let signature = Signature(endOf: datagram) else { return .unsigned }
        let claims = signature.claims
        guard claims.receiver == localID, claims.counter <= counter,
            counter - claims.counter < ReplayWindow.width
        else { return .dropped(.replayed) }
        guard keys.verify(signature) else { return .dropped(.unauthenticated) }
        guard claims.kind == .challenge else { return .reply }
        remoteID = claims.sender
        return .challenged
    }
}
