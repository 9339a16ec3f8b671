/// A moment on the simulation's global timeline, in whole microseconds since the simulation began.
///
/// No peer can read the true time. Each peer has its own `SimulatedClock`, from which it reads an
/// `Instant`.
struct TrueTime: Hashable, Comparable, BitwiseCopyable, Sendable, CustomStringConvertible {
    let microseconds: Int64

    static let zero = TrueTime(microseconds: 0)

    /// A time that is later than any event.
    static let never = TrueTime(microseconds: .max)

    static func < (one: TrueTime, other: TrueTime) -> Bool { one.microseconds < other.microseconds }

    static func + (time: TrueTime, microseconds: Int64) -> TrueTime {
        TrueTime(microseconds: time.microseconds + microseconds)
    }

    /// Returns the number of microseconds from `earlier` to `later`.
    static func - (later: TrueTime, earlier: TrueTime) -> Int64 {
        later.microseconds - earlier.microseconds
    }

    /// The time in milliseconds, with three decimal places.
    var description: String {
        let (whole, rest) = microseconds.quotientAndRemainder(dividingBy: 1_000)
        return "\(whole).\(String(String(rest + 1_000).dropFirst()))"
    }
}

/// A queue of scheduled events, ordered by time and then by the order in which they were added.
struct EventQueue<Element: Sendable>: Sendable {
    /// The events, sorted with the latest first.
    ///
    /// Most new events are due soon, so inserting them moves few entries.
    private var entries: [(time: TrueTime, element: Element)] = []

    mutating func schedule(_ element: Element, at time: TrueTime) {
        var start = 0
        var end = entries.count
        while start < end {
            let middle = (start + end) / 2
            if entries[middle].time > time { start = middle + 1 } else { end = middle }
        }
        entries.insert((time, element), at: start)
    }

    /// Schedules an event at `time`, but no earlier than the events already in the queue.
    ///
    /// This keeps the events in order, as in a pipe. The result is the time at which the event is
    /// due.
    mutating func append(_ element: Element, at time: TrueTime) -> TrueTime {
        let time = max(time, entries.first?.time ?? time)
        entries.insert((time, element), at: 0)
        return time
    }

    var nextTime: TrueTime? { entries.last?.time }

    /// Removes and returns the earliest event, or returns `nil` if no event is due by `end`.
    mutating func popNext(dueBy end: TrueTime = .never) -> (time: TrueTime, element: Element)? {
        guard let nextTime, nextTime <= end else { return nil }
        return entries.removeLast()
    }
}
