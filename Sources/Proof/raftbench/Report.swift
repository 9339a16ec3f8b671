import RaftCommandLine
import RaftJSON
import RaftPOSIX
import Raft
import RaftTesting

/// The result of a benchmark, which can be printed either as lines of text or as a JSON object.
struct Report {
    let lines: [String]

    /// A function that writes the fields of the report's JSON object, in which durations are given
    /// in microseconds.
    let fields: (inout JSONWriter) -> Void
}

extension DurationSample {
    /// The minimum, the median, the 90th and 99th percentiles and the maximum, in milliseconds on
    /// one line.
    var summary: String {
        let figures = [
            ("min", minimum), ("median", median), ("p90", percentile(90)), ("p99", percentile(99)),
            ("max", maximum),
        ]
        return figures.map { "\($0) \($1.inMilliseconds)" }.joined(separator: "   ") + " ms"
    }

    /// The summary line of the sample, followed by the lines of a histogram.
    var chart: [String] {
        ["  " + summary] + Histogram(self).chartLines(columns: StandardStream.output.columns ?? 80)
    }

    /// The minimum, the median, the 90th percentile and the maximum, in microseconds on one line.
    ///
    /// This suits durations of less than a millisecond.
    var microsecondSummary: String {
        let figures = [
            ("min", minimum), ("median", median), ("p90", percentile(90)), ("max", maximum),
        ]
        return figures.map { "\($0) \($1.wholeMicroseconds)" }.joined(separator: "   ") + " µs"
    }

    /// Writes the number of measurements and their statistics as JSON fields, with durations in
    /// microseconds.
    func write(to json: inout JSONWriter) {
        json.write(UInt64(durations.count), "rounds")
        json.write(minimum.wholeMicroseconds, "min")
        json.write(median.wholeMicroseconds, "median")
        json.write(percentile(90).wholeMicroseconds, "p90")
        json.write(percentile(99).wholeMicroseconds, "p99")
        json.write(maximum.wholeMicroseconds, "max")
    }
}

extension [Int] {
    var median: Int { sorted()[count / 2] }

    /// The median, the minimum and the maximum of the numbers, formatted for a report.
    var medianAndRange: String { "median \(median), from \(self.min() ?? 0) to \(self.max() ?? 0)" }
}

extension Duration {
    /// The duration in whole microseconds, or 0 if the duration is negative.
    var wholeMicroseconds: UInt64 { UInt64(max(0, microseconds)) }

    /// Measures how long the closure takes to run.
    init(of work: () throws -> Void) rethrows {
        let start = Instant.now
        try work()
        self = .now - start
    }
}

/// Shows the progress of a benchmark on one line of standard error, if standard error is a
/// terminal.
///
/// It also catches `SIGINT` and `SIGTERM` and turns them into an error, so that an interrupted
/// benchmark leaves no process or directory behind.
final class ProgressIndicator {
    private let stream = StandardStream.error
    private let signals: SignalPipe
    var title: String

    init(_ title: String) throws(SystemError) {
        self.title = title
        signals = try SignalPipe([.interrupt, .terminate])
    }

    /// Replaces the text of the progress line.
    ///
    /// - Throws: `InterruptedError` if the program has received `SIGINT` or `SIGTERM`.
    func show(_ text: String) throws {
        guard signals.next() == nil else {
            clear()
            throw InterruptedError()
        }
        if stream.isTerminal { stream.write("\r\u{1B}[K\(title): \(text)") }
    }

    /// Calls `work` the given number of times, and shows the number of completed rounds on the
    /// progress line.
    func runRounds(_ count: Int, _ name: String = "round", _ work: () throws -> Void) throws {
        for round in 1...count {
            try work()
            try show("\(name) \(round) of \(count)")
        }
    }

    func clear() {
        if stream.isTerminal { stream.write("\r\u{1B}[K") }
    }
}

/// An error that indicates that a signal ended the benchmark before it was complete.
struct InterruptedError: Error, CustomStringConvertible {
    var description: String { "interrupted, so nothing is reported" }
}
