/// A reading of one peer's own monotonic clock.
///
/// Readings from different peers cannot be compared.
public struct Instant: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The number of microseconds since the clock's origin.
    public let microseconds: UInt64

    /// The origin of the clock.
    public static let zero = Instant(microseconds: 0)

    /// Creates the instant that lies the given number of microseconds after the clock's origin.
    public init(microseconds: UInt64) { self.microseconds = microseconds }

    /// Returns whether the first instant is earlier than the second.
    public static func < (one: Instant, other: Instant) -> Bool {
        one.microseconds < other.microseconds
    }

    /// Adds a duration to an instant.
    ///
    /// The result is never earlier than ``zero``.
    public static func + (instant: Instant, duration: Duration) -> Instant {
        let sum = Int64(instant.microseconds) + duration.microseconds
        return Instant(microseconds: UInt64(max(0, sum)))
    }

    /// Subtracts a duration from an instant.
    ///
    /// The result is never earlier than ``zero``.
    public static func - (instant: Instant, duration: Duration) -> Instant {
        let difference = Int64(instant.microseconds) - duration.microseconds
        return Instant(microseconds: UInt64(max(0, difference)))
    }

    /// Returns the time from `earlier` to `later`, which is negative if `later` is actually the
    /// earlier instant.
    public static func - (later: Instant, earlier: Instant) -> Duration {
        .microseconds(Int64(later.microseconds) - Int64(earlier.microseconds))
    }

    /// Returns the earlier of this instant and `other`, or this instant if `other` is `nil`.
    @inlinable package func orEarlier(_ other: Instant?) -> Instant { min(self, other ?? self) }

    /// The instant in microseconds, such as `1500 µs`.
    public var description: String { "\(microseconds) µs" }
}

extension Duration {
    /// The duration in whole microseconds, rounded toward zero.
    public var microseconds: Int64 {
        // For durations of up to 9 seconds, this avoids a slow 128-bit division.
        if let short = Int64(exactly: self.attoseconds) { return short / 1_000_000_000_000 }
        let (seconds, attoseconds) = components
        return seconds * 1_000_000 + attoseconds / 1_000_000_000_000
    }

    /// The duration in whole milliseconds, rounded toward zero.
    public var milliseconds: Int64 { microseconds / 1_000 }

    /// Half of this duration, computed with a shift because dividing a duration is slow.
    var half: Duration { Duration(attoseconds: attoseconds >> 1) }
}
