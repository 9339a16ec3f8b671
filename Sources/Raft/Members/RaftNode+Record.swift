/// The result of comparing this peer's membership record with the record of another peer.
package enum MembershipRecordPrecedence: Hashable, Sendable {
    /// This peer should adopt the other peer's record.
    case adoptTheirs
    /// The other peer should adopt this peer's record.
    case sendOwn
    /// This peer is the leader, and should write its record again in the current term.
    ///
    /// The record's version then exceeds that of the other peer's record.
    case rewriteOwn
    /// Nothing needs to be done, because the records are equal or the other record does not matter.
    case neither
    /// The records belong to two different clusters, and neither cluster was recovered from the
    /// other.
    case differentClusters
}

// When a membership record may take effect. The rule numbers refer to "A change of the members" in
// <doc:Safety>.
extension RaftNode {
    // MARK: A leader's own record

    /// Whether this peer is the leader and has written the current membership record in its own
    /// term.
    ///
    /// A leader may replace only a record from its own term, so a new leader first writes its
    /// predecessor's record again (rule 2 in <doc:Safety>).
    package var hasOwnRecord: Bool {
        guard isLeader, let version = roster?.lastWritten?.version else { return false }
        return version == record?.version && version.term == durable.term
    }

    /// Returns whether the current membership record is committed, so that this leader may replace
    /// it with the next one.
    ///
    /// Three conditions carry the committed entries and the lease over to the next set of members.
    /// Each refers to a majority as the current record defines it:
    ///
    /// - A majority has saved the record.
    /// - A majority has caught up with the log.
    /// - A majority has answered a heartbeat since the quorums changed.
    ///
    /// Suppose that peers 1, 2 and 3 are being replaced by peers 3, 4 and 5, and that entry 10 was
    /// committed on peers 1 and 2 only. If the leader ended the joint consensus as soon as the
    /// joint record was saved, peers 4 and 5 could elect a leader that lacks entry 10. So the
    /// leader waits until two of peers 3, 4 and 5 have that entry.
    package func mayReplaceRecord(at now: Instant) -> Bool {
        guard hasOwnRecord, let roster, let lastWritten = roster.lastWritten,
            let leader = role.leader
        else { return false }
        // Rule 2: a majority must have saved the record in the term in which it was written.
        let isSaved = membership.isQuorum { peer in
            peer == id
                ? roster.isRecordSaved
                : roster.sender(peer)?.confirmedVersion == lastWritten.version
        }
        // Rule 3: a majority must have every entry that the log had when the record was written.
        let hasLog = lastIndexSavedByMajority(leader) >= lastWritten.index
        // Rule 4: a majority must have answered a later round of heartbeats, and the leases of
        // earlier leaders must have expired.
        let hasAnswered =
            lastRoundAnsweredByMajority(leader, at: now).map { $0 >= lastWritten.quorumChangeTime }
            ?? false
        return isSaved && hasLog && hasAnswered && now >= leader.leaseFreeFrom
            && leader.transfer == nil
    }

    /// Makes `next` the membership record and gives it a version in this leader's term, unless a
    /// safety rule forbids the change.
    mutating func writeRecord(_ next: MembershipRecord, _ step: inout Step) {
        guard isLeader, storage == .writable, mayWriteRecord(next, at: step.now) else { return }
        var next = next
        let isChange = next != record
        next.version = .init(durable.term, (record?.version.number ?? 0) + (isChange ? 1 : 0))
        roster?.lastWritten = .init(
            version: next.version, index: log.last.index,
            quorumChangeTime: next.phase == .settled ? .zero : step.now)
        switchToRecord(next, &step)
    }

    private func mayWriteRecord(_ next: MembershipRecord, at now: Instant) -> Bool {
        guard let record else {
            // The first record must not change the members. It only adds their disk ids.
            return next.phase == .settled && next.isWellFormed && next.ids == membership.members
                && next.hasVoter(id, disk: disk)
        }
        if next == record { return true }
        return record.canBeFollowed(by: next) && mayReplaceRecord(at: now)
    }

    // MARK: Records from other peers

    /// Compares the membership record of `peer` with this peer's own record, and returns which one
    /// should prevail.
    package func precedence(of theirs: MembershipRecord, at peer: NodeID)
        -> MembershipRecordPrecedence
    {
        guard let own = record else {
            // A peer with log entries never joins a cluster whose record does not list its disk.
            return theirs[id]?.disk == disk || !hasEntries ? .adoptTheirs : .differentClusters
        }
        if own.clusterID == theirs.clusterID, isLeader, theirs.version.term < durable.term {
            guard theirs.version > own.version else { return .neither }
            // A leader's own record prevails, just as its log does. The exception is a leader that
            // has missed a committed record, which is possible only if its disk was rolled back.
            return theirs.version.number > own.version.number + 1 ? .adoptTheirs : .rewriteOwn
        }
        if theirs.supersedes(own, at: id, disk: disk) { return .adoptTheirs }
        if own.supersedes(theirs, at: peer, disk: roster?.sender(peer)?.disk) {
            return .sendOwn
        }
        return own.clusterID == theirs.clusterID ? .neither : .differentClusters
    }

    /// Whether this peer's log has entries, or may have had some before it was damaged.
    package var hasEntries: Bool { log.last != .zero || storage == .damaged }

