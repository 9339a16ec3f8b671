internal import RaftCommandLine
internal import Raft

/// A histogram of measured durations, which can be printed as a bar chart with one row for each
/// range of durations.
package struct Histogram: Hashable, Sendable {
    /// The size of the range of durations that one row covers.
    ///
    /// It is always a round number of microseconds: 1, 2, 5, 10, 20, 50, and so on.
    package let width: Duration

    /// The lower bound of the first row, which is a multiple of ``width``.
    package let start: Duration

    /// The number of durations in each row.
    ///
    /// The first and the last row are never empty.
    package let counts: [Int]

    /// Creates a histogram of at most `limit` rows, each as narrow as possible.
    ///
    /// - Precondition: `limit` is at least 2, because even a very short range of durations may
    ///   straddle the boundary between two rows.
    package init(_ sample: DurationSample, rows limit: Int = 16) {
        precondition(limit >= 2, "\(limit) rows")
        let shortest = sample.minimum.microseconds
        let longest = sample.maximum.microseconds
        let width = Self.widths.first { longest / $0 - shortest / $0 < limit } ?? .max
        let first = shortest / width
        var counts = [Int](repeating: 0, count: Int(longest / width - first) + 1)
        for duration in sample.durations { counts[Int(duration.microseconds / width - first)] += 1 }
        self.width = .microseconds(width)
        start = .microseconds(first * width)
        self.counts = counts
    }

    /// The possible widths of a row in microseconds, in ascending order: 1, 2, 5, 10, 20, 50, and
    /// so on.
    private static let widths = sequence(state: (1 as Int64, [1, 2, 5] as [Int64])) { state in
        if state.1.isEmpty { state = (state.0 * 10, [1, 2, 5]) }
        return state.0 > 1 << 50 ? nil : state.0 * state.1.removeFirst()
    }

    /// Renders each row as a line that shows its lower bound in milliseconds, a bar, and the number
    /// of durations.
    ///
    /// - Parameter columns: The available width in characters. A value below 30 is treated as 30.
    /// - Returns: The lines, without line feeds.
    package func chartLines(columns: Int = 80) -> [String] {
        let highestCount = counts.max() ?? 1
        let maxBarLength = max(columns, 30) - 24
        return counts.enumerated().map { row, count in
            let begin = start + width * row
            // Round up, so that every row that is not empty has a visible bar.
            let bar = String(
                repeating: "█", count: (count * maxBarLength + highestCount - 1) / highestCount)
            return "\(begin.inMilliseconds.padded(to: 10)) ms  \(bar) \(count)"
        }
    }
}

/// A non-empty collection of measured durations, with statistics such as the median and
/// percentiles.
package struct DurationSample: Hashable, Sendable {
    /// The measured durations, in ascending order.
    package let durations: [Duration]

    /// Creates a sample from durations in any order.
    ///
    /// - Precondition: There is at least one duration.
    package init(_ durations: [Duration]) {
        precondition(!durations.isEmpty, "nothing was measured")
        self.durations = durations.sorted()
    }

    package var minimum: Duration { durations[0] }

    package var maximum: Duration { durations[durations.count - 1] }

    package var median: Duration { percentile(50) }

    /// Returns a percentile of the durations, using the nearest-rank method.
    ///
    /// The result is always one of the measured durations. For example, the 99th percentile of 100
    /// durations is the second longest.
    ///
    /// - Precondition: `percent` is between 1 and 100.
    package func percentile(_ percent: Int) -> Duration {
        precondition((1...100).contains(percent), "\(percent) percent")
        let rank = (durations.count * percent + 99) / 100
        return durations[rank - 1]
    }
}
