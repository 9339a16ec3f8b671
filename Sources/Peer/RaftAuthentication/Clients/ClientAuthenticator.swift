/// Identifies a signed query and the client that sent it.
///
/// The peer needs these values to sign its reply or challenge for exactly that query.
package struct QuerySender: Hashable, Sendable {
    /// The id that the client chose for its session.
    let session: SessionID
    /// The query's counter, which the reply or challenge repeats.
    let counter: UInt64
    /// The size of the query in bytes, which a challenge must not exceed.
    let bytes: Int
}

/// The result of checking the signature of a client's query.
package enum QueryAuthenticationResult: Hashable, Sendable {
    /// The query has no signature.
    case unsigned
    /// The signature is valid, but the query may be a replay.
    ///
    /// The peer may reply to it, but must not change anything.
    case signed(QuerySender)
    /// The signature is valid, and the query is recent and not a replay.
    ///
    /// The peer may carry out a change that the query requests.
    case fresh(QuerySender)
    /// The query was altered in transit, or was signed with a key that this peer does not have.
    case dropped(DropReason)
}

/// Verifies the signed queries of clients, and decides which of them are fresh rather than
/// replayed.
///
/// A peer cannot know a client's address or session id in advance, so it challenges the client's
/// first request for a change. The challenge offers a random session id, and the client signs its
/// request again with that id. From then on, the peer accepts each counter only once. The session
/// lasts as long as the client stays active. Challenges and sessions are limited in number, and
/// expire quickly.
///
/// Suppose that an attacker records a signed `Drain` request to peer 2, and sends it again an hour
/// later. The signature is still valid, so without this type peer 2 would be drained again. But the
/// session in the recording expired after 10 seconds of silence. Peer 2 only sends a new challenge,
/// which the attacker cannot answer without the key.
struct ClientAuthenticator: Hashable, Sendable {
    /// The maximum number of challenges that can be waiting for a response.
    ///
    /// An attacker can cause challenges by replaying recorded queries. Even at the rate limit for
    /// unknown addresses (2,000 datagrams a second), replays need more than an eighth of a second
    /// to evict a real client's challenge.
    static let maximumOpenChallenges = 256
    /// The maximum number of client sessions.
    ///
    /// Only a client that has the key can establish one.
    static let maximumSessions = 256
    /// How long a client may take to respond to a challenge, or to send its next query, before the
    /// peer forgets it.
    static let idleTimeout = Duration.seconds(10)

    /// The state of a client's session, from the challenge that offers the session until it
    /// expires.
    private struct ClientSessionState: Hashable {
        /// The session id that this peer offered in the challenge.
        let offeredID: SessionID
        /// The session id that the client chose.
        let clientID: SessionID
        var lastActivityTime: Duration
        var window = ReplayWindow()

        func matches(_ claims: Signature.Claims) -> Bool {
            offeredID == claims.receiver && clientID == claims.sender
        }
    }

    /// The session id with which this peer signs its replies.
    ///
    /// It is only a placeholder. The signature format requires the sender's id, but no client has
    /// to send this one back.
    private let replySessionID: SessionID
    private var keys: PairwiseKeys
    /// The challenges that no client has responded to yet, oldest first.
    private var openChallenges: [ClientSessionState] = []
    /// The sessions of the clients that have responded to a challenge, least recently used first.
    private var sessions: [ClientSessionState] = []
    private var limiter = ChallengeLimiter()
    private var handshakes = RecentHandshakes()

    init(_ keys: PairwiseKeys, using generator: inout some RandomNumberGenerator) {
        self.keys = keys
        replySessionID = .random(using: &generator)
    }

    /// Switches to new keys, and forgets all challenges and sessions.
    mutating func replaceKeys(_ keys: PairwiseKeys) {
        self.keys = keys
        openChallenges = []
        sessions = []
    }

    /// Verifies a query's signature, and checks whether the query is fresh.
    mutating func receive(_ query: [UInt8], at now: Duration) -> QueryAuthenticationResult {
        guard let signature = Signature(endOf: query) else { return .unsigned }
        let claims = signature.claims
        guard claims.kind != .challenge, keys.verify(signature) else {
            return .dropped(.unauthenticated)
        }
        let sender = QuerySender(
            session: claims.sender, counter: claims.counter, bytes: query.count)
        openChallenges.removeAll { $0.lastActivityTime + Self.idleTimeout <= now }
        sessions.removeAll { $0.lastActivityTime + Self.idleTimeout <= now }
        return acceptIfFresh(claims, at: now) ? .fresh(sender) : .signed(sender)
    }

    /// Accepts a query unless it may be a replay, and returns whether it was accepted.
    ///
    /// A query is accepted if its session is known and its counter is unused. The counter is then
    /// marked as used.
    ///
    /// A session that was only offered in a challenge also counts as known. Its first accepted
    /// query establishes it.
    private mutating func acceptIfFresh(_ claims: Signature.Claims, at now: Duration) -> Bool {
        var session: ClientSessionState
        if let known = sessions.firstIndex(where: { $0.matches(claims) }) {
            guard sessions[known].window.isFresh(claims.counter) else { return false }
            session = sessions.remove(at: known)
        } else if let answered = openChallenges.firstIndex(where: { $0.matches(claims) }),
            openChallenges[answered].window.isFresh(claims.counter)
        {
            session = openChallenges.remove(at: answered)
            if sessions.count == Self.maximumSessions { sessions.removeFirst() }
        } else {
            return false
        }
        session.window.markUsed(claims.counter)
        session.lastActivityTime = now
        sessions.append(session)
        return true
    }

    /// Offers a new session to the sender of a query, and returns the challenge to send.
    ///
    /// Returns `nil` if the query is shorter than a challenge, or if the client was challenged too
    /// recently.
    mutating func issueChallenge(
        _ sender: QuerySender, at now: Duration, using generator: inout some RandomNumberGenerator
    ) -> [UInt8]? {
        guard sender.bytes >= keys.challengeBytes,
            limiter.admitChallenge(for: sender.session, at: now)
        else {
            return nil
        }
        handshakes.startGracePeriod(sender.session, at: now)
        let offered = SessionID.random(using: &generator)
        if openChallenges.count == Self.maximumOpenChallenges { openChallenges.removeFirst() }
        openChallenges.append(
            ClientSessionState(offeredID: offered, clientID: sender.session, lastActivityTime: now))
        return keys.makeChallenge(for: sender.session, counter: sender.counter, offering: offered)
    }

    func isInHandshake(_ sender: QuerySender, at now: Duration) -> Bool {
        handshakes.isInGracePeriod(sender.session, at: now)
    }

    func sign(_ reply: [UInt8], to sender: QuerySender) -> [UInt8] {
        keys.sign(
            reply,
            .init(
                kind: .message, sender: replySessionID, receiver: sender.session,
                counter: sender.counter))
    }
}
