package import Raft

extension MembershipRecord {
    /// Returns whether the cluster has removed the machine that runs the peer `id` with this disk
    /// at this address, or has given its id to another machine.
    ///
    /// A new disk at a member's current address does not count, because it is about to get the
    /// vote.
    package func hasRemoved(_ id: NodeID, disk: UInt64?, at address: String?) -> Bool {
        guard let member = self[id] else { return false }
        let isAtFormerAddress = address != nil && member.formerAddress == address
        return !member.isVoting || (member.disk != disk && isAtFormerAddress)
    }
}
