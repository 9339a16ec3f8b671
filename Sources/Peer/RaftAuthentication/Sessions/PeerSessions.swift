/// Manages the sessions with one other peer: signs the datagrams to that peer, and decides which of
/// its datagrams to accept.
///
/// A session begins with a challenge. When a peer receives a datagram of a session that it does not
/// know, it offers a random session id. The sender picks an id too, and signs with both ids from
/// then on. This binds each datagram to one run of the sending process and one run of the receiving
/// process. The article "Wire protocol" lists the rules and explains why they are safe.
///
/// Suppose that peers 1 and 2 share a session with the ids A and B, and that peer 2 restarts:
///
/// 1. Peer 1 sends a heartbeat with the ids A and B, and counter 900. Peer 2 has forgotten which
///    counters were used, so it cannot tell this heartbeat from a recording of an old one.
/// 2. Peer 2 does not accept the heartbeat, and sends a challenge that offers a new id D.
/// 3. Peer 1 picks a new id C, and resends the heartbeat with the ids C and D, and counter 1.
/// 4. Peer 2 accepts this datagram, because nobody could have signed for D before step 2.
///
/// Without the challenge, an attacker could replay recorded heartbeats after every restart, and
/// make a dead leader appear to be alive.
struct PeerSessions: Hashable, Sendable {
    /// The number of sent datagrams that are kept in case the receiver challenges them.
    ///
    /// A peer may send this many datagrams before the challenge to the first one can arrive.
    private static let resendCapacity = 4
    /// The maximum age of a datagram that is resent after a challenge.
    ///
    /// Older datagrams are discarded, because the receiver could not tell that they are stale.
    private static let maximumResendAge = Duration.seconds(1)

    /// A sent datagram, kept without its signature so that it can be signed again for a new
    /// session.
    private struct SentDatagram: Hashable {
        let bytes: [UInt8]
        let counter: UInt64
        /// The time at which the datagram was first sent, which resending does not change.
        let firstSendTime: Duration
    }

    let peer: UInt64
    var keys: PairwiseKeys
    private let kind: Signature.Kind
    private var current: Session
    /// The session id that this process has offered in its challenges for the next session.
    ///
    /// It is `nil` if no offer is outstanding.
    private var offered: SessionID?
    /// The most recently sent datagrams.
    ///
    /// If the peer challenges them, they are resent in the next session.
    private var sent: [SentDatagram] = []
    private var limiter = ChallengeLimiter()
    /// The session ids that were recently part of a handshake.
    ///
    /// Replays with these ids are normal, and cause no warning. The peer's id is added when this
    /// process challenges it. This process's own id is added when its session is replaced.
    private var handshakes = RecentHandshakes()
    /// The time at which this process accepted the peer's last will, or `nil` if none has arrived
    /// in this session.
    ///
    /// A last will is a datagram that is signed in advance and announces the peer's death.
    private var lastWillAcceptTime: Duration?
    /// The number of sessions with the peer that have begun so far.
    private(set) var sessionCount: UInt64 = 0

    init(
        with peer: UInt64, _ keys: PairwiseKeys, sending kind: Signature.Kind,
        using generator: inout some RandomNumberGenerator
    ) {
        self.peer = peer
        self.keys = keys
        self.kind = kind
        current = Session(localID: .random(using: &generator), remoteID: nil)
    }

    /// Signs a datagram, and keeps it in case the peer challenges it.
    ///
    /// `firstSendTime` is when the datagram was first sent, which is in the past if it is being
    /// resent.
    mutating func sign(_ datagram: [UInt8], at firstSendTime: Duration) -> [UInt8] {
        let counter = current.nextCounter()
        if sent.count == Self.resendCapacity { sent.removeFirst() }
        sent.append(SentDatagram(bytes: datagram, counter: counter, firstSendTime: firstSendTime))
        return keys.sign(datagram, makeSignatureClaims(counter))
    }

