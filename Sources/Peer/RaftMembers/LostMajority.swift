package import Raft

/// The reply to an operator who asks for a recovery.
package enum RecoveryReply: Hashable, Sendable {
    case begins(MembershipRecord)
    /// The recovery is under way already, or was made for this very request.
    case underWay
    case refused(String)
}

// A recovery begins a new history, whose first election needs the vote of every remaining peer. So
// the peer with the best log wins, and no remaining peer still serves the old history.
extension MembersPolicy {
    /// Recovers without an operator if nothing can be lost, or if no old disk can come back.
    mutating func recoverUnattended(
        _ node: RaftNode, _ circumstances: Circumstances,
        using generator: inout some RandomNumberGenerator
    ) -> [Decision] {
        let file = circumstances.file
        guard hasListened(node, at: circumstances.now), node.mayVote, file.ids.min() == node.id,
            let old = node.record, case let outlook = Outlook(self, node, circumstances),
            let (isLossless, isNoneSilent) = outlook.lostMajority(of: old),
            isLossless || isNoneSilent
        else { return [] }
        guard file.mayBootstrap else { return reportRestraint(.awaitsRecover) }
        // A silent member may have gone on alone, with terms of its own.
        let record = outlook.recovery(
            from: old, as: isLossless ? .regrouping : .recovering,
            jumpsTerms: !(isLossless && isNoneSilent), using: &generator)
        return [.recover(record)]
    }

    /// Recovers because the operator says that these members are gone.
    ///
    /// `nil` stands for all members that the file lacks.
    package mutating func recover(
        gone: [NodeID]?, request: UInt64, _ node: RaftNode, _ circumstances: Circumstances,
        using generator: inout some RandomNumberGenerator
    ) -> RecoveryReply {
        guard let old = node.record else {
            return .refused(
                Phase(of: node) == .founding
                    ? "it has no data to recover from; see raftctl state"
                    : "its cluster is fixed; see raftctl members")
        }
        guard request != recoveryRequest else { return .underWay }
        noteSearch(of: node, circumstances.file, at: circumstances.now)
        let outlook = Outlook(self, node, circumstances)
        if let obstacle = outlook.obstacle(toDropping: gone, of: old) { return .refused(obstacle) }
        guard !canElect(node, at: circumstances.now) else {
            return old.isUnanimous ? .underWay : .refused("a majority is left")
        }
        recoveryRequest = request
        return .begins(
            outlook.recovery(from: old, as: .recovering, jumpsTerms: true, using: &generator))
    }

    /// Whether the members that answer are sure to elect a leader.
    ///
    /// A peer that has lost its log votes only for a log that may be gone with the majority.
    func canElect(_ node: RaftNode, at now: Instant) -> Bool {
        node.record?.membership().isQuorum { peer in
            isPresent(peer, to: node, at: now) && hasWholeLog(peer, node)
        } ?? true
    }

    /// Whether a peer's disk has every entry that it has acknowledged, as far as the peer has said.
    fileprivate func hasWholeLog(_ peer: NodeID, _ node: RaftNode) -> Bool {
        peer == node.id ? node.hasWholeLog : contacts[peer]?.probed?.reply.hasWholeLog != false
    }

    /// Adds to the node's reply what a peer must know before it recovers, or drops a damaged log.
    package func complete(_ reply: inout Probe.Reply, of node: RaftNode, at now: Instant) {
        guard let record = node.record else { return }
        // During a recovery, a new disk is a member before it has the log.
        if record.isUnanimous, reply.hasWholeLog != nil { reply.hasWholeLog = false }
        guard reply.isLeaderless else { return }
        if !node.hasWholeLog { reply.hasWholeLog = false }
        reply.opposesRecovery =
            livingMember(node, at: now) != nil || node.isMember && !hasListened(node, at: now)
    }
}

extension Outlook {
    /// How many earlier histories a record names; a peer that has missed more counts as foreign.
    private static let mostAncestors = 32

    /// How many lost members a record names: as many as a file can have.
    private static let mostLost = 101

    /// What is known about the missing majority; `nil` if none is missing, or if it is too early.
    ///
    /// `isLossless` says that the missing disks are too few to have committed anything. `isNoneSilent`
    /// says that another disk answers at the address of each of them.
    fileprivate func lostMajority(of record: MembershipRecord)
        -> (isLossless: Bool, isNoneSilent: Bool)?
    {
        func isPresent(_ peer: NodeID) -> Bool { policy.isPresent(peer, to: node, at: now) }
        func isKept(_ peer: NodeID) -> Bool { file.lists(peer) && isPresent(peer) }
        guard obstacleToRecovery == nil, file.mistake(after: record) == nil,
            !record.membership().isQuorum(where: isPresent)
        else { return nil }
        let isLossless =
            !record.isUnanimous && file.ids.allSatisfy { policy.hasWholeLog($0, node) }
            && [record.ids, record.nextIDs].allSatisfy { half in
                half.count { !isKept($0) || record[$0]?.part == .replacing } <= half.count / 2
            }
        // Behind routers, each file has addresses of its own, so a move does not show.
        let isBehindRouters = Set(file.ids.map { digest(of: $0)?.layout }).count == file.peers.count
        // The old disk of a member that the files have moved may still run at its old address.
        func isAccountedFor(_ peer: NodeID) -> Bool {
            let isInPlace =
                file[peer]?.address == record[peer]?.address
                && !circumstances.misplaced.contains(peer)
            return file.lists(peer) && (isKept(peer) || isBehindRouters || isInPlace)
        }
        return (isLossless, (record.ids + record.nextIDs).allSatisfy(isAccountedFor))
    }

