import CommandLine
import JSON
import POSIX
import Raft
import RaftTesting

/// The result of a benchmark, as text or as JSON.
protocol Report {
    /// A few lines of text.
    func lines(columns: Int) -> [String]

    /// The fields of an object; spans are in microseconds.
    func write(to json: inout JSONWriter)
}

extension Sample {
    /// The figures on one line.
    var summary: String {
        let figures = [
            ("min", least), ("median", median), ("p90", percentile(90)), ("p99", percentile(99)),
            ("max", greatest),
        ]
        return figures.map { "\($0) \($1.inMilliseconds)" }.joined(separator: "   ") + " ms"
    }

    /// The figures on one line, for spans of less than a millisecond.
    var fineSummary: String {
        let figures = [
            ("min", least), ("median", median), ("p90", percentile(90)), ("max", greatest),
        ]
        return figures.map { "\($0) \($1.wholeMicroseconds)" }.joined(separator: "   ") + " µs"
    }

    /// Writes the number of rounds and the figures.
    func write(to json: inout JSONWriter) {
        json.write(UInt64(spans.count), "rounds")
        json.write(least.wholeMicroseconds, "min")
        json.write(median.wholeMicroseconds, "median")
        json.write(percentile(90).wholeMicroseconds, "p90")
        json.write(percentile(99).wholeMicroseconds, "p99")
        json.write(greatest.wholeMicroseconds, "max")
    }
}

extension [Int] {
    var median: Int { sorted()[count / 2] }

    /// The median, the minimum and the maximum.
    var spread: String { "median \(median), from \(self.min() ?? 0) to \(self.max() ?? 0)" }
}

extension Duration {
    /// Whole microseconds; 0 for a negative duration.
    var wholeMicroseconds: UInt64 { UInt64(max(0, microseconds)) }
}

/// A progress line, shown only if standard error is a terminal.
///
/// It also catches SIGINT and SIGTERM, so that an interrupted measurement leaves no process or
/// directory behind.
final class Progress {
    private let stream = StandardStream.error
    private let signals: SignalPipe
    private let title: String

    /// - Throws: `SystemError`, if there are too many open files.
    init(_ title: String) throws(SystemError) {
        self.title = title
        signals = try SignalPipe([.interrupt, .terminate])
    }

    /// Replaces the line.
    ///
    /// - Throws: ``Interrupted`` if the program was told to stop.
    func show(_ text: String) throws(Interrupted) {
        guard signals.next() == nil else {
            clear()
            throw Interrupted()
        }
        if stream.isTerminal { stream.write("\r\u{1B}[K\(title): \(text)") }
    }

    /// Removes the line.
    func clear() {
        if stream.isTerminal { stream.write("\r\u{1B}[K") }
    }
}

/// A signal ended the measurement before it was complete.
struct Interrupted: Error, CustomStringConvertible {
    var description: String { "interrupted, so nothing is reported" }
}
