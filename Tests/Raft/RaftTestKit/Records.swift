import Raft

extension MembershipRecord {
    /// Returns the id of the disk that a peer starts out with.
    static func disk(of id: NodeID) -> UInt64 { 100 + id.number }

    static func member(_ id: NodeID) -> Member {
        Member(id, disk: disk(of: id), address: "host\(id.number):7001", priority: 1)
    }

    /// Returns a membership record with no change in progress, in which each peer has its original
    /// disk.
    static func of(_ ids: [NodeID] = [0, 1, 2], term: Term = 4, number: UInt64 = 1) -> Self {
        Self(clusterID: 7, version: .init(term, number), members: ids.map(member))
    }

    /// Returns the joint record for a change from this record's members to the peers with the given
    /// ids.
    func changing(to ids: [NodeID]) -> Self {
        var next = self
        next.replaceMembers(keeping: ids, adding: ids.filter { self[$0] == nil }.map(Self.member))
        return next
    }

    /// Returns the header that a member attaches to its messages after it has saved this record.
    func membershipHeader(of id: NodeID) -> MembershipHeader {
        MembershipHeader(
            disk: self[id]?.disk ?? Self.disk(of: id), clusterID: clusterID, version: version)
    }
}
