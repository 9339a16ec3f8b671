import RaftCommandLine
import RaftJSON
import RaftPOSIX
import Raft
import RaftTesting

/// The result of a benchmark, as text or as JSON.
struct Report {
    let lines: [String]

    /// Writes the fields of an object; spans are in microseconds.
    let fields: (inout JSONWriter) -> Void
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

    /// The figures, and a histogram below them.
    var chart: [String] {
        ["  " + summary] + Histogram(self).lines(columns: StandardStream.output.columns ?? 80)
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

    /// How long some work takes.
    init(of work: () throws -> Void) rethrows {
        let start = Instant.now
        try work()
        self = .now - start
    }
}

/// A progress line, shown only if standard error is a terminal.
///
/// It also catches SIGINT and SIGTERM, so that an interrupted measurement leaves no process or
/// directory behind.
final class Progress {
    private let stream = StandardStream.error
    private let signals: SignalPipe
    var title: String

    init(_ title: String) throws(SystemError) {
        self.title = title
        signals = try SignalPipe([.interrupt, .terminate])
    }

    /// Replaces the line; throws if the program was told to stop.
    func show(_ text: String) throws {
        guard signals.next() == nil else {
            clear()
            throw Interrupted()
        }
        if stream.isTerminal { stream.write("\r\u{1B}[K\(title): \(text)") }
    }

    /// Repeats some work, and counts the rounds on the line.
    func rounds(_ count: Int, _ name: String = "round", _ work: () throws -> Void) throws {
        for round in 1...count {
            try work()
            try show("\(name) \(round) of \(count)")
        }
    }

    func clear() {
        if stream.isTerminal { stream.write("\r\u{1B}[K") }
    }
}

/// A signal ended the measurement before it was complete.
struct Interrupted: Error, CustomStringConvertible {
    var description: String { "interrupted, so nothing is reported" }
}