    /// Why the cluster cannot go on without these members; `nil` if it can.
    fileprivate func obstacle(toDropping gone: [NodeID]?, of record: MembershipRecord) -> String? {
        let missing = record.members.filter { $0.votes && !file.lists($0.id) }.map(\.id)
        if let peer = gone?.first(where: file.lists) {
            return circumstances.refusal.map { "it has refused its new file: \($0)" }
                ?? "its file still has peer \(peer); write the new file, and reload"
        }
        if let peer = gone?.first(where: { record[$0] == nil }) {
            return "peer \(peer) is no member"
        }
        if let gone, !missing.allSatisfy(gone.contains) {
            let ids = missing.prefix(9).map(\.description).joined(separator: ", ")
            return "--gone must name all members that its file lacks: \(ids)"
        }
        let alive = missing.first { policy.wasHeard($0, by: node, at: now) }
        return obstacleToRecovery ?? alive.map { "peer \($0) answers" }
    }

    /// Why the peers of the file cannot recover now; `nil` if they can.
    private var obstacleToRecovery: String? {
        guard policy.isLeaderless else { return "it hears a leader" }
        guard file.lists(node.id) else { return "its file omits it" }
        guard node.storage != .damaged else { return "its log is damaged" }
        guard node.storage == .writable, node.isRecordSaved else {
            return "it cannot write its files"
        }
        guard !circumstances.isStateTooLarge else { return "its state is too large for a snapshot" }
        if let mistake = file.mistake(after: nil) { return mistake }
        if let member = policy.livingMember(node, at: now) {
            return "peer \(member.id) runs at \(member.address)"
        }
        if let obstacle = file.ids.lazy.compactMap(objection).first { return obstacle }
        return policy.hasListened(node, at: now)
            ? nil : "it has only just lost its leader, or started"
    }

    /// Why another peer of the file is not ready for a recovery; `nil` if it is.
    private func objection(of peer: NodeID) -> String? {
        guard peer != node.id else { return nil }
        guard let contact = policy.contacts[peer], let probed = contact.probed,
            now < probed.at + node.patience
        else { return "peer \(peer) does not answer" }
        guard probed.reply.isLeaderless else { return "peer \(peer) hears a leader" }
        guard !probed.reply.opposesRecovery else {
            return "peer \(peer) hears a missing member, or has only just started"
        }
        guard contact.file?.hasSameIDs(as: circumstances.digest) == true else {
            return "peer \(peer) has other ids in its file; reload it"
        }
        let isSame =
            contact.standing?.history == node.record?.history
            && contact.standing?.version == node.record?.version
        return isSame ? nil : "peer \(peer) knows other members"
    }

    /// How far terms jump, to lie above those that only the lost peers knew.
    ///
    /// The time is part of it, so that two survivors that recover in turn get different tokens.
    private var termJump: UInt64 {
        min(MembershipRecord.leastTermJump + min(circumstances.secondsSince2026, 1 << 32), 1 << 32)
    }

    /// The first record of a history that the peers of the file continue.
    fileprivate func recovery(
        from old: MembershipRecord, as phase: MembershipRecord.Phase, jumpsTerms: Bool,
        using generator: inout some RandomNumberGenerator
    ) -> MembershipRecord {
        let highest = policy.contacts.values.compactMap(\.probed?.reply.term)
            .reduce(node.durable.term, max)
        let term = Term(min(highest.number + (jumpsTerms ? termJump : 0), Term.last.number))
        var lost = old.members.filter { !file.lists($0.id) }.sorted { $0.votes && !$1.votes }
        for index in lost.indices { lost[index].part = .lost }
        var record = MembershipRecord(
            history: .random(in: MembershipRecord.numbers, using: &generator),
            version: .init(term, old.version.number + 1),
            members: (file.peers.compactMap(member) + lost.prefix(Self.mostLost))
                .sorted { $0.id < $1.id })
        record.ancestors = Array((old.ancestors + [old.history]).suffix(Self.mostAncestors))
        record.phase = phase
        return record
    }
}
