/// The ids and counters of an authenticated session between this process and another peer.
///
/// The session ends when either process restarts.
struct Session: Hashable, Sendable {
    /// The lowest counter for datagrams that are signed in advance.
    ///
    /// Such a datagram is sent only after this process has died. With an ordinary counter, it could
    /// have fallen out of the receiver's replay window by then. So these datagrams have their own
    /// range of counters, to which the window does not apply.
    static let firstPresignedCounter: UInt64 = 1 << 47

    /// The id that this process chose for the session.
    let localID: SessionID
    /// The id that the other process chose for the session.
    ///
    /// It is `nil` until this process has learned it.
    let remoteID: SessionID?

    private var lastSentCounter: UInt64 = 0
    private var lastPresignedCounter = firstPresignedCounter - 1
    private var window = ReplayWindow()
    private var lastAcceptedPresignedCounter = firstPresignedCounter - 1

    init(localID: SessionID, remoteID: SessionID?) {
        self.localID = localID
        self.remoteID = remoteID
    }

    mutating func nextCounter() -> UInt64 {
        lastSentCounter += 1
        precondition(lastSentCounter < Self.firstPresignedCounter, "a session has fewer datagrams")
        return lastSentCounter
    }

    mutating func nextPresignedCounter() -> UInt64 {
        lastPresignedCounter += 1
        return lastPresignedCounter
    }

    /// Returns whether a datagram with this counter can still be accepted.
    ///
    /// Datagrams that were signed in advance have no replay window. Once one of them is accepted,
    /// all earlier ones are rejected.
    func isFresh(_ counter: UInt64) -> Bool {
        counter >= Self.firstPresignedCounter
            ? counter > lastAcceptedPresignedCounter : window.isFresh(counter)
    }

    /// Marks an unused counter as used.
    ///
    /// Call this only after the datagram's signature has been verified.
    mutating func markUsed(_ counter: UInt64) {
        precondition(isFresh(counter), "a counter is taken once")
        if counter >= Self.firstPresignedCounter {
            lastAcceptedPresignedCounter = counter
        } else {
            window.markUsed(counter)
        }
    }
}

/// A random, nonzero 64-bit number that identifies one end of a session.
///
/// Each end picks its own id, and never uses it for another session. So a signature that contains
/// the id must have been made during the current run of the process that picked it.
struct SessionID: Hashable, Sendable {
    let number: UInt64

    static func random(using generator: inout some RandomNumberGenerator) -> SessionID {
        SessionID(number: UInt64.random(in: 1...UInt64.max, using: &generator))
    }
}

/// A sliding window that tracks which counters of a session have been used, as in RFC 6479 and RFC
/// 4303 §3.4.3.
///
/// The window covers the highest accepted counter and the 255 before it, so that datagrams may
/// arrive out of order. Anything older counts as used.
///
/// Suppose that peer 1 sends the counters 298, 299 and 300, and that 300 reaches peer 2 first. The
/// window now covers 45 to 300. Peer 2 accepts 298 and 299 when they arrive, but drops a second
/// copy of either. It also drops 44, because it no longer knows whether it has seen that counter.
/// If peer 2 remembered only the highest counter, every overtaken datagram would be lost.
struct ReplayWindow: Hashable, Sendable {
    /// The number of counters that the window covers.
    ///
    /// It exceeds the number of datagrams that a leader has in flight.
    static let width: UInt64 = 256

    /// The highest counter that has been used.
    ///
    /// It starts at zero, which no datagram uses.
    private var highest: UInt64 = 0
    /// The newer half of the window, in which bit n is set if the counter `highest - n` has been
    /// used.
    private var usedBits: UInt128 = 0
    /// The older half of the window, in which bit n is set if the counter `highest - 128 - n` has
    /// been used.
    private var olderUsedBits: UInt128 = 0

    /// Returns whether the counter is known to be unused.
    ///
    /// A counter that is older than the window counts as used.
    func isFresh(_ counter: UInt64) -> Bool {
        guard counter > 0 else { return false }
        guard counter <= highest else { return true }
        let age = highest - counter
        guard age < Self.width else { return false }
        let shiftedBits = usedBits >> age | olderUsedBits >> (Int(age) - 128)
        return shiftedBits & 1 == 0
    }

    /// Marks an unused counter as used, and slides the window forward if it is the highest so far.
    ///
    /// Call this only after the datagram's signature has been verified.
    mutating func markUsed(_ counter: UInt64) {
        precondition(isFresh(counter), "a counter is taken once")
        if counter > highest {
            // In Swift, a shift by 128 or more yields zero, and a negative shift goes the other
            // way.
            let step = Int(min(counter - highest, Self.width))
            olderUsedBits = olderUsedBits << step | usedBits << (step - 128)
            usedBits = usedBits << step | 1
            highest = counter
        } else {
            let age = Int(highest - counter)
            usedBits |= 1 << age
            olderUsedBits |= 1 << (age - 128)
        }
    }
}

/// Limits how often a peer sends challenges for the same session.
///
/// The limit applies to each session separately. If all sessions shared one limit, an attacker
/// could use it up by replaying a few recorded sessions, and so lock out a peer that has just
/// started.
struct ChallengeLimiter: Hashable, Sendable {
    /// The minimum time between two challenges for the same session.
    static let minimumInterval = Duration.milliseconds(50)
    /// The maximum number of sessions that are remembered.
    ///
    /// The oldest is forgotten first.
    static let capacity = 8

    private struct Challenge: Hashable {
        let session: SessionID
        let time: Duration
    }

    /// The most recent challenges, oldest first.
    private var recent: [Challenge] = []

    /// Returns whether the session may be challenged now, and if so records the challenge.
    mutating func admitChallenge(for session: SessionID, at now: Duration) -> Bool {
        recent.removeAll { $0.time + Self.minimumInterval <= now }
        guard !recent.contains(where: { $0.session == session }) else { return false }
        if recent.count == Self.capacity { recent.removeFirst() }
        recent.append(Challenge(session: session, time: now))
        return true
    }
}
