internal import RaftPOSIX

/// The events that a checker has judged, in the order in which it saw them.
///
/// A run with real processes cannot be repeated. So a test whose checker finds a violation saves the
/// trace, which alone can show whether the peers or the checker are wrong.
package struct JudgedTrace: Sendable {
    /// One line for each event.
    package let lines: [String]

    package init(_ lines: [String]) { self.lines = lines }

    /// Writes the trace to a new file, and returns a sentence with its path for the test's failure.
    ///
    /// The file is in `TMPDIR` or `/tmp`, and nothing deletes it.
    package func save() -> String {
        let name = "raft-trace-\(ProcessID.current)-\(UInt32.random(in: .min ... .max)).txt"
        let path = "\(FileUtilities.temporaryDirectory)/\(name)"
        do {
            try FileUtilities.write(lines.map { $0 + "\n" }.joined(), to: path)
            return "the trace that the checker judged is in \(path)"
        } catch {
            return "the trace that the checker judged could not be saved: \(error)"
        }
    }
}
