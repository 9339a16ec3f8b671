/// The sessions with one peer: the current one, and the offer for the next.
///
/// A session begins with a challenge. If a peer gets a datagram of a session that it does not know,
/// it offers a name of its own. The sender also draws a name, and signs with both names from then
/// on. So each datagram is bound to one life of its sender and to one life of its receiver. The
/// manual's "Wire protocol" has the rules, and why they hold.
struct PeerSessions: Hashable, Sendable {
    private var current: Session
    /// The name that challenges offer for the next session.
    private var offered: SessionID?
    private var sent = SentDatagrams()
    private var limiter = ChallengeLimiter()
    /// How many sessions have begun.
    private(set) var count: UInt64 = 0

    init(using generator: inout some RandomNumberGenerator) {
        current = Session(mine: .drawn(using: &generator), theirs: nil)
    }

    /// The claims of the next datagram; keeps the datagram in case the peer does not accept it.
    mutating func send(
        _ datagram: [UInt8], _ kind: Signature.Kind, at time: Duration
    ) -> Signature.Claims {
        let counter = current.nextCounter()
        sent.append(datagram, counter, at: time)
        return claims(kind, counter)
    }

    /// The claims of a datagram that may be sent at some later time.
    ///
    /// `nil` until the peer has sent its name for the session.
    mutating func sendAhead(_ kind: Signature.Kind) -> Signature.Claims? {
        guard current.theirs != nil else { return nil }
        return claims(kind, current.nextCounterAhead())
    }

    /// Forgets all sessions, but keeps their count and the times of the last challenges.
    mutating func forget(using generator: inout some RandomNumberGenerator) {
        replaceCurrent(by: Session(mine: .drawn(using: &generator), theirs: nil))
    }

    private func claims(_ kind: Signature.Kind, _ counter: UInt64) -> Signature.Claims {
        .init(kind: kind, sender: current.mine, receiver: current.theirs, counter: counter)
    }
}

// Incoming datagrams.
extension PeerSessions {
    /// How a datagram relates to the sessions, as its claims say.
    enum Standing: Hashable {
        /// It is a new datagram of the current session.
        case fresh
        /// It begins the session that was offered to the peer.
        case begins
        /// The peer does not know this life of this process, or the other way round.
        case unknown
        /// It challenges the current session.
        case challenges
        /// It was accepted before, or challenges a session that is over.
        case over
    }

    /// Classifies a datagram by its claims, before its tag is verified.
    func standing(of claims: Signature.Claims) -> Standing {
        switch claims.kind {
        case .challenge:
            // A challenge counts only once: in the session that it begins, this process has another
            // name.
            return claims.receiver == current.mine ? .challenges : .over
        case .message, .messageOfLenientSender:
            if claims.receiver == current.mine, claims.sender == current.theirs {
                return current.isFresh(claims.counter) ? .fresh : .over
            }
            guard let offered, claims.receiver == offered else { return .unknown }
            return Session(mine: offered, theirs: claims.sender).isFresh(claims.counter)
                ? .begins : .over
        }
    }

    /// Marks the counter of a fresh datagram as used, after its tag was verified.
    mutating func take(_ claims: Signature.Claims) {
        current.take(claims.counter)
    }

    /// Begins the offered session, with the first datagram that names it.
    ///
    /// - Returns: the datagrams that the peer cannot have accepted, because it did not know this
    ///   process.
    mutating func begin(_ claims: Signature.Claims, at now: Duration) -> [SentDatagrams.Sent] {
        guard let offered, claims.receiver == offered else { return [] }
        let unbelieved = current.theirs == nil ? sent.take(from: 0, at: now) : []
        replaceCurrent(by: Session(mine: offered, theirs: claims.sender))
        current.take(claims.counter)
        return unbelieved
    }

    /// Begins a session in answer to a challenge.
    ///
    /// - Returns: the datagrams that the peer did not accept.
    mutating func answer(
        _ challenge: Signature.Claims, at now: Duration,
        using generator: inout some RandomNumberGenerator
    ) -> [SentDatagrams.Sent] {
        let unbelieved = sent.take(from: challenge.counter, at: now)
        // If both peers challenge each other, both begin the session of the two names they offered.
        let mine = offered ?? .drawn(using: &generator)
        replaceCurrent(by: Session(mine: mine, theirs: challenge.sender))
        return unbelieved
    }

    /// The claims of a challenge that answers a datagram; `nil` if there were too many recently.
    mutating func challenge(
        _ claims: Signature.Claims, at now: Duration,
        using generator: inout some RandomNumberGenerator
    ) -> Signature.Claims? {
        guard limiter.allows(claims.sender, at: now) else { return nil }
        let name = offered ?? .drawn(using: &generator)
        offered = name
        return .init(
            kind: .challenge, sender: name, receiver: claims.sender, counter: claims.counter)
    }

    private mutating func replaceCurrent(by session: Session) {
        current = session
        offered = nil
        sent = SentDatagrams()
        count += 1
    }
}
