internal import RaftPOSIX

/// An empty file in a data directory that exists while systemd keeps restarting a peer that cannot
/// listen.
///
/// It lets `raftd` tell a repeated failure from the first one, and it tells `raftctl` that the
/// unit's process is only waiting for its next attempt.
package struct FailedStartMarker {
    private let path: String

    package init(in directory: String) { path = "\(directory)/start-failed" }

    package var exists: Bool { FileUtilities.exists(path) }

    /// Records a failed start, and returns for how long the starts have been failing.
    ///
    /// The result is `nil` if that is unknown, for example because the disk is read-only.
    package func recordFailure() -> Duration? {
        guard let first = FileUtilities.modificationTime(of: path) else {
            return (try? FileUtilities.write("", to: path)).map { .zero }
        }
        let elapsed = WallClock.date - first
        // The clock may have been set back.
        return elapsed > .seconds(-1) ? max(elapsed, .zero) : nil
    }

    package func remove() { try? FileUtilities.remove(path) }
}
