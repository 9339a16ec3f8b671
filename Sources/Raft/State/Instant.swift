/// A reading of one peer's own monotonic clock; those of two peers cannot be compared.
public struct Instant: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// Microseconds since this clock's zero.
    public let microseconds: UInt64

    /// The clock's zero.
    public static let zero = Instant(microseconds: 0)

    /// The reading after this many microseconds.
    public init(microseconds: UInt64) { self.microseconds = microseconds }

    /// Whether one reading is earlier than the other.
    public static func < (one: Instant, other: Instant) -> Bool {
        one.microseconds < other.microseconds
    }

    /// The instant a span later; the clock's zero if that would be before it.
    public static func + (instant: Instant, span: Duration) -> Instant {
        let sum = Int64(instant.microseconds) + span.microseconds
        return Instant(microseconds: UInt64(max(0, sum)))
    }

    /// The instant a span earlier; the clock's zero if that would be before it.
    public static func - (instant: Instant, span: Duration) -> Instant {
        let difference = Int64(instant.microseconds) - span.microseconds
        return Instant(microseconds: UInt64(max(0, difference)))
    }

    /// The span between two readings; negative if `later` is in fact the earlier one.
    public static func - (later: Instant, earlier: Instant) -> Duration {
        .microseconds(Int64(later.microseconds) - Int64(earlier.microseconds))
    }

    /// The earlier of this instant and another one, if there is another one.
    @inlinable package func orEarlier(_ other: Instant?) -> Instant { min(self, other ?? self) }

    /// The number and its unit.
    public var description: String { "\(microseconds) µs" }
}

extension Duration {
    /// The duration in whole microseconds; fractions are cut off.
    public var microseconds: Int64 {
        // Up to 9 s, this needs no division of 128 bits.
        if let short = Int64(exactly: self.attoseconds) { return short / 1_000_000_000_000 }
        let (seconds, attoseconds) = components
        return seconds * 1_000_000 + attoseconds / 1_000_000_000_000
    }

    /// The duration in whole milliseconds; fractions are cut off.
    public var milliseconds: Int64 { microseconds / 1_000 }

    /// Half of the duration, without a division, which is slow.
    var half: Duration { Duration(attoseconds: attoseconds >> 1) }
}
