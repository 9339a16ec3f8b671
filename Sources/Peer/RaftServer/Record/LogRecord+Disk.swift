internal import Raft

// Messages about the disk and the files on it.
extension LogRecord {
    /// The peer cannot write new entries of the log.
    static func diskFull(_ reason: String) -> LogRecord {
        LogRecord(
            .error, "diskFull", [.detail(reason)],
            "the disk is full: make some room. Until then this peer votes, but saves no changes of "
                + "the store: \(reason)")
    }

    static var diskHasRoom: LogRecord {
        LogRecord(.info, "diskHasRoom", [], "the disk has room again; all changes are saved")
    }

    static var diskHung: LogRecord {
        LogRecord(
            .error, "diskHung", [],
            "a write to the disk has not ended for 5 s: see dmesg. Until it does, this peer saves no "
                + "change of the store and no vote, and falls silent in the next election")
    }

    static var diskRecovered: LogRecord {
        LogRecord(.info, "diskRecovered", [], "the write to the disk has ended")
    }

    static func diskUnwritable(_ reason: String) -> LogRecord {
        LogRecord(
            .error, "diskUnwritable", [.detail(reason)],
            "cannot write to the data directory, so this peer neither votes nor saves changes. Repair "
                + "the directory, or run raftctl export, before you stop this peer: \(reason)")
    }

    static var diskWritable: LogRecord {
        LogRecord(.info, "diskWritable", [], "can write to the data directory again")
    }

    static func filesRewritten(_ names: [String]) -> LogRecord {
        let files = names.joined(separator: ", ")
        return LogRecord(
            .error, "filesRewritten", [.text("files", files)],
            "files of the data directory were removed or replaced: \(files). This peer has written "
                + "them anew from its memory, and nothing is lost; find out what touched them")
    }

    static func logDamaged(_ reason: String) -> LogRecord {
        LogRecord(
            .error, "logDamaged", [.detail(reason)],
            "the log is damaged; this peer does not vote, and leaves its files untouched until all "
                + "others have answered and have their logs: \(reason)")
    }

    static func repairWaits(_ waits: [NodeID: LogRepair.Wait]) -> LogRecord {
        let peers = waits.keys.sorted()
        let reasons = LogRepair.Wait.allCases.compactMap { wait -> String? in
            let group = peers.filter { waits[$0] == wait }
            return group.isEmpty ? nil : "\(group.asPeers) (\(wait.rawValue))"
        }.joined(separator: " and ")
        return LogRecord(
            .warning, "repairWaits", [.text("others", peers.listed)],
            "cannot replace its damaged log yet: waits for \(reasons)")
    }

    static func logReplaced(_ needed: LogPosition) -> LogRecord {
        LogRecord(
            .warning, "logReplaced", [.number("index", needed.index.number)],
            "sets the damaged log aside as log.damaged, and gets a new one from the leader. Check the "
                + "disk, and delete that file when this peer has entry \(needed.index) again")
    }
}