    /// Signs a datagram that will be sent at some later time.
    ///
    /// Returns `nil` if the peer's session id is not known yet.
    mutating func signInAdvance(_ datagram: [UInt8]) -> [UInt8]? {
        guard current.remoteID != nil else { return nil }
        return keys.sign(datagram, makeSignatureClaims(current.nextPresignedCounter()))
    }

    /// Abandons the current session and any offered one.
    ///
    /// The session count and the times of recent challenges are kept.
    mutating func resetSession(using generator: inout some RandomNumberGenerator) {
        replaceCurrentSession(with: Session(localID: .random(using: &generator), remoteID: nil))
    }

    private func makeSignatureClaims(_ counter: UInt64) -> Signature.Claims {
        .init(kind: kind, sender: current.localID, receiver: current.remoteID, counter: counter)
    }

    private mutating func replaceCurrentSession(with session: Session) {
        // The peer may still challenge the datagrams that were sent under the old session id.
        if let last = sent.last {
            handshakes.startGracePeriod(current.localID, at: last.firstSendTime)
        }
        lastWillAcceptTime = nil
        current = session
        offered = nil
        sent = []
        sessionCount += 1
    }
}

// Incoming datagrams.
extension PeerSessions {
    /// How an incoming datagram relates to the current session.
    ///
    /// The status is derived from the ids and the counter in the signature, before the signature is
    /// verified.
    private enum DatagramSessionStatus {
        /// The datagram belongs to the current session, and has an unused counter.
        case fresh
        /// The datagram starts a new session, using the id that this process offered in a
        /// challenge.
        case beginsSession(Session)
        /// The datagram belongs to an unknown session.
        ///
        /// This is normal when either process has just started, and the two have not exchanged
        /// session ids yet. But the datagram may also be a replay from an old session.
        case unknownSession
        /// The datagram is a challenge: the peer did not accept this process's current session, and
        /// offers a new one.
        case challenge
    }

    /// Verifies a datagram's signature, and decides whether to accept, challenge or drop the
    /// datagram.
    ///
    /// `bytes` is the size of the datagram. The cheap checks come first. No state changes until the
    /// signature's tag has been verified.
    mutating func receiveSignedDatagram(
        _ signature: Signature, of bytes: Int, at now: Duration,
        using generator: inout some RandomNumberGenerator
    ) -> ReceiveOutcome {
        let claims = signature.claims
        guard let relation = sessionStatus(of: claims) else {
            return dropReplay(signature, at: now)
        }
        guard keys.verify(signature) else { return ReceiveOutcome(.dropped(.unauthenticated)) }
        switch relation {
        case .fresh:
            current.markUsed(claims.counter)
            if claims.counter >= Session.firstPresignedCounter { lastWillAcceptTime = now }
            return ReceiveOutcome(.accepted)
        case .beginsSession(var session):
            session.markUsed(claims.counter)
            // A peer that did not know this process cannot have accepted any of its datagrams.
            let lost = current.remoteID == nil ? sent : []
            return ReceiveOutcome(
                .accepted, replies: beginSession(session, resending: lost, at: now))
        case .challenge:
            // If the two peers challenge each other at the same time, each uses the id that it
            // offered, so they end up in the same session.
            let session = Session(
                localID: offered ?? .random(using: &generator), remoteID: claims.sender)
            let lost = sent.filter { $0.counter >= claims.counter }
            return ReceiveOutcome(
                .answeredChallenge, replies: beginSession(session, resending: lost, at: now))
        case .unknownSession:
            guard bytes >= keys.challengeBytes, limiter.admitChallenge(for: claims.sender, at: now)
            else {
                let isExpected = handshakes.isInGracePeriod(claims.sender, at: now)
                return ReceiveOutcome(.dropped(.replayed), isExpectedReplay: isExpected)
            }
            handshakes.startGracePeriod(claims.sender, at: now)
            let offeredID = offered ?? .random(using: &generator)
            offered = offeredID
            let challenge = keys.makeChallenge(
                for: claims.sender, counter: claims.counter, offering: offeredID)
            return ReceiveOutcome(.challenged, replies: [challenge])
        }
    }

