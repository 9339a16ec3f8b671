import Glibc
import Raft
import Synchronization
import Testing

/// Ends the output of a test run with what a reader should not have to scroll for.
///
/// That is the time of the failovers and, after a partial run, the command that runs everything.
/// `Package.swift` leaves most tests out unless `RAFT_LONG_TESTS` is set, so they do not even show
/// up as skipped, and a reader would take the selection for the whole suite.
struct ClosingLines: SuiteTrait {
    func prepare(for test: Test) async throws {
        // At exit, the lines follow the summary of the test runner.
        atexit {
            if let line = FailoverTimes.shared.withLock({ $0.summary }) { print("\n\(line)") }
            guard !runsAllTests else { return }
            print("\nThis was a selection of the tests. To run everything:")
            print("  RAFT_LONG_TESTS=1 swift test")
        }
    }
}

/// The times from a `kill -9` of the leader until all other peers report the same new leader.
struct FailoverTimes {
    static let limit = Duration.seconds(5)

    /// The failovers of this test run.
    static let shared = Mutex(FailoverTimes())

    private var durations: [Duration?] = []

    /// Adds a failover, whose duration is `nil` if the test gave up waiting for it.
    mutating func record(_ duration: Duration?) { durations.append(duration) }

    /// One line about all failovers, or `nil` if there were none.
    var summary: String? {
        guard !durations.isEmpty else { return nil }
        let finished = durations.compactMap(\.self)
        let result =
            if finished.count == durations.count, let slowest = finished.max() {
                "the slowest took \(slowest.milliseconds) ms"
            } else {
                "\(durations.count - finished.count) did not finish in time"
            }
        let count = durations.count == 1 ? "1 failover" : "\(durations.count) failovers"
        return
            "\(count) after kill -9: \(result), and the limit is \(Self.limit.components.seconds) s."
    }
}
