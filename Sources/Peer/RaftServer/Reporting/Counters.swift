internal import Raft

/// The server's counters since its start, for `raftctl metrics`.
struct Counters: Hashable, Sendable {
    var elections: [Observation.ElectionOutcome: UInt64] = [:]
    var leaderChanges: [ChangeCause: UInt64] = [:]
    var dropped: [DropReason: UInt64] = [:]
    var unsent: [SendFailure: UInt64] = [:]
    var heartbeatsSent: UInt64 = 0
    var heartbeatsLate: UInt64 = 0
    var probesSent: UInt64 = 0
    var datagramsSent: UInt64 = 0
    var datagramsReceived: UInt64 = 0
    var flushes: UInt64 = 0
    var flushTime = Duration.zero

    /// Why a leader was elected, as far as its followers know.
    enum ChangeCause: String, CaseIterable {
        case start, timeout, silent, refused, deposed, handover, unknown
    }

    mutating func note(_ observation: Observation) {
        if let outcome = observation.election { elections[outcome, default: 0] += 1 }
        switch observation {
        case .leadershipWon(_, _, _, let cause): note(cause)
        case .following(_, _, let cause): note(cause)
        case .heartbeatLate: heartbeatsLate += 1
        default: break
        }
    }

    private mutating func note(_ cause: ElectionCause?) {
        let cause = cause.flatMap { ChangeCause(rawValue: $0.rawValue) } ?? .unknown
        leaderChanges[cause, default: 0] += 1
    }

    mutating func noteSent(_ message: Message) {
        // "Log entries to store (empty for heartbeat)" (Figure 2).
        if case .appendEntries(let request) = message, request.entries.isEmpty,
            request.snapshot == nil
        {
            heartbeatsSent += 1
        }
        if case .probe = message { probesSent += 1 }
    }
}

/// Measures how late a leader sends its heartbeats because its process does not get a processor.
///
/// Its followers only see that a heartbeat is late, and suspect the network.
struct HeartbeatDelay: Hashable, Sendable {
    /// The total of all delays since the start.
    private(set) var total = Duration.zero

    private var recent = Duration.zero
    private var recentSince = Instant.zero
    private var silentUntil = Instant.zero

    /// A delay that is normal on a busy machine.
    private static let harmless = Duration.milliseconds(10)

    /// This much delay within the window is logged, but at most once a minute.
    private static let (limit, window) = (Duration.seconds(1), Duration.seconds(10))
    private static let pause = Duration.seconds(60)

    /// Notes that a heartbeat is late, and returns a line for the log if the delays add up.
    mutating func note(due: Instant, at now: Instant) -> LogLine? {
        let delay = now - due
        guard delay >= Self.harmless else { return nil }
        total += delay
        if now >= recentSince + Self.window {
            recentSince = now
            recent = .zero
        }
        recent += delay
        guard recent >= Self.limit, now >= silentUntil else { return nil }
        silentUntil = now + Self.pause
        return .heartbeatsDelayed(by: recent)
    }
}
