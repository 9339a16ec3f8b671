internal import Raft

// Log lines about the disk and the data directory.
extension LogLine {
    /// Reports that the disk is full, so the peer cannot save new log entries.
    static func diskFull(_ reason: String) -> LogLine {
        LogLine(
            .error, "diskFull", [.detail(reason)],
            "the disk is full: make some room. Until then this peer votes, but saves no changes of "
                + "the store: \(reason)")
    }

    static func outOfDescriptors(_ reason: String) -> LogLine {
        LogLine(
            .error, "outOfDescriptors", [.detail(reason)],
            "no file descriptor is free: close some, or raise the limit (ulimit -n). Until then this "
                + "peer votes, but saves no commands: \(reason)")
    }

    static var diskHasRoom: LogLine {
        LogLine(.info, "diskHasRoom", [], "the disk has room again; all changes are saved")
    }

    static var diskHung: LogLine {
        LogLine(
            .error, "diskHung", [],
            "a write to the disk has not ended for 5 s: see dmesg. Until it does, this peer saves no "
                + "change of the store and no vote, and falls silent in the next election")
    }

    static var diskRecovered: LogLine {
        LogLine(.info, "diskRecovered", [], "the write to the disk has ended")
    }

    static func diskUnwritable(_ reason: String) -> LogLine {
        LogLine(
            .error, "diskUnwritable", [.detail(reason)],
            "cannot write to the data directory, so this peer neither votes nor saves changes. Repair "
                + "the directory, or run raftctl export, before you stop this peer: \(reason)")
    }

    static var diskWritable: LogLine {
        LogLine(.info, "diskWritable", [], "can write to the data directory again")
    }

    static func filesRewritten(_ names: [String]) -> LogLine {
        let files = names.joined(separator: ", ")
        return LogLine(
            .error, "filesRewritten", [.text("files", files)],
            "files of the data directory were removed or replaced: \(files). This peer has written "
                + "them again from its memory, and nothing is lost; find out what touched them")
    }

    static func logDamaged(_ reason: String) -> LogLine {
        LogLine(
            .error, "logDamaged", [.detail(reason)],
            "the Raft log is damaged; this peer does not vote, and leaves its files untouched until the "
                + "others can replace the log: \(reason)")
    }

    static func logRepairWaiting(_ waits: [NodeID: LogRepair.WaitReason], hasRecord: Bool)
        -> LogLine
    {
        let peers = waits.keys.sorted()
        let reasons = LogRepair.WaitReason.allCases.compactMap { wait -> String? in
            let group = peers.filter { waits[$0] == wait }
            return group.isEmpty ? nil : "\(group.asPeers) (\(wait.rawValue))"
        }.joined(separator: " and ")
        let advice =
            ". If that does not end, stop this peer, move its data files elsewhere and start it. If "
            + "there is no leader then, run raftctl recover; the last changes may be lost"
        return LogLine(
            .warning, "repairWaits", [.text("others", peers.commaSeparated)],
            "cannot replace its damaged Raft log yet: waits for \(reasons)\(hasRecord ? advice : "")"
        )
    }

    /// Reports that a recovery is replacing this peer's log, and that a copy was kept at `path`.
    ///
    /// The old log may hold the last copy of a confirmed change.
    package static func logBackupSaved(at path: String) -> LogLine {
        LogLine(
            .warning, "logSetAside", [.text("file", path)],
            "a recovery replaces this peer's Raft log, which may have changes that the cluster lacks. A "
                + "copy is in \(path): see \"A replaced log\" in the manual, or delete it")
    }

    static func damagedLogReplaced(_ needed: LogPosition) -> LogLine {
        LogLine(
            .warning, "logReplaced", [.number("index", needed.index.number)],
            "sets the damaged Raft log aside as log.damaged, and gets a new one from the leader. Check the "
                + "disk, and delete that file when this peer has entry \(needed.index) again")
    }
}
