internal import Raft
internal import RaftControlKit
internal import RaftPOSIX

extension Keepalived {
    /// The files of keepalived's processes for VRRP, for virtual servers and for BFD.
    private static let reportFiles = [
        "/tmp/keepalived.data", "/tmp/keepalived_check.data", "/tmp/keepalived_bfd.data",
    ]

    /// Returns a new report, or `nil` if keepalived does not run.
    ///
    /// A keepalived that is busy, or in the middle of a reload, can miss a request.
    func requireReportIfRunning() throws -> KeepalivedReport? {
        let deadline = Instant.now + Self.usualDelay
        while try isRunning() {
            if let report = try requestReport() { return report }
            guard .now >= deadline else { continue }
            throw CommandError(
                "keepalived has not written \(Self.reportFiles[0]), so it is unknown what would "
                    + "end with it; undo any setting that moves this file, such as "
                    + "data_use_instance, or stop keepalived and run init with --floating-ip")
        }
        return nil
    }

    /// Asks keepalived for a new report, and returns `nil` unless all of it arrives within a second.
    func requestReport() throws -> KeepalivedReport? {
        guard let main = try installation.mainProcess(of: Self.unit) else { return nil }
        // The unit may have a private /tmp.
        let paths = Self.reportFiles.map { "/proc/\(main)/root\($0)" }
        for path in paths { try? FileUtilities.remove(path) }
        try? main.send(.user1)
        var written: [String] = []
        let isComplete = Poll.wait(upTo: .seconds(1)) {
            // Each child writes one file, which has no mark at its end.
            written = paths.filter(FileUtilities.isOwnedByThisUser)
            let children = main.children.filter(\.isKeepalived)
            return written.count >= max(1, children.count)
                && !children.contains(where: Self.isWritingReport)
        }
        guard isComplete, let texts = try? written.map({ try FileUtilities.text(of: $0) }) else {
            return nil
        }
        return KeepalivedReport(texts.joined(separator: "\n"))
    }

    private static func isWritingReport(_ process: ProcessID) -> Bool {
        FileUtilities.paths(matching: "/proc/\(process)/fd/*").compactMap(FileUtilities.linkTarget)
            .contains { target in reportFiles.contains(where: target.hasSuffix) }
    }
}
