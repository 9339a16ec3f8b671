internal import RaftCommandLine
internal import Raft

/// The distribution of measured durations.
package struct Histogram: Hashable, Sendable {
    /// The width of a row: 1, 2 or 5 times a power of ten, in microseconds.
    package let width: Duration

    /// The start of the first row: a multiple of ``width``.
    package let start: Duration

    /// The number of durations in each row; the first and the last one are not empty.
    package let counts: [Int]

    /// Divides a sample into rows of the smallest width that needs no more rows than the limit.
    ///
    /// - Precondition: the limit is at least two, because even a short range may lie across the
    ///   border of two rows.
    package init(_ sample: Sample, rows limit: Int = 16) {
        precondition(limit >= 2, "\(limit) rows")
        let least = sample.least.microseconds
        let greatest = sample.greatest.microseconds
        let width = Self.widths.first { greatest / $0 - least / $0 < limit } ?? .max
        let first = least / width
        var counts = [Int](repeating: 0, count: Int(greatest / width - first) + 1)
        for span in sample.spans { counts[Int(span.microseconds / width - first)] += 1 }
        self.width = .microseconds(width)
        start = .microseconds(first * width)
        self.counts = counts
    }

    /// 1, 2, 5, 10, 20, 50, … microseconds.
    private static let widths = sequence(state: (1 as Int64, [1, 2, 5] as [Int64])) { state in
        if state.1.isEmpty { state = (state.0 * 10, [1, 2, 5]) }
        return state.0 > 1 << 50 ? nil : state.0 * state.1.removeFirst()
    }

    /// A line for each row: its start in milliseconds, a bar, and the number of durations.
    ///
    /// - Parameter columns: The width of a line, at least 30.
    /// - Returns: The lines, without line feeds.
    package func lines(columns: Int = 80) -> [String] {
        let most = counts.max() ?? 1
        let room = max(columns, 30) - 24
        return counts.enumerated().map { row, count in
            let begin = start + width * row
            // Every row that is not empty has a visible bar.
            let bar = String(repeating: "█", count: (count * room + most - 1) / most)
            return "\(begin.inMilliseconds.padded(to: 10)) ms  \(bar) \(count)"
        }
    }
}

/// Measured durations, and their statistics.
package struct Sample: Hashable, Sendable {
    /// The durations, the shortest first.
    package let spans: [Duration]

    /// Makes a sample of these durations, in any order.
    ///
    /// - Precondition: there is at least one.
    package init(_ spans: [Duration]) {
        precondition(!spans.isEmpty, "nothing was measured")
        self.spans = spans.sorted()
    }

    package var least: Duration { spans[0] }

    package var greatest: Duration { spans[spans.count - 1] }

    package var median: Duration { percentile(50) }

    /// The percentile by the nearest-rank method.
    ///
    /// The result is always a measured duration: of a hundred, the 99th percentile is the second
    /// longest.
    ///
    /// - Precondition: 1 to 100.
    package func percentile(_ percent: Int) -> Duration {
        precondition((1...100).contains(percent), "\(percent) percent")
        let rank = (spans.count * percent + 99) / 100
        return spans[rank - 1]
    }
}
