internal import Raft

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
    mutating func note(due: Instant, at now: Instant) -> LogRecord? {
        let delay = now - due
        guard delay >= Self.harmless else { return nil }
        total += delay
        if now >= recentSince + Self.window { (recentSince, recent) = (now, .zero) }
        recent += delay
        guard recent >= Self.limit, now >= silentUntil else { return nil }
        silentUntil = now + Self.pause
        return .heartbeatsDelayed(by: recent)
    }
}
