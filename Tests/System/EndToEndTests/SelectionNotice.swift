import Glibc
import Testing

/// Ends the output of a partial test run with the command that runs everything.
///
/// `Package.swift` leaves most tests out unless `RAFT_LONG_TESTS` is set, so they do not even show
/// up as skipped. Without this notice, a reader would take the selection for the whole suite.
struct SelectionNotice: SuiteTrait {
    func prepare(for test: Test) async throws {
        guard !runsAllTests else { return }
        // At exit, the notice follows the summary and does not scroll away.
        atexit {
            print("\nThis was a selection of the tests. To run everything:")
            print("  RAFT_LONG_TESTS=1 swift test")
        }
    }
}
