/// A histogram of durations in whole milliseconds.
package struct Spans: Hashable, Sendable {
    private var counts: [Int: Int] = [:]

    package init() {}

    mutating func add(microseconds: Int64) {
        add(1, of: Int(microseconds / 1_000))
    }

    /// Adds this many of one length, in milliseconds.
    package mutating func add(_ more: Int, of milliseconds: Int) {
        counts[milliseconds, default: 0] += more
    }

    mutating func add(_ other: Spans) {
        counts.merge(other.counts, uniquingKeysWith: +)
    }

    /// Each length with its count, shortest first.
    package var lengths: [(milliseconds: Int, count: Int)] {
        counts.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    /// The length that a share of all spans does not exceed: a half for the median, 1 for the
    /// longest.
    ///
    /// - Parameter share: From 0 to 1.
    /// - Returns: Milliseconds; `nil` if there are no spans.
    package func quantile(_ share: Double) -> Int? {
        let count = counts.values.reduce(0, +)
        var left = Int((Double(count) * share).rounded(.up))
        for (milliseconds, count) in lengths {
            left -= count
            if left <= 0 { return milliseconds }
        }
        return nil
    }
}

/// A count for each kind, zero by default.
package struct Counts<Kind: Hashable & Sendable>: Hashable, Sendable {
    private var numbers: [Kind: Int] = [:]

    package internal(set) subscript(kind: Kind) -> Int {
        get { numbers[kind] ?? 0 }
        set { numbers[kind] = newValue == 0 ? nil : newValue }
    }

    /// Adds the counts of another run.
    mutating func add(_ other: Self) { numbers.merge(other.numbers, uniquingKeysWith: +) }
}
