/// Whether a peer accepts datagrams without a signature.
package enum UnsignedPolicy: String, CaseIterable, Sendable {
    case refused
    /// The peer accepts them like signed ones, while an operator adds keys to a running cluster or
    /// removes them.
    case accepted

    /// The kind of messages that a peer with this policy sends.
    var kind: Signature.Kind {
        switch self {
        case .refused: .message
        case .accepted: .messageOfLenientSender
        }
    }
}

/// Signs a peer's datagrams, and decides which incoming ones to accept.
///
/// It does no I/O: it takes bytes, and returns a verdict and bytes to send. Time only limits
/// challenges and retransmissions. Freshness depends on neither a clock nor the disk.
///
/// The generator must be the system's source of randomness: a session name must be impossible to
/// guess, and must never occur twice.
package struct Authenticator: Hashable, Sendable {
    private let cluster: String
    private let id: UInt64
    private let policy: UnsignedPolicy
    package private(set) var ring: KeyRing
    private var peers: [PeerSessions]
    private var clients: ClientAuthenticator

    /// An authenticator for one incarnation of the peer `id`, which talks to the `others`.
    package init(
        id: UInt64, cluster: String, others: [UInt64], ring: KeyRing,
        unsigned policy: UnsignedPolicy,
        using generator: inout some RandomNumberGenerator
    ) {
        self.id = id
        self.cluster = cluster
        self.policy = policy
        self.ring = ring
        clients = ClientAuthenticator(
            PairKeys(ring, cluster: cluster, me: .peer(id), other: .client), using: &generator)
        peers = []
        replacePeers(others, using: &generator)
    }

    /// How many bytes a signature adds to a datagram.
    package static var signatureBytes: Int { Signature.byteCount - 1 }

    /// Whether a key with this name is in use.
    package func knows(_ key: KeyID) -> Bool { ring.keys.contains { $0.id == key } }

    package var signingKey: KeyID { ring.signing.id }

    /// Talks to these peers from now on; the sessions with those that stay go on.
    package mutating func replacePeers(
        _ others: [UInt64], using generator: inout some RandomNumberGenerator
    ) {
        peers.removeAll { !others.contains($0.peer) }
        for other in others.sorted() where index(of: other) == nil {
            peers.append(newSessions(with: other, using: &generator))
        }
    }

    /// A new session with a machine that has this id at an unknown address.
    package func session(
        withStranger other: UInt64, using generator: inout some RandomNumberGenerator
    ) -> StrangerSession {
        StrangerSession(newSessions(with: other, using: &generator))
    }

    private func newSessions(
        with other: UInt64, using generator: inout some RandomNumberGenerator
    ) -> PeerSessions {
        let keys = PairKeys(ring, cluster: cluster, me: .peer(id), other: .peer(other))
        return PeerSessions(with: other, keys, sending: policy.kind, using: &generator)
    }

    /// Switches to the keys of another ring.
    ///
    /// If a key was removed, all sessions begin anew: an attacker with that key could have used up
    /// their counters. Datagrams that were signed ahead must be signed again in any case.
    package mutating func replaceKeys(
        _ ring: KeyRing, using generator: inout some RandomNumberGenerator
    ) {
        let isRemoving = !ring.isSuperset(of: self.ring)
        self.ring = ring
        clients.replaceKeys(PairKeys(ring, cluster: cluster, me: .peer(id), other: .client))
        for index in peers.indices {
            let other = Direction.Party.peer(peers[index].peer)
            peers[index].keys = PairKeys(ring, cluster: cluster, me: .peer(id), other: other)
            if isRemoving { peers[index].forget(using: &generator) }
        }
    }
}

// Between peers.
extension Authenticator {
    /// Appends a signature to a datagram; `nil` if there is no such peer.
    ///
    /// The datagram is kept for a second, and sent again if the peer does not know this process
    /// yet.
    ///
    /// - Precondition: the datagram is a JSON object with at least one member; white space may
    ///   follow.
    package mutating func sign(
        _ datagram: [UInt8], to peer: UInt64, at now: Duration
    ) -> [UInt8]? {
        index(of: peer).map { peers[$0].sign(datagram, at: now) }
    }