    /// Adopts a membership record from another peer or from a recovery, if it takes precedence over
    /// this peer's own record.
    ///
    /// The new quorums apply without waiting for any write, so this works even while the disk is
    /// failing.
    mutating func adoptRecord(_ next: MembershipRecord, _ step: inout Step) {
        guard roster != nil, precedence(of: next, at: id) == .adoptTheirs else { return }
        // Rule 5: a peer repeats a vote only if it cast that vote under its current record.
        isVoteRepeatable = false
        // Rule 6: an election takes place under a single record, so a new record ends it.
        restartCampaign(&step)
        // Rule 7: only a follower adopts another peer's record. A leader steps down first, or it
        // would count its old match indexes towards the new quorum.
        if isLeader {
            stepDown(.lostQuorum, &step)
            scheduleElection(replacing: id, &step)
        }
        switchToRecord(next, &step)
    }

    /// Switches to a membership record immediately, before the record is saved or committed.
    ///
    /// "Once a given server adds the new configuration entry to its log, it uses that configuration
    /// for all future decisions" (§6).
    private mutating func switchToRecord(_ next: MembershipRecord, _ step: inout Step) {
        let old = record
        roster?.record = next
        roster?.forgetFormerSenders()
        if next.clusterID != old?.clusterID { switchToClusterID(of: next, after: old, &step) }
        updateQuorums(&step)
        if mayHaveOutdatedMembers { grantVotingRightsIfMissing() }
    }

    /// Switches this peer to a new cluster id.
    ///
    /// That happens with its first membership record, and after a recovery from a lost majority.
    private mutating func switchToClusterID(
        of next: MembershipRecord, after old: MembershipRecord?, _ step: inout Step
    ) {
        for index in roster?.senders.indices ?? 0..<0 {
            roster?.senders[index].confirmedVersion = nil
        }
        if old != nil { leasePromise.forgetRelease() }
        if old != nil, !next.ancestors.isEmpty, storage == .writable {
            enterFirstTermOfCluster(in: next.version.term, &step)
        }
        // A disk that is new to this cluster stays silent until the record is saved. Otherwise,
        // after a restart, the peer would treat this cluster's entries as entries of its
        // previous cluster.
        guard !next.hasVoter(id, disk: disk), old == nil || log.last != .zero else { return }
        roster?.awaitsRecordSave = true
        stopLeadingOrCampaigning(&step)
    }

    // MARK: State that a record requires

    /// Updates this peer's term and voting rights to those that its membership record requires.
    ///
    /// Nothing changes while the disk is not writable.
    mutating func updateTermAndRightsFromRecord(_ step: inout Step) {
        guard let record, storage == .writable else { return }
        if awaitsRecordSave {
            guard roster?.savedClusterID == record.clusterID else { return }
            roster?.awaitsRecordSave = false
            grantVotingRightsIfMissing()
            // Stop following any leader from a cluster that this peer bootstrapped before it joined
            // this one.
            enterFirstTermOfCluster(in: record.version.term, &step)
        }
        // Rule 1: a peer that receives a record enters the record's term.
        if record.version.term > durable.term { becomeFollowerInTerm(record.version.term, &step) }
        guard record.phase == .recovering else { return }
        // In a recovery, lift the restrictions on voting. The log that this peer has been waiting
        // for may be lost for good, and the record's term is above any term in which the peer made
        // a promise. But if the peer lost its voting rights in a term after the record's, it has
        // also forgotten its vote in that term, so that floor stays.
        let floor = durable.votingRights?.floor ?? durable.term
        let rights =
            floor > membershipRecordTerm ? VotingRights(floor: floor, log: .zero) : .unlimited
        guard durable.votingRights != rights else { return }
        recovery = nil
        durable.narrowVotingRights(to: rights)
    }

    /// Grants full voting rights to this peer if it has none.
    ///
    /// This is safe because the membership record identifies voters by their disks. An empty disk
    /// has a new id, so no earlier vote can be attributed to it.
    private mutating func grantVotingRightsIfMissing() {
        recovery = nil
        isBootstrapping = false
        if durable.votingRights == nil { durable.grantVotingRights(.unlimited) }
    }

    private mutating func becomeFollowerInTerm(_ term: Term, _ step: inout Step) {
        stopLeadingOrCampaigning(&step)
        if term > durable.term { advance(to: term) }
        becomeFollower(&step)
    }

    /// Enters the first term under a new cluster id, and schedules an election.
    ///
    /// The peer acts as if it had just acknowledged a heartbeat, so the winner of the election
    /// waits until any lease from the previous cluster has expired.
    private mutating func enterFirstTermOfCluster(in term: Term, _ step: inout Step) {
        becomeFollowerInTerm(term, &step)
        leasePromise.enterCluster(at: step.now)
        failedElections = 0
        scheduleEarlyElection(after: nil, &step)
    }
}

extension MembershipRecord {
    /// Returns whether this record should replace the record `other`.
    ///
    /// `id` and `disk` identify the peer that holds `other`.
    fileprivate func supersedes(_ other: MembershipRecord, at id: NodeID, disk: UInt64?) -> Bool {
        if clusterID == other.clusterID { return version > other.version }
        if ancestors.contains(other.clusterID) { return true }
        guard ancestors == other.ancestors, hasVoter(id, disk: disk) else { return false }
        // Two leaders of the same fixed cluster have each written a first record. The later one
        // wins.
        if ancestors.isEmpty { return other.version.number == 1 && version > other.version }
        // Two peers have started the same recovery, and neither can win an election without the
        // other. The higher cluster id breaks the tie.
        return requiresUnanimity && other.requiresUnanimity && clusterID > other.clusterID
    }
}
