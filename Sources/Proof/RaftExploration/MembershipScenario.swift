import Raft

extension Explorer {
    /// A kind of membership change that the explorer can check.
    ///
    /// Any leader may try to take the next step of the change at any time.
    package enum MembershipScenario: String, Hashable, Sendable, CaseIterable {
        /// The peer with the highest id joins the cluster, and peer 1 leaves it.
        case peer
        /// The peer with the highest id loses its disk, and its new disk replaces the old one as a
        /// voter.
        case disk
    }
}

extension Explorer.MembershipScenario {
    /// Returns the id of the disk that a peer has after it has lost `incarnation` disks.
    static func diskID(of id: NodeID, incarnation: Int) -> UInt64 {
        id.number + 100 * UInt64(incarnation)
    }

    /// Returns the membership record that all peers start with.
    func initialMembershipRecord(among ids: [NodeID]) -> MembershipRecord {
        let members = ids.dropLast(self == .peer ? 1 : 0).map(Self.member)
        return MembershipRecord(clusterID: 1, version: .init(.zero, 1), members: members)
    }

    /// Returns the membership records that the explorer asks a leader to write after `record`.
    ///
    /// The explorer does not wait for a safe moment to ask. The node itself must refuse to write a
    /// record too early, and the exploration checks that it does.
    func nextMembershipRecords(after record: MembershipRecord, lastPeer: NodeID)
        -> [MembershipRecord]
    {
        guard record.phase == .settled else {
            return [
                record, record.recordAfterChange(keepingNew: true),
                record.recordAfterChange(keepingNew: false),
            ]
        }
        guard record.version.number == 1 else { return [record] }
        var joint = record
        switch self {
        case .peer:
            joint.replaceMembers(
                keeping: Array(record.ids.dropFirst()), adding: [Self.member(lastPeer)])
        case .disk: joint.replaceDisk(of: lastPeer, by: Self.diskID(of: lastPeer, incarnation: 1))
        }
        return [record, joint]
    }

    private static func member(_ id: NodeID) -> MembershipRecord.Member {
        .init(
            id, disk: diskID(of: id, incarnation: 0), address: "",
            priority: Membership.defaultPriority)
    }
}
