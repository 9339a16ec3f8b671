/// A moment of simulated true time, in whole microseconds since the simulation began.
///
/// No peer can read it: each has a ``SimulatedClock`` of its own, and reads an `Instant` there.
struct TrueTime: Hashable, Comparable, BitwiseCopyable, Sendable, CustomStringConvertible {
    let microseconds: Int64

    static let zero = TrueTime(microseconds: 0)

    /// Later than anything that happens.
    static let never = TrueTime(microseconds: .max)

    static func < (one: TrueTime, other: TrueTime) -> Bool { one.microseconds < other.microseconds }

    static func + (time: TrueTime, microseconds: Int64) -> TrueTime {
        TrueTime(microseconds: time.microseconds + microseconds)
    }

    /// The microseconds from one moment to another.
    static func - (later: TrueTime, earlier: TrueTime) -> Int64 {
        later.microseconds - earlier.microseconds
    }

    /// Milliseconds, with three decimal places.
    var description: String {
        let (whole, rest) = microseconds.quotientAndRemainder(dividingBy: 1_000)
        return "\(whole).\(String(String(rest + 1_000).dropFirst()))"
    }
}

/// Scheduled events, ordered by time and then by insertion.
struct EventQueue<Element: Sendable>: Sendable {
    /// Sorted latest first: most new events are due soon, so inserting them moves few entries.
    private var entries: [(time: TrueTime, element: Element)] = []

    mutating func plan(_ element: Element, at time: TrueTime) {
        var start = 0
        var end = entries.count
        while start < end {
            let middle = (start + end) / 2
            if entries[middle].time > time { start = middle + 1 } else { end = middle }
        }
        entries.insert((time, element), at: start)
    }

    /// Schedules an event behind all others, as a pipe would, and returns when it is due.
    mutating func append(_ element: Element, at time: TrueTime) -> TrueTime {
        let time = max(time, entries.first?.time ?? time)
        entries.insert((time, element), at: 0)
        return time
    }

    var nextTime: TrueTime? { entries.last?.time }

    /// Removes and returns the earliest event, if it is due by this time.
    mutating func next(by end: TrueTime = .never) -> (time: TrueTime, element: Element)? {
        entries.last.map { $0.time <= end } == true ? entries.removeLast() : nil
    }
}
