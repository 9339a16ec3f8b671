import Raft

extension MembershipRecord {
    /// The first disk of a peer.
    static func disk(of id: NodeID) -> UInt64 { 100 + id.number }

    static func member(_ id: NodeID) -> Member {
        Member(id, disk: disk(of: id), address: "host\(id.number):7001", priority: 1)
    }

    /// A settled record of these peers with their first disks.
    static func of(_ ids: [NodeID] = [0, 1, 2], term: Term = 4, number: UInt64 = 1) -> Self {
        Self(clusterID: 7, version: .init(term, number), members: ids.map(member))
    }

    /// The joint record from these members to those.
    func changing(to ids: [NodeID]) -> Self {
        var next = self
        next.replaceMembers(keeping: ids, adding: ids.filter { self[$0] == nil }.map(Self.member))
        return next
    }

    /// What a member that has saved this record says about itself.
    func standing(of id: NodeID) -> MembershipHeader {
        MembershipHeader(
            disk: self[id]?.disk ?? Self.disk(of: id), clusterID: clusterID, version: version)
    }
}
