internal import Raft
internal import RaftWire

// A recovery begins a new history, whose first election needs the vote of every remaining peer. So
// the peer with the best log wins, and no remaining peer still serves the old history.
extension RaftServer {
    /// How far terms and indexes jump, to lie above those that only the lost peers knew.
    private static var jump: (terms: UInt64, indexes: UInt64) { (1_000_000, 1_000_000_000) }

    /// How many earlier histories a record names; a peer that has missed more counts as foreign.
    private static var mostAncestors: Int { 32 }

    /// Recovers without an operator if nothing can be lost, or if no old disk can come back.
    mutating func recoverUnattended(_ turn: inout Turn) {
        guard members.leaderlessSince != nil, let record = members.record, node.mayVote,
            settings.peers.map(\.id).min() == node.id, obstacleToRecovery(at: turn.now) == nil,
            !hasQuorum(record, at: turn.now)
        else { return }
        let (file, now) = (settings.file, turn.now)
        func isKept(_ peer: NodeID) -> Bool { file.lists(peer) && isPresent(peer, record, at: now) }
        let isLossless =
            !record.isUnanimous
            && [record.ids, record.nextIDs].allSatisfy { half in
                half.count { !isKept($0) || record[$0]?.part == .replacing } <= half.count / 2
            }
        // Behind routers, each file has addresses of its own, so a move does not show.
        let isBehindRouters =
            Set(file.peers.map { self.file(of: $0.id)?.layout }).count == file.peers.count
        // The old disk of a member that the files have moved may still run at its old address.
        func isAccountedFor(_ peer: NodeID) -> Bool {
            file.lists(peer)
                && (isKept(peer) || isBehindRouters
                    || settings.address(of: peer) == record[peer]?.address)
        }
        guard isLossless || (record.ids + record.nextIDs).allSatisfy(isAccountedFor) else { return }
        recover(from: record, isLossless: isLossless, &turn)
    }

    /// Recovers because the operator says that these members are gone; returns why not, if not.
    ///
    /// `nil` stands for all members that the file lacks.
    mutating func recover(gone: [NodeID]?, request: UInt64, _ turn: inout Turn) -> String? {
        guard let record = members.record else {
            return "its cluster is fixed; see raftctl members"
        }
        guard request != members.recoveryRequest else { return nil }
        let (file, now) = (settings.file, turn.now)
        let missing = record.members.filter { $0.votes && !file.lists($0.id) }.map(\.id)
        if let peer = gone?.first(where: file.lists) {
            return "its file still has peer \(peer); write the new file, and reload"
        }
        if let peer = gone?.first(where: { record[$0] == nil }) {
            return "peer \(peer) is no member"
        }
        if let gone, !missing.allSatisfy(gone.contains) {
            return
                "--gone must name all members that its file lacks: \(missing.prefix(9).map(\.self).listed)"
        }
        if let obstacle = obstacleToRecovery(at: now) { return obstacle }
        if let peer = missing.first(where: { wasHeard($0, at: now) }) {
            return "peer \(peer) answers"
        }
        guard !hasQuorum(record, at: now) else {
            return record.isUnanimous ? nil : "a majority is left"
        }
        members.recoveryRequest = request
        recover(from: record, isLossless: false, &turn)
        return nil
    }

    /// Why the peers of the file cannot recover now; `nil` if they can.
    private func obstacleToRecovery(at now: Instant) -> String? {
        guard let since = members.leaderlessSince else { return "it hears a leader" }
        guard settings.file.lists(node.id) else { return "its file omits it" }
        guard canSave, members.isSaved else { return "it cannot write its files" }
        guard !isSnapshotTooLarge else { return "its state is too large for a snapshot" }
        if let mistake = mistake(in: settings.file, after: members.record) { return mistake }
        for peer in settings.peers.map(\.id) where peer != node.id {
            guard let contact = members.contacts[peer], let probed = contact.probed,
                now < probed.at + patience
            else { return "peer \(peer) does not answer" }
            guard probed.reply.isLeaderless else { return "peer \(peer) hears a leader" }
            guard contact.file?.hasSameIDs(as: digest) == true else {
                return "peer \(peer) has other ids in its file; reload it"
            }
            guard contact.standing?.history == members.record?.history,
                contact.standing?.version == members.record?.version
            else { return "peer \(peer) knows other members" }
        }
        return now < since + patience ? "it has only just lost its leader, or started" : nil
    }

    private func wasHeard(_ peer: NodeID, at now: Instant) -> Bool {
        members.contacts[peer].map { now < $0.heard + patience } ?? false
    }

    /// Whether a member answers with its own disk.
    private func isPresent(_ peer: NodeID, _ record: MembershipRecord, at now: Instant) -> Bool {
        guard peer != node.id else {
            return node.mayVote && record.counts(peer, disk: members.disk)
        }
        return wasHeard(peer, at: now)
            && record.counts(peer, disk: members.contacts[peer]?.standing?.disk)
    }

    /// Whether enough members answer to elect a leader.
    func hasQuorum(_ record: MembershipRecord, at now: Instant) -> Bool {
        record.membership().isQuorum { isPresent($0, record, at: now) }
    }

    private mutating func recover(from old: MembershipRecord, isLossless: Bool, _ turn: inout Turn)
    {
        let file = settings.file
        let highest = members.contacts.values.compactMap(\.probed?.reply.term)
            .reduce(node.durable.term, max)
        let term = Term(min(highest.number + (isLossless ? 0 : Self.jump.terms), Term.last.number))
        var lost = old.members.filter { !file.lists($0.id) }.sorted { $0.votes && !$1.votes }
        for index in lost.indices { lost[index].part = .lost }
        var record = MembershipRecord(
            history: .random(in: Standing.numbers, using: &turn.generator),
            version: .init(term, old.version.number + 1),
            members: (file.peers.compactMap(member) + lost.prefix(101)).sorted { $0.id < $1.id })
        record.ancestors = Array((old.ancestors + [old.history]).suffix(Self.mostAncestors))
        record.phase = isLossless ? .regrouping : .recovering
        adopt(record, &turn)
        for peer in node.others { sendRecord(to: peer, &turn) }
    }

    /// Lets this peer vote for any log in a recovery, because the log that it waited for may be lost.
    mutating func voidPromises(_ turn: inout Turn) {
        guard let record = members.record, record.phase == .recovering, canSave, !members.isJoining,
            node.durable.term >= record.version.term, node.durable.votingRights != .unlimited
        else { return }
        step(.promisesVoid, &turn)
    }

    /// The members that a recovery has left behind, and that may still go on apart.
    var lostPeers: [NodeID] {
        guard let record = members.record, node.isLeader else { return [] }
        return record.members.filter { member in
            member.part == .lost && members.contacts[member.id]?.standing?.history != record.history
        }.map(\.id)
    }

    /// Replaces this leader's log by a snapshot far ahead, which replaces any log of a lost peer.
    mutating func skipAhead(_ turn: inout Turn) {
        step(.wholeLogCommitted, &turn)
        restoreNow(&turn)
        while replica?.backlog.isEmpty == false {
            turn.appliedBytes = 0
            applyBacklog(&turn)
        }
        guard let data = machine?.snapshot(), data.count <= Limits.snapshotBytes else { return }
        let index = LogIndex(node.log.last.index.number + Self.jump.indexes)
        let last = LogPosition(term: node.durable.term, index: index)
        step(.skippedAhead(Snapshot(last: last, data: data)), &turn)
    }
}
