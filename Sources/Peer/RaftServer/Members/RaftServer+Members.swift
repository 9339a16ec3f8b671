internal import RaftAuthentication
internal import Raft
internal import RaftWire

// Keeps the algorithm, the addresses, the keys and the disk in step with the file and the record.
extension RaftServer {
    /// How long a peer counts as answering after it was heard.
    var patience: Duration { node.timing.electionTimeout.upperBound }

    /// Whether this peer's answers count in every majority of its record, or of its file.
    var isMember: Bool {
        guard let record = members.record else { return true }
        guard record.counts(node.id, disk: members.disk) else { return false }
        return record[node.id]?.part == .voter || record[node.id]?.part == .leaving
    }

    /// The other members for which another disk has answered last.
    ///
    /// They are asked again and again, because a late datagram may come from a disk that is gone.
    var vacancies: [NodeID] { node.membership.vacancies.filter { $0 != node.id } }

    /// This peer's file and standing, as its datagrams show them.
    var introduction: ConfigurationDigest {
        var introduction = digest
        introduction.standing = members.standing
        return introduction
    }

    /// Does what is due: saves the record, asks the others, changes the members or recovers.
    mutating func advanceMembers(_ turn: inout Turn) {
        guard members.disk != nil else { return }
        let isLeaderless = node.isLeaderless(at: turn.now)
        if isLeaderless || members.seenTerm != node.durable.term { members.stir(at: turn.now) }
        guard members.isDue(at: turn.now) else { return }
        members.seenTerm = node.durable.term
        members.leaderlessSince = isLeaderless ? members.leaderlessSince ?? turn.now : nil
        enterTermOfRecord(&turn)
        voidPromises(&turn)
        yieldToRivals(&turn)
        changeMembers(&turn)
        recoverUnattended(&turn)
        saveRecord(&turn)
        askAround(&turn)
    }

    /// Probes the peers whose records or disks may be news, a few times a second.
    private mutating func askAround(_ turn: inout Turn) {
        let isListed = settings.peers.contains { $0.id == node.id }
        let isSearching =
            members.record != nil && members.leaderlessSince != nil && (isMember || isListed)
        let asked =
            isSearching ? node.others + node.learners : members.foreigners(at: turn.now)
        let (moving, unheard, lost) = (peers.moving, unheardPeers, lostPeers + vacancies)
        let isUrgent = isSearching || !members.isSaved || !(asked + moving + unheard).isEmpty
        guard isUrgent || !lost.isEmpty else { return members.nextRound = nil }
        // A failover is over before the first round.
        let pause = Duration.milliseconds(!isUrgent ? 1_000 : node.durable.isEmpty ? 100 : 250)
        guard let due = members.nextRound, due <= turn.now + pause else {
            return members.nextRound = turn.now + pause
        }
        guard turn.now >= due else { return }
        members.nextRound = turn.now + pause
        guard repair == nil else { return }
        for peer in Set(asked + lost).sorted() where !moving.contains(peer) { probe(peer, &turn) }
        for peer in moving {
            for endpoint in peers.everyEndpoint(of: peer) { probe(peer, at: endpoint, &turn) }
        }
        askBeforeFounding(unheard, &turn)
    }

    // MARK: The record

    /// Uses a record from now on.
    mutating func adopt(_ record: MembershipRecord, _ turn: inout Turn) {
        let old = members.record
        members.record = record
        members.stir(at: turn.now)
        if record.history != old?.history {
            members.founding = FoundingQuestions()
            for peer in members.contacts.keys {
                members.contacts[peer]?.foreignUntil = .zero
                members.contacts[peer]?.confirmed = nil
            }
        }
        if old == nil, !record.counts(node.id, disk: members.disk) { members.isJoining = true }
        if let old, record.history != old.history, !record.ancestors.isEmpty {
            turn.note(.recovered(record))
            if canSave { step(.entered(record.version.term, isNewHistory: true), &turn) }
        }
        if record.members != old?.members {
            turn.note(.members(record, after: old, at: node.id, disk: members.disk))
        }
        yieldToRivals(&turn)
        if let file = members.nextFile.take() { use(file, &turn) }
        if record.members != old?.members { updateDirectory(&turn) }
        updateNode(&turn)
        if node.isDoubtingMembers { step(.joined, &turn) }
        enterTermOfRecord(&turn)
    }

    /// No leader may come after a record with an earlier term than the record's own.
    private mutating func enterTermOfRecord(_ turn: inout Turn) {
        guard let term = members.record?.version.term, term > node.durable.term, canSave,
            !members.isJoining
        else { return }
        step(.entered(term, isNewHistory: false), &turn)
    }

    private mutating func yieldToRivals(_ turn: inout Turn) {
        let isBarred =
            members.isJoining || members.founding.isHeld(at: turn.now)
            || mayBeOutgrown(at: turn.now)
            || members.contacts.values.contains { $0.isRival && $0.isForeign(at: turn.now) }
        if isBarred { members.stir(at: turn.now) }
        if isBarred != node.isBarred { step(.barred(isBarred), &turn) }
    }

    /// Whether this peer has just started as the only member, and others may have a newer record.
    ///
    /// A directory from a backup would otherwise lead at once, and undo their changes.
    func mayBeOutgrown(at now: Instant) -> Bool {
        guard now < members.unsureUntil, let record = members.record,
            record.ids == [node.id], record.phase == .settled
        else { return false }
        return node.learners.contains { peer in
            guard let standing = members.contacts[peer]?.standing else { return true }
            return standing.history == record.history
                && standing.version.map { $0 > record.version } ?? true
        }
    }

