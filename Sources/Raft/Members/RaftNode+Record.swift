/// What a peer does about the record of another peer.
package enum Precedence: Hashable, Sendable {
    /// It takes the other record.
    case theirs
    /// The other peer should take this one's.
    case own
    /// It leads, and writes its own record again, so that its record has the later term.
    case ownAgain
    /// Both are the same, or the other one is of no consequence.
    case neither
    /// They belong to two histories, neither of which continues the other.
    case apart
}

// When a record may take effect. The numbered rules are those of <doc:Safety>.
extension RaftNode {
    // MARK: A leader's own record

    /// Whether this leader has written its record itself.
    ///
    /// Rule 2: "A leader replaces only a record of its own term, so it first writes its predecessor's
    /// record again."
    package var hasOwnRecord: Bool {
        guard isLeader, let version = roster?.written?.version else { return false }
        return version == record?.version && version.term == durable.term
    }

    /// Whether this leader may replace its record by another one.
    package func mayReplaceRecord(at now: Instant) -> Bool {
        guard hasOwnRecord, let roster, let written = roster.written, let leader = role.leader
        else { return false }
        // Rule 2: "A majority must have saved that record in that term."
        let isSaved = membership.isQuorum { peer in
            peer == id ? roster.isSaved : roster.sender(peer)?.confirmed == written.version
        }
        // Rule 3: "That majority must have the log as it was when the record was written."
        let hasLog = replicatedByMajority(leader) >= written.index
        // Rule 4: "It must have answered a later round of heartbeats, and the leases of earlier
        // leaders must be over."
        let hasAnswered = answeredByMajority(leader, at: now).map { $0 >= written.since } ?? false
        return isSaved && hasLog && hasAnswered && now >= leader.leaseFreeFrom
            && leader.transfer == nil
    }

    /// Uses a record in this leader's term, unless a rule forbids that; the node sets its version.
    mutating func write(_ next: MembershipRecord, _ step: inout Step) {
        guard isLeader, storage == .writable, mayWrite(next, at: step.now) else { return }
        var next = next
        let isChange = next != record
        next.version = .init(durable.term, (record?.version.number ?? 0) + (isChange ? 1 : 0))
        roster?.written = .init(
            version: next.version, index: log.last.index,
            since: next.phase == .settled ? .zero : step.now)
        use(next, &step)
    }

    private func mayWrite(_ next: MembershipRecord, at now: Instant) -> Bool {
        guard let record else {
            // The first record only names the disks of the fixed members.
            return next.phase == .settled && next.isWellFormed && next.ids == membership.members
                && next.counts(id, disk: disk)
        }
        return next == record || record.isNeighbour(of: next) && mayReplaceRecord(at: now)
    }

    // MARK: Any other record

    /// What this peer does about the record that another one has.
    package func precedence(of theirs: MembershipRecord, at peer: NodeID) -> Precedence {
        guard let own = record else {
            // "A peer with entries never joins a history in which it had no part."
            return theirs[id]?.disk == disk || !hasEntries ? .theirs : .apart
        }
        if own.history == theirs.history, isLeader, theirs.version.term < durable.term {
            guard theirs.version > own.version else { return .neither }
            // A leader's own record wins, as its own log does. But a peer that has missed a committed
            // record leads only if its disk went back.
            return theirs.version.number > own.version.number + 1 ? .theirs : .ownAgain
        }
        if theirs.supersedes(own, at: id, disk: disk) { return .theirs }
        if own.supersedes(theirs, at: peer, disk: roster?.sender(peer)?.disk) { return .own }
        return own.history == theirs.history ? .neither : .apart
    }

    /// Whether this peer's log has entries, or had them before it was damaged.
    package var hasEntries: Bool { log.last != .zero || storage == .damaged }

