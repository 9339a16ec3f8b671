internal import Raft

/// Schedules the DNS lookups for a peer that is not answering, with exponential backoff.
///
/// The first lookup is due at once.
struct LookupSchedule: Hashable, Sendable {
    /// When the current backoff began.
    ///
    /// The value is `nil` while a lookup is in progress.
    private var pausedAt: Instant?
    private var pause = Duration.zero

    /// The longest backoff between two lookups while the cluster has a leader.
    private static let longestPause = Duration.seconds(5)

    init(at now: Instant) { pausedAt = now }

    /// Whether the next lookup is due without any backoff.
    var isUrgent: Bool { pause == .zero }

    /// Returns when the next lookup is due, or `nil` while one is in progress.
    ///
    /// Without a leader the backoff is at most one second, because the missing peers are needed for
    /// an election.
    func deadline(isLed: Bool) -> Instant? {
        pausedAt.map { $0 + (isLed ? pause : min(pause, PeerDirectory.silenceTimeout)) }
    }

    mutating func begin() { pausedAt = nil }

    /// Records the end of a lookup, and doubles the backoff before the next one.
    mutating func end(at now: Instant) {
        guard pausedAt == nil else { return }
        pausedAt = now
        pause = min(max(pause * 2, PeerDirectory.silenceTimeout), Self.longestPause)
    }

    /// Schedules the next lookup for `delay` after `now`, unless a lookup is in progress.
    mutating func pause(for delay: Duration, from now: Instant) {
        if pausedAt != nil {
            pausedAt = now
            pause = delay
        }
    }
}
