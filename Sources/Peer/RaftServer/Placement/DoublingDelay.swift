/// The time that the next trouble on a preferred peer adds to the wait for the failback.
///
/// It doubles each time. Otherwise a broken machine with a high priority would take the service
/// away from a healthy machine twice a minute.
struct DoublingDelay: Hashable, Sendable {
    private static let range = Duration.seconds(10)...Duration.seconds(1_000)

    private var length = range.lowerBound

    /// Returns the delay for this time, and doubles it for the next one.
    mutating func advance() -> Duration {
        defer { length = min(length * 2, Self.range.upperBound) }
        return length
    }
}
