/// A moment of simulated true time, in whole microseconds since the simulation began.
///
/// No peer can read it: each has a ``SimulatedClock`` of its own, and reads an `Instant` there.
package struct TrueTime: Hashable, Comparable, BitwiseCopyable, Sendable, CustomStringConvertible {
    package let microseconds: Int64

    /// The start of the simulation.
    package static let zero = TrueTime(microseconds: 0)

    /// Later than anything that happens.
    static let never = TrueTime(microseconds: .max)

    package init(microseconds: Int64) { self.microseconds = microseconds }

    package static func < (one: TrueTime, other: TrueTime) -> Bool {
        one.microseconds < other.microseconds
    }

    static func + (time: TrueTime, microseconds: Int64) -> TrueTime {
        TrueTime(microseconds: time.microseconds + microseconds)
    }

    /// The microseconds from one moment to another.
    static func - (later: TrueTime, earlier: TrueTime) -> Int64 {
        later.microseconds - earlier.microseconds
    }

    /// Milliseconds, with three decimal places.
    package var description: String {
        let (whole, rest) = microseconds.quotientAndRemainder(dividingBy: 1_000)
        return "\(whole).\(String(String(rest + 1_000).dropFirst()))"
    }
}

/// Scheduled events, ordered by time and then by insertion.
struct EventQueue<Element: Sendable>: Sendable {
    /// Sorted latest first: most new events are due soon, so inserting them moves few entries.
    private var entries: [(time: TrueTime, element: Element)] = []

    var nextTime: TrueTime? { entries.last?.time }

    mutating func plan(_ element: Element, at time: TrueTime) {
        var (start, end) = (0, entries.count)
        while start < end {
            let middle = (start + end) / 2
            if entries[middle].time > time { start = middle + 1 } else { end = middle }
        }
        entries.insert((time, element), at: start)
    }

    /// Removes and returns the earliest event.
    mutating func next() -> (time: TrueTime, element: Element)? { entries.popLast() }
}
