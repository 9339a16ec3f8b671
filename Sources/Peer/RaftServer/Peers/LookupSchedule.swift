internal import Raft

/// When the name of a silent peer is looked up next; the first look-up is due at once.
struct LookupSchedule: Hashable, Sendable {
    /// The start of the pause; `nil` while a look-up is under way.
    private var pausedAt: Instant?
    private var pause = Duration.zero

    /// The longest pause, while there is a leader.
    private static let longestPause = Duration.seconds(5)

    init(at now: Instant) { pausedAt = now }

    /// Whether the next look-up has no pause before it.
    var isUrgent: Bool { pause == .zero }

    /// Without a leader, silent peers are needed sooner.
    func deadline(isLed: Bool) -> Instant? {
        pausedAt.map { $0 + (isLed ? pause : min(pause, PeerDirectory.patience)) }
    }

    mutating func begin() { pausedAt = nil }

    /// Ends a look-up; each pause is twice as long as the last.
    mutating func end(at now: Instant) {
        guard pausedAt == nil else { return }
        pausedAt = now
        pause = min(max(pause * 2, PeerDirectory.patience), Self.longestPause)
    }

    /// Replaces the pause, unless a look-up is under way.
    mutating func pause(for span: Duration, from now: Instant) {
        if pausedAt != nil {
            pausedAt = now
            pause = span
        }
    }
}
