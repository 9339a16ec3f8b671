internal import Raft

/// What the server has counted since it started, as shown by `raftctl metrics`.
struct Counters: Hashable, Sendable {
    var elections: [Observation.ElectionStage: UInt64] = [:]
    var leaderChanges: [LeaderChangeCause: UInt64] = [:]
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
    enum LeaderChangeCause: String, CaseIterable {
        case start, timeout, silent, refused, deposed, handover, unknown
    }

    mutating func countObservation(_ observation: Observation) {
        if let stage = observation.electionStage { elections[stage, default: 0] += 1 }
        switch observation {
        case .leadershipWon(_, _, _, let cause): countLeaderChange(cause)
        case .following(_, _, let cause): countLeaderChange(cause)
        case .heartbeatLate: heartbeatsLate += 1
        default: break
        }
    }

    private mutating func countLeaderChange(_ cause: ElectionCause?) {
        let cause = cause.flatMap { LeaderChangeCause(rawValue: $0.rawValue) } ?? .unknown
        leaderChanges[cause, default: 0] += 1
    }

    mutating func countSentMessage(_ message: Message) {
        // "Log entries to store (empty for heartbeat)" (Figure 2).
        if case .appendEntries(let request) = message, request.entries.isEmpty,
            request.snapshot == nil
        {
            heartbeatsSent += 1
        }
        if case .probe = message { probesSent += 1 }
    }
}

/// Measures how late a leader sends its heartbeats when its process is starved of CPU time.
///
/// Only the leader can tell. Its followers just see late heartbeats, which look like a network
/// problem.
struct HeartbeatDelayMonitor: Hashable, Sendable {
    /// The sum of all heartbeat delays since the server started.
    private(set) var total = Duration.zero

    private var delayInWindow = Duration.zero
    private var windowStartTime = Instant.zero
    private var nextWarningTime = Instant.zero

    /// Delays shorter than this are normal on a busy machine, and are not counted.
    private static let harmlessDelay = Duration.milliseconds(10)

    /// A warning is logged if the delays within one `window` add up to this much.
    private static let limit = Duration.seconds(1)
    private static let window = Duration.seconds(10)

    /// The minimum time between two warnings.
    private static let warningInterval = Duration.seconds(60)

    /// Records that a heartbeat which was due at `due` is only sent now.
    ///
    /// Returns a warning if the recent delays add up to too much.
    mutating func recordHeartbeat(due: Instant, at now: Instant) -> LogLine? {
        let delay = now - due
        guard delay >= Self.harmlessDelay else { return nil }
        total += delay
        if now >= windowStartTime + Self.window {
            windowStartTime = now
            delayInWindow = .zero
        }
        delayInWindow += delay
        guard delayInWindow >= Self.limit, now >= nextWarningTime else { return nil }
        nextWarningTime = now + Self.warningInterval
        return .heartbeatsDelayed(by: delayInWindow)
    }
}
