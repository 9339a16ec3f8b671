/// Whether a peer that has keys accepts datagrams without a signature.
package enum UnsignedDatagramPolicy: String, CaseIterable, Sendable {
    case refused
    /// The peer treats unsigned datagrams like signed ones.
    ///
    /// Operators use this while they turn signing on or off in a running cluster.
    case accepted

    /// The kind of signature that a peer with this policy puts on its messages.
    ///
    /// It tells receivers whether the peer accepts unsigned datagrams.
    var signatureKind: Signature.Kind {
        switch self {
        case .refused: .message
        case .accepted: .messageOfLenientSender
        }
    }
}

/// Signs a peer's outgoing datagrams, and rejects incoming datagrams that are forged or replayed.
///
/// A peer that has keys passes its datagrams through one authenticator. The authenticator does no
/// I/O: it takes bytes, and returns a result together with any bytes to send back.
///
/// Three parts of a signature protect a datagram:
///
/// - The *tag* is an HMAC, which proves that the sender has one of the cluster's keys.
/// - Two random *session ids*, one from each end, prove that the datagram was made for the current
///   run of the receiving process. A sender learns the receiver's id from a *challenge*, which is
///   the response to a datagram of an unknown session.
/// - The *counter* ensures that each datagram of a session is accepted only once.
///
/// The authenticator keeps one `PeerSessions` for each other peer, and one `ClientAuthenticator`
/// for all clients. It uses the time only to limit challenges and retransmissions. Protection
/// against replays depends on neither a clock nor the disk.
///
/// Every `generator` argument must be the system's source of randomness, because a session id must
/// be impossible to guess and must never occur twice.
package struct Authenticator: Hashable, Sendable {
    private let cluster: String
    private let id: UInt64
    private let policy: UnsignedDatagramPolicy
    package private(set) var ring: KeyRing
    private var peers: [PeerSessions]
    private var clients: ClientAuthenticator

    /// Creates the authenticator for one run of peer `id`, which exchanges datagrams with the peers
    /// in `others`.
    package init(
        id: UInt64, cluster: String, others: [UInt64], ring: KeyRing,
        unsigned policy: UnsignedDatagramPolicy,
        using generator: inout some RandomNumberGenerator
    ) {
        self.id = id
        self.cluster = cluster
        self.policy = policy
        self.ring = ring
        clients = ClientAuthenticator(
            PairwiseKeys(ring, cluster: cluster, me: .peer(id), other: .client), using: &generator)
        peers = []
        replacePeers(others, using: &generator)
    }

    /// The number of bytes that a signature adds to a datagram.
    package static var signatureBytes: Int { Signature.byteCount - 1 }

    /// Returns whether the key ring contains a key with the given id.
    package func hasKey(_ key: KeyID) -> Bool { ring.keys.contains { $0.id == key } }

    package var signingKeyID: KeyID { ring.signingKey.id }

    /// Replaces the set of peers that this peer exchanges datagrams with.
    ///
    /// Sessions with the peers that remain are kept.
    package mutating func replacePeers(
        _ others: [UInt64], using generator: inout some RandomNumberGenerator
    ) {
        peers.removeAll { !others.contains($0.peer) }
        for other in others.sorted() where index(of: other) == nil {
            peers.append(makeSessions(with: other, using: &generator))
        }
    }

    /// Creates a session with a machine that is not at any known peer's address.
    ///
    /// `other` is the peer id that the machine uses. The new session does not affect the session
    /// with a known peer of the same id.
    package func makeSession(
        withForeignPeer other: UInt64, using generator: inout some RandomNumberGenerator
    ) -> ForeignPeerSession {
        ForeignPeerSession(makeSessions(with: other, using: &generator))
    }

    private func makeSessions(
        with other: UInt64, using generator: inout some RandomNumberGenerator
    ) -> PeerSessions {
        let keys = PairwiseKeys(ring, cluster: cluster, me: .peer(id), other: .peer(other))
        return PeerSessions(with: other, keys, sending: policy.signatureKind, using: &generator)
    }

    /// Switches to a new key ring.
    ///
    /// If the new ring lacks one of the old keys, all sessions start over. The removed key may have
    /// been stolen, and an attacker could have used up the sessions' counters with it.
    ///
    /// After every call, the caller must renew the datagrams that it has signed with
    /// ``signInAdvance(_:to:)``.
    package mutating func replaceKeys(
        _ ring: KeyRing, using generator: inout some RandomNumberGenerator
    ) {
        let isRemoving = !ring.isSuperset(of: self.ring)
        self.ring = ring
        clients.replaceKeys(PairwiseKeys(ring, cluster: cluster, me: .peer(id), other: .client))
        for index in peers.indices {
            let other = DatagramDirection.Party.peer(peers[index].peer)
            peers[index].keys = PairwiseKeys(ring, cluster: cluster, me: .peer(id), other: other)
            if isRemoving { peers[index].resetSession(using: &generator) }
        }
    }
}

// Datagrams between peers.
extension Authenticator {
    /// Signs a datagram for a peer, or returns `nil` if the peer is unknown.
    ///
    /// If the receiver has no session with this process yet, it rejects the datagram and responds
    /// with a challenge. The authenticator therefore keeps a copy of the datagram, and resends it
    /// if a challenge arrives within a second.
    ///
    /// - Precondition: The datagram is a JSON object with at least one member, optionally followed
    ///   by white space.
    package mutating func signDatagram(
        _ datagram: [UInt8], to peer: UInt64, at now: Duration
    ) -> [UInt8]? {
        index(of: peer).map { peers[$0].sign(datagram, at: now) }
    }

