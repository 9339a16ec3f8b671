// Joint consensus (§6): "the cluster first switches to a transitional configuration we call joint
// consensus; once the joint consensus has been committed, the system then transitions to the new
// configuration."
//
//     settled ── replaceDisk, replaceMembers ──▶ joint ── settled(keepingNew:) ──▶ settled
//
// These functions only compute records. `RaftNode+Record.swift` says when one may take effect.
extension MembershipRecord {
    /// Begins to give a member's vote to a new disk; among the old members, its place is silent.
    package mutating func replaceDisk(of id: NodeID, by disk: UInt64) {
        guard let index = members.firstIndex(where: { $0.id == id && $0.votes }) else { return }
        members[index].disk = disk
        members[index].part = .replacing
        phase = .joint
    }

    /// Begins to make these peers the members; a peer that stays keeps its disk.
    ///
    /// The record forgets the members that the previous change has removed.
    package mutating func replaceMembers(keeping staying: [NodeID], adding newcomers: [Member]) {
        members.removeAll { former in
            former.part == .removed || !former.votes && newcomers.contains { $0.id == former.id }
        }
        for index in members.indices where members[index].votes {
            if !staying.contains(members[index].id) { members[index].part = .leaving }
        }
        for var newcomer in newcomers {
            newcomer.part = .joining
            members.append(newcomer)
        }
        members.sort { $0.id < $1.id }
        if hasTwoHalves { phase = .joint }
    }

    /// The record that ends a joint consensus or a recovery.
    ///
    /// "A leader ends a committed joint record with either half, because both have everything."
    package func settled(keepingNew: Bool) -> MembershipRecord {
        let dropped: Member.Part = keepingNew ? .leaving : .joining
        var next = self
        next.phase = .settled
        for index in members.indices where members[index].votes {
            next.members[index].part = members[index].part == dropped ? .removed : .voter
        }
        return next
    }

    /// Whether a leader may replace this record by another one.
    ///
    /// "Any majority of a record shares a peer with any majority of the next one, because one of the
    /// two is joint." No quorum has addresses or priorities, so they need no joint record.
    package func isNeighbour(of next: MembershipRecord) -> Bool {
        guard next.history == history, next.ancestors == ancestors, next.isWellFormed else {
            return false
        }
        guard phase == .settled else {
            return next == settled(keepingNew: true) || next == settled(keepingNew: false)
        }
        return !next.isUnanimous && next.ids == ids
            && ids.allSatisfy { next[$0]?.disk == self[$0]?.disk || next[$0]?.part == .replacing }
    }

    /// Whether no id occurs twice, no half is empty, and only a joint record has two halves.
    package var isWellFormed: Bool {
        zip(members, members.dropFirst()).allSatisfy { $0.id < $1.id } && !ids.isEmpty
            && !nextIDs.isEmpty && hasTwoHalves == (phase == .joint)
    }

    private var hasTwoHalves: Bool { members.contains { $0.votes && $0.part != .voter } }
}
