/// Signs the datagrams to one peer, and decides which of its datagrams to accept.
///
/// A session begins with a challenge. If a peer gets a datagram of a session that it does not know,
/// it offers a name of its own. The sender also draws a name, and signs with both names from then
/// on. So each datagram is bound to one incarnation of its sender and to one incarnation of its
/// receiver. The article "Wire protocol" has the rules, and why they hold.
struct PeerSessions: Hashable, Sendable {
    /// How many datagrams are kept: as many as a peer may send before the first answer can arrive.
    private static let keptCount = 4
    /// The maximum age for resending a datagram, because its receiver treats it as current.
    private static let patience = Duration.seconds(1)

    /// A datagram without its signature.
    private struct Sent: Hashable {
        let bytes: [UInt8]
        let counter: UInt64
        /// When it was first sent.
        let time: Duration
    }

    let peer: UInt64
    var keys: PairKeys
    private let kind: Signature.Kind
    private var current: Session
    /// The name that challenges offer for the next session.
    private var offered: SessionID?
    /// The last datagrams: if the peer does not accept them, they are sent again in the next session.
    private var sent: [Sent] = []
    private var limiter = ChallengeLimiter()
    /// The peer's names that this process has challenged, and its own names that it has given up.
    private var handshakes = RecentHandshakes()
    /// When the peer's last will was accepted in the current session.
    private var willAcceptedAt: Duration?
    /// How many sessions have begun.
    private(set) var count: UInt64 = 0

    init(
        with peer: UInt64, _ keys: PairKeys, sending kind: Signature.Kind,
        using generator: inout some RandomNumberGenerator
    ) {
        self.peer = peer
        self.keys = keys
        self.kind = kind
        current = Session(mine: .drawn(using: &generator), theirs: nil)
    }

    /// Signs a datagram; `time` is when it was first sent, which may be a moment ago.
    mutating func sign(_ datagram: [UInt8], at time: Duration) -> [UInt8] {
        let counter = current.nextCounter()
        if sent.count == Self.keptCount { sent.removeFirst() }
        sent.append(Sent(bytes: datagram, counter: counter, time: time))
        return keys.sign(datagram, claims(counter))
    }

    /// Signs a datagram for some later time; `nil` until the peer has sent its name for the session.
    mutating func signAhead(_ datagram: [UInt8]) -> [UInt8]? {
        guard current.theirs != nil else { return nil }
        return keys.sign(datagram, claims(current.nextCounterAhead()))
    }

    /// Forgets all sessions, but keeps their count and the times of the last challenges.
    mutating func forget(using generator: inout some RandomNumberGenerator) {
        replaceCurrent(by: Session(mine: .drawn(using: &generator), theirs: nil))
    }

    private func claims(_ counter: UInt64) -> Signature.Claims {
        .init(kind: kind, sender: current.mine, receiver: current.theirs, counter: counter)
    }

    private mutating func replaceCurrent(by session: Session) {
        // The peer may still challenge the datagrams that were sent under the old name.
        if let last = sent.last { handshakes.add(current.mine, at: last.time) }
        willAcceptedAt = nil
        current = session
        offered = nil
        sent = []
        count += 1
    }
}

// Incoming datagrams.
extension PeerSessions {
    /// How a datagram relates to the sessions, as its claims say.
    private enum Relation {
        /// It is a new datagram of the current session.
        case fresh
        /// It begins this session, which was offered to the peer.
        case begins(Session)
        /// The peer does not know this incarnation of this process, or the other way round.
        case unknown
        /// It challenges the current session.
        case challenges
    }

    /// Checks a datagram whose signature has the right shape.
    ///
    /// The cheap checks come first. Nothing changes before the tag is verified.
    mutating func receive(
        _ signature: Signature, of bytes: Int, at now: Duration,
        using generator: inout some RandomNumberGenerator
    ) -> Reception {
        let claims = signature.claims
        guard let relation = relation(of: claims) else { return dropReplay(signature, at: now) }
        guard keys.verify(signature) else { return Reception(.dropped(.unauthenticated)) }
        switch relation {
        case .fresh:
            current.take(claims.counter)
            if claims.counter >= Session.firstCounterAhead { willAcceptedAt = now }
            return Reception(.accepted)
        case .begins(var session):
            session.take(claims.counter)
            // A peer that did not know this process cannot have accepted any of its datagrams.
            let lost = current.theirs == nil ? sent : []
            return Reception(.accepted, replies: begin(session, resending: lost, at: now))
        case .challenges:
            // If both peers challenge each other, both begin the session of the two names they
            // offered.
            let session = Session(mine: offered ?? .drawn(using: &generator), theirs: claims.sender)
            let lost = sent.filter { $0.counter >= claims.counter }
            return Reception(.answeredChallenge, replies: begin(session, resending: lost, at: now))
        case .unknown:
            guard bytes >= keys.challengeBytes, limiter.allows(claims.sender, at: now) else {
                let isExpected = handshakes.contains(claims.sender, at: now)
                return Reception(.dropped(.replayed), isExpectedReplay: isExpected)
            }
            handshakes.add(claims.sender, at: now)
            let name = offered ?? .drawn(using: &generator)
            offered = name
            let challenge = keys.challenge(claims.sender, counter: claims.counter, offering: name)
            return Reception(.challenged, replies: [challenge])
        }
    }

    /// Classifies a datagram; `nil` if it was accepted before, or challenges a session that is over.
    private func relation(of claims: Signature.Claims) -> Relation? {
        switch claims.kind {
        case .challenge:
            // A challenge counts only once: in the session that it begins, this process has another
            // name.
            return claims.receiver == current.mine ? .challenges : nil
        case .message, .messageOfLenientSender:
            if claims.receiver == current.mine, claims.sender == current.theirs {
                return current.isFresh(claims.counter) ? .fresh : nil
            }
            guard let offered, claims.receiver == offered else { return .unknown }
            let session = Session(mine: offered, theirs: claims.sender)
            return session.isFresh(claims.counter) ? .begins(session) : nil
        }
    }

    /// Drops a datagram that was accepted before, or a challenge of a session that is over.
    ///
    /// Healthy peers cause two kinds: a second challenge while a session opens, and the copies of
    /// a will, which the guard sends several times. An old counter of any other message is never
    /// expected, because its sender may be a machine that was reverted to a snapshot.
    private func dropReplay(_ signature: Signature, at now: Duration) -> Reception {
        let claims = signature.claims
        var isExpected = false
        if claims.kind == .challenge {
            isExpected = handshakes.contains(claims.receiver, at: now)
        } else if claims.counter >= Session.firstCounterAhead, let willAcceptedAt {
            isExpected = now - willAcceptedAt < RecentHandshakes.gracePeriod
        }
        return Reception(
            .dropped(.replayed), isExpectedReplay: isExpected && keys.verify(signature))
    }

    /// Whether the peer has signed an ordinary message of the current session with a used counter.
    func repeatsCounter(_ signature: Signature) -> Bool {
        let claims = signature.claims
        return claims.kind != .challenge && claims.counter < Session.firstCounterAhead
            && claims.receiver == current.mine && claims.sender == current.theirs
            && !current.isFresh(claims.counter) && keys.verify(signature)
    }

    /// Begins a session, and signs the lost datagrams again unless they are too old.
    private mutating func begin(
        _ session: Session, resending lost: [Sent], at now: Duration
    ) -> [[UInt8]] {
        replaceCurrent(by: session)
        return lost.filter { now - $0.time <= Self.patience }.map { sign($0.bytes, at: $0.time) }
    }
}