    /// Signs a datagram in advance, so that it can be sent after this process has died.
    ///
    /// Such a datagram is this process's last will. The guard, a separate watchdog process, sends
    /// it.
    ///
    /// The signature stays valid for the whole session, however many ordinary datagrams are sent in
    /// the meantime. The receiver accepts the datagram only once. After accepting it, the receiver
    /// also rejects all older last wills.
    ///
    /// Sign the datagram again whenever the keys or ``startedSessionCount(with:)`` change.
    ///
    /// - Returns: The signed datagram, or `nil` if this process has not learned the peer's session
    ///   id yet. Until then, the peer would not accept the datagram.
    package mutating func signInAdvance(_ datagram: [UInt8], to peer: UInt64) -> [UInt8]? {
        index(of: peer).flatMap { peers[$0].signInAdvance(datagram) }
    }

    /// Verifies a datagram that came from a peer's address, and decides whether to accept it.
    package mutating func receiveDatagram(
        _ datagram: [UInt8], from peer: UInt64, at now: Duration,
        using generator: inout some RandomNumberGenerator
    ) -> ReceiveOutcome {
        guard let index = index(of: peer) else { return ReceiveOutcome(.dropped(.unauthenticated)) }
        guard let signature = Signature(endOf: datagram) else {
            return ReceiveOutcome(
                policy == .accepted ? .acceptedUnsigned : .dropped(.unauthenticated))
        }
        return peers[index].receiveSignedDatagram(
            signature, of: datagram.count, at: now, using: &generator)
    }

    /// Returns whether a correctly signed message repeats a counter that the current session has
    /// already used.
    ///
    /// A repeated counter suggests that the sender's machine was reverted to a VM snapshot. An
    /// ordinary start or crash of the sender does not repeat counters.
    package func hasReusedCounter(_ datagram: [UInt8], from peer: UInt64) -> Bool {
        guard let index = index(of: peer), let signature = Signature(endOf: datagram) else {
            return false
        }
        return peers[index].hasReusedCounter(signature)
    }

    /// Returns the number of sessions with a peer that have begun so far.
    package func startedSessionCount(with peer: UInt64) -> UInt64 {
        index(of: peer).map { peers[$0].sessionCount } ?? 0
    }

    private func index(of peer: UInt64) -> Int? { peers.firstIndex { $0.peer == peer } }
}

// Queries from clients, and this peer's replies.
extension Authenticator {
    /// Verifies a client's query, which may come from any address.
    package mutating func receive(query: [UInt8], at now: Duration) -> QueryAuthenticationResult {
        clients.receive(query, at: now)
    }

    /// Signs the reply to a signed query.
    package func sign(reply: [UInt8], to sender: QuerySender) -> [UInt8] {
        clients.sign(reply, to: sender)
    }

    /// Returns a challenge for a query that is signed but may be a replay.
    ///
    /// Returns `nil` if the client was challenged too recently, or if the query is shorter than a
    /// challenge.
    package mutating func issueChallenge(
        _ sender: QuerySender, at now: Duration, using generator: inout some RandomNumberGenerator
    ) -> [UInt8]? {
        clients.issueChallenge(sender, at: now, using: &generator)
    }

    /// Returns whether a client's authentication handshake began within the last two seconds.
    ///
    /// The handshake begins with the first challenge. During it, repeated queries are normal and
    /// need no warning.
    package func isInHandshake(_ sender: QuerySender, at now: Duration) -> Bool {
        clients.isInHandshake(sender, at: now)
    }
}

/// The outcome of verifying a peer's datagram: whether to accept it, and which datagrams to send
/// back.
package struct ReceiveOutcome: Hashable, Sendable {
    package let result: AuthenticationResult

    /// The signed datagrams to send back to the sender's address, in this order.
    package let replies: [[UInt8]]

    /// Whether the datagram was dropped as a harmless replay.
    ///
    /// Healthy peers cause such replays too, so no warning is needed.
    package let isExpectedReplay: Bool

    init(_ result: AuthenticationResult, replies: [[UInt8]] = [], isExpectedReplay: Bool = false) {
        self.result = result
        self.replies = replies
        self.isExpectedReplay = isExpectedReplay
    }
}

/// The decision whether to accept a datagram that claims to come from a peer.
package enum AuthenticationResult: Hashable, Sendable {
    /// The datagram is authentic and not a replay.
    ///
    /// The peer signed it for the current run of this process, and it has not been accepted before.
    case accepted

    /// The datagram has no signature, and this peer is configured to accept unsigned datagrams.
    case acceptedUnsigned

    /// The datagram has a valid signature but an unknown session, so it may be a replay and must
    /// not be accepted.
    ///
    /// The response is a challenge that is no longer than the datagram. If the peer is alive, it
    /// sends its message again in a new session.
    case challenged

    /// The peer sent a challenge, because it did not accept this process's recent datagrams.
    ///
    /// This process responds by resending those datagrams, signed for a new session.
    case answeredChallenge

    /// The datagram cannot be trusted, and must be ignored.
    case dropped(DropReason)
}

/// The reason why a datagram failed authentication.
package enum DropReason: Hashable, Sendable {
    /// The datagram is unsigned, was altered, was meant for another receiver, or was signed with a
    /// key that this process does not have.
    case unauthenticated
    /// The datagram was accepted before, or belongs to a session that has ended.
    case replayed
}