    /// Classifies a datagram by the session ids and the counter in its signature.
    ///
    /// Returns `nil` if the counter was already used, or if the datagram challenges a session that
    /// has ended.
    private func sessionStatus(of claims: Signature.Claims) -> DatagramSessionStatus? {
        switch claims.kind {
        case .challenge:
            // A challenge cannot be replayed, because this process uses a different id in the
            // session that the challenge begins.
            return claims.receiver == current.localID ? .challenge : nil
        case .message, .messageOfLenientSender:
            if claims.receiver == current.localID, claims.sender == current.remoteID {
                return current.isFresh(claims.counter) ? .fresh : nil
            }
            guard let offered, claims.receiver == offered else { return .unknownSession }
            let session = Session(localID: offered, remoteID: claims.sender)
            return session.isFresh(claims.counter) ? .beginsSession(session) : nil
        }
    }

    /// Drops a replayed datagram, and decides whether the replay deserves a warning.
    ///
    /// The datagram either has a used counter, or is a challenge to a session that has ended.
    ///
    /// Healthy peers cause two kinds of replay, which need no warning:
    ///
    /// - A second challenge arrives while a session is being established.
    /// - A copy of the peer's last will arrives. The last will announces the peer's death, and the
    ///   peer's guard process sends it several times.
    ///
    /// Any other message with a used counter deserves a warning, because its sender may have been
    /// reverted to a VM snapshot. Such a sender must not get a challenge, as this example shows:
    ///
    /// 1. Peer 1 leads term 5. Its VM is saved, including its memory, at counter 900 with 40
    ///    entries in its log.
    /// 2. Peer 1 replicates entry 41, and reaches counter 5,000.
    /// 3. The VM is reverted. Peer 1 still believes that it leads, so it creates a different entry
    ///    41 and sends it with counter 901.
    ///
    /// A challenge would give peer 1 a new session, and the followers would accept its messages.
    /// But they hold another entry with the same index and term, which would break the Log Matching
    /// Property.
    private func dropReplay(_ signature: Signature, at now: Duration) -> ReceiveOutcome {
        let claims = signature.claims
        var isExpected = false
        if claims.kind == .challenge {
            isExpected = handshakes.isInGracePeriod(claims.receiver, at: now)
        } else if claims.counter >= Session.firstPresignedCounter, let lastWillAcceptTime {
            isExpected = now - lastWillAcceptTime < RecentHandshakes.gracePeriod
        }
        return ReceiveOutcome(
            .dropped(.replayed), isExpectedReplay: isExpected && keys.verify(signature))
    }

    /// Returns whether an authentic signature reuses a counter of the current session.
    ///
    /// Challenges and datagrams that were signed in advance do not count.
    func hasReusedCounter(_ signature: Signature) -> Bool {
        let claims = signature.claims
        let isOrdinaryMessage =
            claims.kind != .challenge && claims.counter < Session.firstPresignedCounter
        let isInCurrentSession =
            claims.receiver == current.localID && claims.sender == current.remoteID
        guard isOrdinaryMessage, isInCurrentSession else { return false }
        return !current.isFresh(claims.counter) && keys.verify(signature)
    }

    /// Switches to a new session, and returns the `lost` datagrams signed for it.
    ///
    /// Datagrams that are too old to resend are left out.
    private mutating func beginSession(
        _ session: Session, resending lost: [SentDatagram], at now: Duration
    ) -> [[UInt8]] {
        replaceCurrentSession(with: session)
        return lost.filter { now - $0.firstSendTime <= Self.maximumResendAge }.map {
            sign($0.bytes, at: $0.firstSendTime)
        }
    }
}
