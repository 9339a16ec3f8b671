internal import Raft
internal import RaftServer
internal import RaftStore

// Log lines about the store.
extension LogLine {
    static func storeFull(keys: Int, bytes: Int) -> LogLine {
        LogLine(
            .error, "storeFull", [.number("keys", UInt64(keys)), .number("bytes", UInt64(bytes))],
            "refused a change, because the store is full: its keys use \(bytes) of "
                + "\(StoreLimits.storeBytes) bytes; make room with raftctl delete --prefix")
    }

    static var storeStalled: LogLine {
        LogLine(
            .error, "storeStalled", [],
            "no majority has saved an entry for 3 s, so the store takes no changes, and a new "
                + "leader answers no reads: raftctl check shows which peers are unreachable, or have "
                + "a full or hanging disk")
    }

    static var storeResumed: LogLine {
        LogLine(.info, "storeResumed", [], "a majority saves entries again, so the store answers")
    }
}
