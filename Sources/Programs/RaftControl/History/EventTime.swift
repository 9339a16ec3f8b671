internal import Raft

/// The time of an event on this machine's monotonic clock, which may lie before the boot.
///
/// Peers report how long ago something happened. An `Instant` cannot hold such a time, because it
/// is never earlier than the boot. Suppose that this machine has been up for 10 s, and that peer 2
/// lost its leader 60 s ago and found the next one 57 s ago. As instants, both events would be
/// dated at the boot, and the outage of 3 s would vanish.
struct EventTime: Comparable {
    /// About a thousand years, which keeps the microseconds between any two times within 64 bits,
    /// whatever a peer reports.
    private static let limit = Duration.seconds(1_000 * 365 * 86_400)

    /// The time from the boot to the event, which is negative if the event came first.
    let sinceBoot: Duration

    /// Creates the time of an event that was `age` old at `instant`.
    init(_ age: Duration, before instant: Instant) {
        self.init(sinceBoot: (instant - Instant.zero) - age)
    }

    init(_ instant: Instant) { self.init(.zero, before: instant) }

    private init(sinceBoot: Duration) {
        self.sinceBoot = min(max(sinceBoot, .zero - Self.limit), Self.limit)
    }

    static func < (one: Self, other: Self) -> Bool { one.sinceBoot < other.sinceBoot }

    static func - (time: Self, duration: Duration) -> Self {
        Self(sinceBoot: time.sinceBoot - duration)
    }

    static func - (later: Self, earlier: Self) -> Duration { later.sinceBoot - earlier.sinceBoot }

    /// Returns the age of an event at `now`.
    static func - (now: Instant, event: Self) -> Duration { Self(now) - event }
}
