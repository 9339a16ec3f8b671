/// A conversation between one incarnation of this process and one incarnation of another.
struct Session: Hashable, Sendable {
    /// The first counter for datagrams that are signed ahead.
    ///
    /// These have their own counters, apart from the window of the others. So they stay fresh,
    /// however many datagrams are sent after they were signed.
    static let firstCounterAhead: UInt64 = 1 << 47

    /// This process's name for the session.
    let mine: SessionID
    /// The other process's name for the session; `nil` until this process has heard it.
    let theirs: SessionID?

    private var lastCounter: UInt64 = 0
    private var lastCounterAhead = firstCounterAhead - 1
    private var window = ReplayWindow()
    private var lastTakenAhead = firstCounterAhead - 1

    init(mine: SessionID, theirs: SessionID?) {
        self.mine = mine
        self.theirs = theirs
    }

    mutating func nextCounter() -> UInt64 {
        lastCounter += 1
        precondition(lastCounter < Self.firstCounterAhead, "a session has fewer datagrams")
        return lastCounter
    }

    mutating func nextCounterAhead() -> UInt64 {
        lastCounterAhead += 1
        return lastCounterAhead
    }

    /// Whether no datagram with this counter was accepted yet.
    ///
    /// Datagrams that were signed ahead have no window: after one of them, earlier ones are no
    /// longer fresh.
    func isFresh(_ counter: UInt64) -> Bool {
        counter >= Self.firstCounterAhead ? counter > lastTakenAhead : window.isFresh(counter)
    }

    /// Marks a fresh counter as used.
    ///
    /// Call this only after the tag was verified.
    mutating func take(_ counter: UInt64) {
        precondition(isFresh(counter), "a counter is taken once")
        if counter >= Self.firstCounterAhead {
            lastTakenAhead = counter
        } else {
            window.take(counter)
        }
    }
}

/// One end's name for a session: 64 random bits, never zero.
///
/// Each end has its own name. A process draws it for a single session with a single other process.
/// So a peer that repeats the name has heard it from that process, in its current incarnation.
struct SessionID: Hashable, Sendable {
    let number: UInt64

    static func drawn(using generator: inout some RandomNumberGenerator) -> SessionID {
        SessionID(number: UInt64.random(in: 1...UInt64.max, using: &generator))
    }
}

/// The used counters of a session (the idea of RFC 6479, and of RFC 4303 §3.4.3).
///
/// It remembers the highest counter and the ``width`` − 1 before it, so that datagrams may overtake
/// each other. Older counters are considered used.
struct ReplayWindow: Hashable, Sendable {
    /// How many counters it covers: more than a leader has in flight.
    static let width: UInt64 = 256

    /// The highest used counter; zero before the first one, because no datagram has that counter.
    private var highest: UInt64 = 0
    /// The used counters: bit n stands for the counter that is n below the highest.
    private var taken: UInt128 = 0
    /// The next 128 bits.
    private var takenEarlier: UInt128 = 0

    /// Whether this counter was not used yet.
    func isFresh(_ counter: UInt64) -> Bool {
        guard counter > 0 else { return false }
        guard counter <= highest else { return true }
        let age = highest - counter
        return age < Self.width && (taken >> age | takenEarlier >> (Int(age) - 128)) & 1 == 0
    }

    /// Marks a fresh counter as used.
    ///
    /// Call this only after the tag was verified.
    mutating func take(_ counter: UInt64) {
        precondition(isFresh(counter), "a counter is taken once")
        if counter > highest {
            // A shift by 128 or more leaves no bit, and a negative one goes the other way.
            let step = Int(min(counter - highest, Self.width))
            takenEarlier = takenEarlier << step | taken << (step - 128)
            taken = taken << step | 1
            highest = counter
        } else {
            let age = Int(highest - counter)
            taken |= 1 << age
            takenEarlier |= 1 << (age - 128)
        }
    }
}

/// Limits how often the same session is challenged.
///
/// There is no common limit for all sessions. An attacker with a few recorded sessions could use it
/// up, and lock out a peer that has just started.
struct ChallengeLimiter: Hashable, Sendable {
    /// The shortest pause between two challenges of the same session.
    static let pause = Duration.milliseconds(50)
    /// How many sessions are remembered; the oldest is forgotten first.
    static let count = 8

    private struct Challenge: Hashable {
        let session: SessionID
        let time: Duration
    }

    /// The last challenges, the oldest first.
    private var recent: [Challenge] = []

    /// Whether a datagram of this session may be answered with a challenge now; if so, notes the
    /// challenge.
    mutating func allows(_ session: SessionID, at now: Duration) -> Bool {
        recent.removeAll { $0.time + Self.pause <= now }
        guard !recent.contains(where: { $0.session == session }) else { return false }
        if recent.count == Self.count { recent.removeFirst() }
        recent.append(Challenge(session: session, time: now))
        return true
    }
}