    /// Signs a datagram that the guard may send at some later time: a will.
    ///
    /// The peer accepts it once in this session, however many datagrams are sent in the meantime.
    /// If two datagrams were signed ahead, the peer does not accept the first one after the second.
    /// Sign again when ``sessionCount(with:)`` changes, and when the keys do.
    ///
    /// - Returns: `nil` until the peer has answered this process, because it would not accept the
    ///   datagram.
    package mutating func signAhead(_ datagram: [UInt8], to peer: UInt64) -> [UInt8]? {
        index(of: peer).flatMap { peers[$0].signAhead(datagram) }
    }

    /// Checks a datagram that came from the address of a peer.
    package mutating func receive(
        _ datagram: [UInt8], from peer: UInt64, at now: Duration,
        using generator: inout some RandomNumberGenerator
    ) -> Reception {
        guard let index = index(of: peer) else { return Reception(.dropped(.unauthenticated)) }
        guard let signature = Signature(endOf: datagram) else {
            return Reception(policy == .accepted ? .acceptedUnsigned : .dropped(.unauthenticated))
        }
        return peers[index].receive(signature, of: datagram.count, at: now, using: &generator)
    }

    /// Whether a datagram is an authentic message of the current session with a used counter.
    ///
    /// A machine that was reverted to a snapshot sends those. A start or a death of a peer does not.
    package func repeatsCounter(_ datagram: [UInt8], from peer: UInt64) -> Bool {
        guard let index = index(of: peer), let signature = Signature(endOf: datagram) else {
            return false
        }
        return peers[index].repeatsCounter(signature)
    }

    /// How many sessions with a peer have begun.
    package func sessionCount(with peer: UInt64) -> UInt64 {
        index(of: peer).map { peers[$0].count } ?? 0
    }

    private func index(of peer: UInt64) -> Int? { peers.firstIndex { $0.peer == peer } }
}

// Between clients and this peer.
extension Authenticator {
    /// Checks a query, whatever address it came from.
    package mutating func receive(query: [UInt8], at now: Duration) -> QueryVerdict {
        clients.receive(query, at: now)
    }

    /// Signs the reply to a signed query.
    package func sign(reply: [UInt8], to asker: Asker) -> [UInt8] {
        clients.sign(reply, to: asker)
    }

    /// A challenge for a query that is signed but not fresh; `nil` if there were too many recently.
    package mutating func challenge(
        _ asker: Asker, at now: Duration, using generator: inout some RandomNumberGenerator
    ) -> [UInt8]? {
        clients.challenge(asker, at: now, using: &generator)
    }

    /// Whether a client got its first challenge a moment ago, so that its repeats are expected.
    package func isInHandshake(_ asker: Asker, at now: Duration) -> Bool {
        clients.isInHandshake(asker, at: now)
    }
}

/// The result of checking a datagram: a verdict, and the datagrams to send in answer.
package struct Reception: Hashable, Sendable {
    package let verdict: Verdict

    /// Signed datagrams to send back to the address that it came from, in this order.
    package let replies: [[UInt8]]

    /// Whether it is dropped as a replay that healthy peers cause too, so that it needs no warning.
    package let isExpectedReplay: Bool

    init(_ verdict: Verdict, replies: [[UInt8]] = [], isExpectedReplay: Bool = false) {
        self.verdict = verdict
        self.replies = replies
        self.isExpectedReplay = isExpectedReplay
    }
}

/// Whether to accept a datagram that seems to come from a peer.
package enum Verdict: Hashable, Sendable {
    /// The peer sent it to this incarnation of this process, and it was never accepted before.
    case accepted

    /// It has no signature, and unsigned datagrams are accepted.
    case acceptedUnsigned

    /// It is signed but may be old, so it must not be accepted.
    ///
    /// The reply is a challenge, no longer than the datagram. If the peer is alive, it sends its
    /// message again.
    case challenged

    /// It was a challenge, because the peer did not accept earlier datagrams.
    ///
    /// The replies are the same datagrams in a new session.
    case answeredChallenge

    /// It must be ignored.
    case dropped(DropReason)
}

/// Why a datagram is ignored.
package enum DropReason: Hashable, Sendable {
    /// It is unsigned, was changed, was meant for others, or was signed with a key not in use here.
    case unauthenticated
    /// It was accepted before, or belongs to a session that is over.
    case replayed
}
