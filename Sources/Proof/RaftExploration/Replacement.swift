import Raft

extension Explorer {
    /// The change of the members that every leader may drive, at any time.
    package enum Replacement: String, Hashable, Sendable, CaseIterable {
        /// The last peer joins, and the first one leaves.
        case peer
        /// The last peer loses its disk, and a new disk gets its vote.
        case disk
    }
}

extension Explorer.Replacement {
    static func disk(of id: NodeID, incarnation: Int) -> UInt64 {
        id.number + 100 * UInt64(incarnation)
    }

    /// The record that all these peers begin with.
    func firstRecord(among ids: [NodeID]) -> MembershipRecord {
        let members = ids.dropLast(self == .peer ? 1 : 0).map(Self.member)
        return MembershipRecord(history: 1, version: .init(.zero, 1), members: members)
    }

    /// The records that a leader is ordered to write; only the node decides whether it is too early.
    func records(after record: MembershipRecord, last: NodeID) -> [MembershipRecord] {
        guard record.phase == .settled else {
            return [record, record.settled(keepingNew: true), record.settled(keepingNew: false)]
        }
        guard record.version.number == 1 else { return [record] }
        var joint = record
        switch self {
        case .peer:
            joint.replaceMembers(
                keeping: Array(record.ids.dropFirst()), adding: [Self.member(last)])
        case .disk: joint.replaceDisk(of: last, by: Self.disk(of: last, incarnation: 1))
        }
        return [record, joint]
    }

    private static func member(_ id: NodeID) -> MembershipRecord.Member {
        .init(
            id, disk: disk(of: id, incarnation: 0), address: "",
            priority: Membership.defaultPriority)
    }
}
