/// The client behind a signed query; the reply and the challenge are bound to it.
package struct Asker: Hashable, Sendable {
    /// The client's name for the session.
    let session: SessionID
    let counter: UInt64
    /// The size of the query, in bytes.
    let bytes: Int
}

/// How far a query can be trusted.
package enum QueryVerdict: Hashable, Sendable {
    case unsigned
    /// The query is signed, but may be old: good enough for an answer, but not for a change.
    case signed(Asker)
    /// The query is signed, recent and not a replay: good enough for a change.
    case fresh(Asker)
    /// The query was changed, or its signature comes from a key that is not in use here.
    case dropped(DropReason)
}

/// Decides which queries of clients are fresh.
///
/// A peer cannot know the address or the id of a client beforehand. So it challenges a client's
/// first request for a change. After that, it accepts each counter once while the client stays
/// active. Challenges and sessions are limited in number, and expire quickly.
struct ClientAuthenticator: Hashable, Sendable {
    /// The limit on open challenges.
    ///
    /// An attacker can replay recorded queries. Even at the rate limit for strangers (2,000 a
    /// second), replays need more than an eighth of a second to evict another challenge.
    static let openCount = 256
    /// The limit on known clients; a client needs the key to become known.
    static let sessionCount = 256
    /// How long a client may take to answer a challenge, and to send the next query after that.
    static let patience = Duration.seconds(10)

    /// A challenge, and the session that began with it.
    private struct Open: Hashable {
        let name: SessionID
        let client: SessionID
        var time: Duration
        var window = ReplayWindow()

        func isMeant(by claims: Signature.Claims) -> Bool {
            name == claims.receiver && client == claims.sender
        }
    }

    /// The name in a reply, in place of a session name; no client has to repeat it.
    private let name: SessionID
    private var keys: PairKeys
    /// The challenges that wait for an answer, the oldest first.
    private var open: [Open] = []
    /// The sessions of clients that answered a challenge, least recently used first.
    private var sessions: [Open] = []
    private var limiter = ChallengeLimiter()
    private var handshakes = RecentHandshakes()

    init(_ keys: PairKeys, using generator: inout some RandomNumberGenerator) {
        self.keys = keys
        name = .drawn(using: &generator)
    }

    /// Switches to other keys, and forgets all challenges and sessions.
    mutating func replaceKeys(_ keys: PairKeys) {
        self.keys = keys
        open = []
        sessions = []
    }

    mutating func receive(_ query: [UInt8], at now: Duration) -> QueryVerdict {
        guard let signature = Signature(endOf: query) else { return .unsigned }
        let claims = signature.claims
        guard claims.kind != .challenge, keys.verify(signature) else {
            return .dropped(.unauthenticated)
        }
        let asker = Asker(session: claims.sender, counter: claims.counter, bytes: query.count)
        open.removeAll { $0.time + Self.patience <= now }
        sessions.removeAll { $0.time + Self.patience <= now }
        return takes(claims, at: now) ? .fresh(asker) : .signed(asker)
    }

    /// Whether a query is fresh in its session, or begins one; it counts only once.
    private mutating func takes(_ claims: Signature.Claims, at now: Duration) -> Bool {
        var session: Open
        if let known = sessions.firstIndex(where: { $0.isMeant(by: claims) }) {
            guard sessions[known].window.isFresh(claims.counter) else { return false }
            session = sessions.remove(at: known)
        } else if let taken = open.firstIndex(where: { $0.isMeant(by: claims) }),
            open[taken].window.isFresh(claims.counter)
        {
            session = open.remove(at: taken)
            if sessions.count == Self.sessionCount { sessions.removeFirst() }
        } else {
            return false
        }
        session.window.take(claims.counter)
        session.time = now
        sessions.append(session)
        return true
    }

    mutating func challenge(
        _ asker: Asker, at now: Duration, using generator: inout some RandomNumberGenerator
    ) -> [UInt8]? {
        guard asker.bytes >= keys.challengeBytes, limiter.allows(asker.session, at: now) else {
            return nil
        }
        handshakes.add(asker.session, at: now)
        let offered = SessionID.drawn(using: &generator)
        if open.count == Self.openCount { open.removeFirst() }
        open.append(Open(name: offered, client: asker.session, time: now))
        return keys.challenge(asker.session, counter: asker.counter, offering: offered)
    }

    func isInHandshake(_ asker: Asker, at now: Duration) -> Bool {
        handshakes.contains(asker.session, at: now)
    }

    func sign(_ reply: [UInt8], to asker: Asker) -> [UInt8] {
        keys.sign(
            reply,
            .init(kind: .message, sender: name, receiver: asker.session, counter: asker.counter))
    }
}
