package import Raft
internal import RaftPOSIX

/// The file in which a peer says whether it has accepted its files, because SIGHUP has no reply.
///
/// `systemctl reload raftd@NAME` waits for that outcome. The file is in the unit's runtime
/// directory, which systemd removes when the peer ends.
package struct ReloadOutcomeFile {
    package struct Outcome: Equatable, Sendable {
        /// When the peer began to read its files.
        ///
        /// An outcome from before the signal belongs to an earlier reload.
        package let readAt: Instant
        package let isAccepted: Bool
    }

    private let path: String

    init(in directory: some StringProtocol) { path = "\(directory)/.reload" }

    /// The file of the unit `raftd@NAME` in which this process runs, or `nil` outside such a unit.
    package static var ofThisUnit: ReloadOutcomeFile? {
        Environment.inherited["RUNTIME_DIRECTORY"]?.split(separator: ":")
            .first { $0.hasPrefix("/run/raft/") }.map { ReloadOutcomeFile(in: $0) }
    }

    /// Returns the latest outcome, or `nil` if the peer could not write this file.
    package func read() -> Outcome? {
        let words = (try? FileUtilities.text(of: path, atMost: 100))?.split(separator: " ") ?? []
        guard words.count == 2, let time = UInt64(words[0]), let isAccepted = Bool(String(words[1]))
        else { return nil }
        return Outcome(readAt: Instant(microseconds: time), isAccepted: isAccepted)
    }

    /// Replaces the outcome, and ignores a failure, which must not end the peer.
    func write(_ outcome: Outcome) {
        let text = "\(outcome.readAt.microseconds) \(outcome.isAccepted)"
        _ = try? FileUtilities.replace(path, with: Array(text.utf8))
    }
}
