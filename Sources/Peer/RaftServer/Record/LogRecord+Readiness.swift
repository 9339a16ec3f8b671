internal import Raft

extension LogRecord {
    static func warmingHandOver(to successor: NodeID) -> LogRecord {
        LogRecord(
            .info, "warmingHandOver", [.other(successor)],
            "hands over to peer \(successor): that peer's standby is ready, and this one's is not")
    }
}