    private mutating func saveRecord(_ turn: inout Turn) {
        guard !members.isSaved, members.saving == nil, repair == nil,
            turn.now >= members.nextSave ?? turn.now
        else { return }
        members.saving = members.record
        turn.output.actions.record = members.record?.bytes
    }

    /// Notes the end of a save, and tells the leader.
    mutating func noteRecordSaved(failure: String?, _ turn: inout Turn) {
        guard let record = members.saving.take() else { return }
        members.stir(at: turn.now)
        if let failure {
            if members.nextSave == nil { turn.note(.membersUnsaved(failure)) }
            return members.nextSave = turn.now + .seconds(1)
        }
        (members.saved, members.nextSave) = (record, nil)
        if members.isJoining { join(&turn) }
        if let leader = node.leader, leader != node.id { probe(leader, &turn) }
    }

    /// Begins as a newcomer, whose disk has promised nothing in this history.
    mutating func join(_ turn: inout Turn) {
        members.isJoining = false
        memory = MemoryKeeper(ClusterMemory(), restoring: .empty, others: [], at: turn.now)
        step(.joined, &turn)
        // A leader of this peer's own founding is not the leader of the history.
        step(.entered(members.record?.version.term ?? .zero, isNewHistory: true), &turn)
        yieldToRivals(&turn)
    }

    // MARK: The file

    /// Applies a reloaded file, unless it cannot be right.
    mutating func reload(_ change: ConfigurationChange, _ turn: inout Turn) {
        var change = change
        turn.output.actions.logLevel = change.logLevel
        guard let file = change.file else { return turn.note(.configurationRead(change)) }
        members.nextFile = nil
        // The record of a peer without a leader may be outdated.
        let known = node.isLeaderless(at: turn.now) ? nil : members.record
        if file == settings.file {
            change.file = nil
        } else if let mistake = mistake(in: file, after: known) {
            return turn.note(.configurationRefused(mistake))
        } else if members.record == nil, !node.durable.isEmpty || !file.lists(node.id),
            Set(file.peers.map(\.id)) != Set(settings.peers.map(\.id))
        {
            (members.nextFile, change.file) = (file, nil)
            if !change.restartKeys.contains("peers") { change.restartKeys.append("peers") }
        } else {
            use(file, &turn)
        }
        turn.note(.configurationRead(change))
    }

    /// Why a file can never become the membership; `nil` if it can.
    func mistake(in file: ClusterFile, after record: MembershipRecord?) -> String? {
        guard file.peers.contains(where: { $0.priority > 0 }) else {
            return "all peers of the file have priority 0, so none of them could lead"
        }
        guard let record,
            !(record.ids + record.nextIDs).contains(where: file.lists)
        else { return nil }
        return "the file keeps none of the members; change them in two steps"
    }

    private mutating func use(_ file: ClusterFile, _ turn: inout Turn) {
        if file.isProbing != settings.timing.isProbing { step(.probing(file.isProbing), &turn) }
        settings.file = file
        digest = settings.digest
        members.stir(at: turn.now)
        updateDirectory(&turn)
        updateNode(&turn)
    }

    // MARK: What follows from both

    /// Tells the algorithm whose votes count, as far as that depends on ids.
    mutating func updateNode(_ turn: inout Turn) {
        let (membership, learners) = quorums
        health.isRemoved = members.record?[node.id]?.votes == false
        guard membership != node.membership || learners != node.learners else { return }
        step(.members(membership, learners: learners), &turn)
    }

    /// The members without those for which another disk answers, and the peers that only get the log.
    var quorums: (membership: Membership, learners: [NodeID]) {
        guard let record = members.record else { return (settings.membership, []) }
        var (vacancies, priorities) = ([NodeID](), [NodeID: Int]())
        for member in record.members where member.votes {
            let isOwn = member.id == node.id
            let heard = members.contacts[member.id].map { $0.standing?.disk } ?? member.disk
            if (isOwn ? members.disk : heard) != member.disk { vacancies.append(member.id) }
            let isOnItsWay =
                member.part == .leaving && !(isOwn && members.mark?.keepsLeading == true)
            priorities[member.id] =
                isOnItsWay
                ? 0 : settings.peers.first { $0.id == member.id }?.priority ?? member.priority
        }
        let membership = record.membership(vacancies: vacancies, priorities: priorities)
        let learners = Set(settings.peers.map(\.id) + vacancies).filter { peer in
            peer != node.id && !membership.contains(peer)
        }
        return (membership, learners.sorted())
    }

    private mutating func updateDirectory(_ turn: inout Turn) {
        peers.update(listed: settings.peers, members.record, without: node.id, at: turn.now)
        members.contacts = members.contacts.filter { peers.ids.contains($0.key) }
        trust.authenticator?.replacePeers(peers.ids.map(\.number), using: &turn.secrets)
    }

    /// The reply to GetMembers; `nil` if the record has no such piece.
    func membersPage(from offset: Int?) -> MembersPage? {
        guard let offset else { return .first(introduction, waitingFor: members.wait?.reason) }
        let size = MembershipRecord.pieceBytes
        guard let bytes = members.record?.bytes, offset < bytes.count, offset.isMultiple(of: size)
        else { return nil }
        return .piece(Piece(of: bytes, at: offset, in: size))
    }
}

extension ClusterFile {
    func lists(_ id: NodeID) -> Bool { peers.contains { $0.id == id } }
}
