/// The time that the next failure on a preferred peer adds to the wait for the failback.
///
/// It doubles with each failure. Otherwise a broken machine with a high priority would take the
/// service away from a healthy machine twice a minute.
///
/// The preferred peer keeps this value in its `PreferredPeerFailbackWait`. If it would forget the
/// value, its leader keeps one in a `LeaderFailbackWait`.
struct DoublingDelay: Hashable, Sendable {
    private static let range = Duration.seconds(10)...Duration.seconds(1_000)

    private var length = range.lowerBound

    /// Returns the delay for a failure, and doubles it for the next one.
    mutating func advance() -> Duration {
        defer { length = min(length * 2, Self.range.upperBound) }
        return length
    }
}
