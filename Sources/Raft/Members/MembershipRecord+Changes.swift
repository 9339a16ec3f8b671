// The members change by joint consensus (§6): "the cluster first switches to a transitional
// configuration we call joint consensus; once the joint consensus has been committed, the system
// then transitions to the new configuration."
//
//     settled ── replaceDisk, replaceMembers ──▶ joint ── recordAfterChange(keepingNew:) ──▶ settled
//
// The functions in this file only compute records. `RaftNode+Record.swift` decides when a record
// may take effect.
extension MembershipRecord {
    /// Starts a joint consensus that transfers a member's vote to a new disk.
    ///
    /// The new disk counts only towards the majority of the new members. For the majority of the
    /// old members, the member is treated as not responding.
    package mutating func replaceDisk(of id: NodeID, by disk: UInt64) {
        guard let index = members.firstIndex(where: { $0.id == id && $0.isVoting }) else { return }
        members[index].disk = disk
        members[index].status = .replacing
        phase = .joint
    }

    /// Starts a joint consensus whose new members are the `staying` peers and the `newcomers`.
    ///
    /// A peer that stays keeps its disk id. Members that an earlier change removed are dropped from
    /// the record.
    ///
    /// The joint phase is needed because the peers cannot all switch at the same instant. Suppose
    /// that a cluster of peers 1, 2 and 3 switched directly to peers 1 to 5. While peers 1 and 2
    /// still use the old record, they can elect peer 1 with two of three votes. In the same term,
    /// peers 3, 4 and 5 can elect peer 5 with three of five votes. Under the joint record, peer 5
    /// also needs two of the old members, so it needs the vote of peer 1 or peer 2, and only one
    /// candidate can win.
    package mutating func replaceMembers(keeping staying: [NodeID], adding newcomers: [Member]) {
        members.removeAll { former in
            if former.status == .removed { return true }
            return !former.isVoting && newcomers.contains { $0.id == former.id }
        }
        for index in members.indices where members[index].isVoting {
            if !staying.contains(members[index].id) { members[index].status = .leaving }
        }
        for var newcomer in newcomers {
            newcomer.status = .joining
            members.append(newcomer)
        }
        members.sort { $0.id < $1.id }
        if hasMembersInTransition { phase = .joint }
    }

    /// Returns the membership record that ends a joint consensus or a recovery from a lost
    /// majority.
    ///
    /// If `keepingNew` is false, the change is abandoned and the old members remain. Either choice
    /// is safe once the joint record is committed. A majority of the old members and a majority of
    /// the new members then both have every committed entry.
    package func recordAfterChange(keepingNew: Bool) -> MembershipRecord {
        let dropped: Member.VotingStatus = keepingNew ? .leaving : .joining
        var next = self
        next.phase = .settled
        for index in members.indices where members[index].isVoting {
            next.members[index].status = members[index].status == dropped ? .removed : .voter
        }
        return next
    }

    /// Returns whether a leader may replace this record directly with `next`.
    ///
    /// Every majority of a record must overlap every majority of the next record. So when the
    /// voters change, one of the two records must be joint. Addresses and priorities do not affect
    /// majorities, and can change without a joint record.
    package func canBeFollowed(by next: MembershipRecord) -> Bool {
        guard next.clusterID == clusterID, next.ancestors == ancestors, next.isWellFormed else {
            return false
        }
        guard phase == .settled else {
            return next == recordAfterChange(keepingNew: true)
                || next == recordAfterChange(keepingNew: false)
        }
        return !next.requiresUnanimity && next.ids == ids
            && ids.allSatisfy { next[$0]?.disk == self[$0]?.disk || next[$0]?.status == .replacing }
    }

    /// Whether the record is internally consistent.
    ///
    /// The ids must be sorted and unique. There must be at least one old member and one new member.
    /// The old and the new members must differ in a joint record, and must be the same in any other
    /// record.
    package var isWellFormed: Bool {
        zip(members, members.dropFirst()).allSatisfy { $0.id < $1.id } && !ids.isEmpty
            && !nextIDs.isEmpty && hasMembersInTransition == (phase == .joint)
    }

    /// Whether any member is joining, leaving or having its disk replaced.
    private var hasMembersInTransition: Bool {
        members.contains { $0.isVoting && $0.status != .voter }
    }
}
