internal import Raft

/// Schedules the DNS lookups for a peer that is not answering, with exponential backoff.
///
/// The first lookup is due at once.
struct LookupSchedule: Hashable, Sendable {
    /// When the current backoff began.
    ///
    /// The value is `nil` while a lookup is in progress.
    private var backoffStartTime: Instant?
    private var backoff = Duration.zero

    /// The longest backoff between two lookups while the cluster has a leader.
    private static let maximumBackoff = Duration.seconds(5)

    init(at now: Instant) { backoffStartTime = now }

    /// Whether the next lookup is due without any backoff.
    var isUrgent: Bool { backoff == .zero }

    /// Returns when the next lookup is due, or `nil` while one is in progress.
    ///
    /// Without a leader the backoff is at most one second, because the missing peers are needed for
    /// an election.
    func deadline(hasLeader: Bool) -> Instant? {
        backoffStartTime.map {
            $0 + (hasLeader ? backoff : min(backoff, PeerDirectory.silenceTimeout))
        }
    }

    mutating func beginLookup() { backoffStartTime = nil }

    /// Records the end of a lookup, and doubles the backoff before the next one.
    mutating func endLookup(at now: Instant) {
        guard backoffStartTime == nil else { return }
        backoffStartTime = now
        backoff = min(max(backoff * 2, PeerDirectory.silenceTimeout), Self.maximumBackoff)
    }

    /// Schedules the next lookup for `delay` after `now`, unless a lookup is in progress.
    mutating func reschedule(after delay: Duration, from now: Instant) {
        if backoffStartTime != nil {
            backoffStartTime = now
            backoff = delay
        }
    }
}