    /// Uses a record that this peer has not written as the leader, if it has precedence.
    ///
    /// This saves nothing before it counts anew, so it also holds while the disk fails.
    mutating func take(_ next: MembershipRecord, _ step: inout Step) {
        guard roster != nil, precedence(of: next, at: id) == .theirs else { return }
        // Rule 5: "A peer repeats a vote only if it cast it under its present record."
        isVoteRepeatable = false
        // Rule 6: "Another record ends a campaign."
        restartCampaign(&step)
        // Rule 7: "Only a follower takes a record from another peer. A leader steps down first."
        if isLeader {
            stepDown(.lostQuorum, &step)
            stand(after: id, &step)
        }
        use(next, &step)
    }

    /// "Once a given server adds the new configuration entry to its log, it uses that configuration
    /// for all future decisions" (§6).
    private mutating func use(_ next: MembershipRecord, _ step: inout Step) {
        let old = record
        roster?.record = next
        roster?.forgetFormerSenders()
        if next.history != old?.history { enterHistory(of: next, after: old, &step) }
        recount(&step)
        if isDoubtingMembers { trustOwnDisk() }
    }

    private mutating func enterHistory(
        of next: MembershipRecord, after old: MembershipRecord?, _ step: inout Step
    ) {
        for index in roster?.senders.indices ?? 0..<0 { roster?.senders[index].confirmed = nil }
        if old != nil, !next.ancestors.isEmpty, storage == .writable {
            beginHistory(in: next.version.term, &step)
        }
        // After a restart, such a disk would otherwise take this history's entries for its old one's.
        guard !next.counts(id, disk: disk), old == nil || log.last != .zero else { return }
        roster?.awaitsRecordSave = true
        withdraw(&step)
    }

    // MARK: What a record asks of the disk

    /// Saves what follows from the record, as soon as this peer can save.
    mutating func followRecord(_ step: inout Step) {
        guard let record, storage == .writable else { return }
        if awaitsRecordSave {
            guard roster?.savedHistory == record.history else { return }
            roster?.awaitsRecordSave = false
            trustOwnDisk()
            // A leader of this peer's own founding is not the leader of the history.
            beginHistory(in: record.version.term, &step)
        }
        // Rule 1: "A peer that gets a record enters its term."
        if record.version.term > durable.term { enter(record.version.term, &step) }
        guard record.phase == .recovering else { return }
        // The log that this peer waits for may be lost, and the record's term lies above its promises.
        // But if it lost its rights in a later term, its vote in that term went with them.
        let floor = durable.votingRights?.floor ?? durable.term
        let rights = floor > recordTerm ? VotingRights(floor: floor, log: .zero) : .unlimited
        guard durable.votingRights != rights else { return }
        recovery = nil
        durable.narrowVotingRights(to: rights)
    }

    /// Takes full voting rights: "An empty disk has a new id, so it has forgotten nothing".
    private mutating func trustOwnDisk() {
        recovery = nil
        isBootstrapping = false
        if durable.votingRights == nil { durable.grantVotingRights(.unlimited) }
    }

    private mutating func enter(_ term: Term, _ step: inout Step) {
        withdraw(&step)
        if term > durable.term { advance(to: term) }
        becomeFollower(&step)
    }

    /// Enters the first term of a history: "The winner waits for the longest lease".
    private mutating func beginHistory(in term: Term, _ step: inout Step) {
        enter(term, &step)
        lastAcknowledged = step.now
        failedElections = 0
        let turn = turn(after: nil, &step)
        role.follower?.timer.turn = turn
    }
}

extension MembershipRecord {
    /// Whether the peer with this id and disk should replace its `other` record by this one.
    fileprivate func supersedes(_ other: MembershipRecord, at id: NodeID, disk: UInt64?) -> Bool {
        if history == other.history { return version > other.version }
        if ancestors.contains(other.history) { return true }
        guard ancestors == other.ancestors, counts(id, disk: disk) else { return false }
        // Two leaders of one fixed cluster have each written a first record.
        if ancestors.isEmpty { return other.version.number == 1 && version > other.version }
        // Two peers have begun the same recovery, and neither could win without the other.
        return isUnanimous && other.isUnanimous && history > other.history
    }
}
