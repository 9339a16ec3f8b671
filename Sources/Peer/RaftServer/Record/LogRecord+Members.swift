internal import Raft
internal import RaftWire

// Messages about the members and their history.
extension LogRecord {
    /// The line about a new record, as the peer with this id and disk sees it.
    static func members(
        _ record: MembershipRecord, after old: MembershipRecord?, at id: NodeID, disk: UInt64?
    ) -> LogRecord {
        if old?.counts(id, disk: disk) == true, !record.counts(id, disk: disk) {
            return .removed(from: record)
        }
        return record.phase == .joint ? .membersChange(record) : .members(record)
    }

    private static func members(_ record: MembershipRecord) -> LogRecord {
        let ids = record.ids.listed
        return LogRecord(.info, "members", [.text("members", ids)], "the members are \(ids)")
    }

    private static func membersChange(_ record: MembershipRecord) -> LogRecord {
        let (old, new) = (record.ids.listed, record.nextIDs.listed)
        let replaced = record.members.filter { $0.part == .replacing }.map(\.id)
        return LogRecord(
            .info, "membersChange", [.text("members", old), .text("wanted", new)],
            "the members change from \(old) to \(new)"
                + (replaced.isEmpty ? "" : ", with a new disk for \(replaced.asPeers)"))
    }

    static func removed(from record: MembershipRecord) -> LogRecord {
        let ids = record.nextIDs.listed
        return LogRecord(
            .warning, "removed", [.text("members", ids)],
            "this peer was removed, or another disk has its id: the members are \(ids). It keeps its "
                + "data, and neither votes nor leads; you can stop it")
    }

    static func membersWait(_ reason: String) -> LogRecord {
        LogRecord(
            .warning, "membersWait", [.detail(reason)], "a change of the members waits: \(reason)")
    }

    static func membersUnsaved(_ reason: String) -> LogRecord {
        LogRecord(
            .warning, "membersUnsaved", [.detail(reason)],
            "cannot save the members, so a change of them may have to wait; retrying: \(reason)")
    }

    static func recovered(_ record: MembershipRecord) -> LogRecord {
        let ids = record.ids.listed
        return LogRecord(
            .warning, "recovered", [.text("members", ids), .term(record.version.term)],
            "the majority was lost, and the cluster goes on with the members \(ids)"
                + (record.phase == .regrouping
                    ? "; nothing is lost" : "; changes that only the lost disks had are gone"))
    }

    static func otherHistory(_ peer: NodeID, yields: Bool) -> LogRecord {
        LogRecord(
            .error, "otherHistory", [.other(peer)],
            "peer \(peer) has another history than this peer, so they exchange no entries"
                + (yields ? ", and this peer neither votes nor leads" : "")
                + "; raftctl state says how to keep either")
    }

    static func awaitsElder(_ peer: NodeID) -> LogRecord {
        LogRecord(
            .warning, "foundingHeld", [.other(peer)],
            "founds no cluster, because peer \(peer) already belongs to one; give that peer the new "
                + "cluster.json, and reload it")
    }

    static func earlierVersion(_ peer: NodeID) -> LogRecord {
        LogRecord(
            .error, "earlierVersion", [.other(peer)],
            "peer \(peer) runs an earlier version, which cannot join a cluster that has recorded its "
                + "members; upgrade it")
    }
}
