extension RaftNode {
    /// AppendEntries, receiver implementation (Figure 2).
    mutating func handleAppendEntries(
        _ request: AppendEntries, from peer: NodeID, _ step: inout Step
    ) {
        guard request.term == durable.term else {
            // "1. Reply false if term < currentTerm (§5.1)."
            return answer(false, to: peer, &step)
        }
        guard !isLeader, leader == nil || leader == peer, !contradictsCommitted(request) else {
            return step.observe(.contradicted(by: peer, request.term))
        }
        follow(peer, request.cause, &step)
        noteRoundTrip(request.roundTrip)
        role.follower?.following?.note(
            commit: request.commit, last: log.last.index, at: step.now, timing)
        // A peer that has forgotten its votes must not acknowledge anything: it could prolong the
        // lease of a leader that it helped to replace.
        guard votingRights != nil else { return }
        lastAcknowledged = step.now
        // "2. Reply false if log doesn't contain an entry at prevLogIndex whose term matches
        // prevLogTerm (§5.3)."
        guard log.contains(request.previous) else {
            if let piece = request.snapshot {
                return take(piece, of: request.previous, from: peer, &step)
            }
            guard !keepsEarly(request) else { return noteGap(isInSnapshot: false, &step) }
            let conflict = log.firstConflict(before: request.previous.index, committed: commitIndex)
            return answer(false, conflict: conflict, to: peer, &step)
        }
        let request = joiningEarlyEntries(request)
        let isNew = store(request.entries, &step)
        let agreed = max(role.follower?.following?.agreed ?? .zero, request.last)
        role.follower?.following?.agreed = agreed
        // "5. If leaderCommit > commitIndex, set commitIndex = min(leaderCommit, index of last new
        // entry)."
        let settled = min(request.commit, request.last)
        if settled > commitIndex { commit(upTo: settled, &step) }
        if isNew {
            // The leader has found another way than the snapshot that it began to send.
            incoming = nil
            closeGap(isAnotherOpen: role.follower?.following?.early.isEmpty == false, &step)
            oweReply(upTo: request.last, &step)
        } else {
            acknowledge(upTo: request.last, to: peer, &step)
        }
    }

    /// Keeps a request that may have overtaken the entries before its own.
    private mutating func keepsEarly(_ request: AppendEntries) -> Bool {
        guard let following = role.follower?.following, following.agreed > .zero,
            following.agreed == log.last.index, request.previous.index > log.last.index
        else { return false }
        if !request.entries.isEmpty, following.early.count < CongestionWindow.largest {
            role.follower?.following?.early[request.previous] = request.entries
        }
        return true
    }

    /// The request with the entries of those that came before it and continue it.
    private mutating func joiningEarlyEntries(_ request: AppendEntries) -> AppendEntries {
        guard let early = role.follower?.following?.early, !early.isEmpty else { return request }
        var request = request
        while let last = request.entries.last, let next = early[last.position] {
            request.entries += next
        }
        role.follower?.following?.early = early.filter { $0.key.index > request.last }
        return request
    }

    func answer(
        _ isSuccess: Bool, conflict: LogIndex? = nil, match: LogIndex? = nil, received: Int? = nil,
        isAhead: Bool = false, to peer: NodeID, _ step: inout Step
    ) {
        var reply = AppendEntries.Reply(
            term: durable.term, isSuccess: isSuccess, conflict: conflict,
            isWilling: isWilling(at: step.now), match: match, received: received, isAhead: isAhead)
        reply.fitness = fitness
        if step.held >= .milliseconds(1) { reply.held = step.held }
        step.answer(.appendEntriesReply(reply), to: peer)
    }

    /// "If AppendEntries RPC received from new leader: convert to follower" (Figure 2, Candidates).
    mutating func follow(_ peer: NodeID, _ cause: ElectionCause?, _ step: inout Step) {
        if isDoubtingMembers { recovery = nil }
        noteLeaderOfSameTiming()
        if role.follower == nil { role = .follower(Follower(electionDeadline: step.now)) }
        if leader == nil {
            role.follower?.follow(peer)
            step.observe(.following(peer, durable.term, cause))
        }
        role.follower?.following?.cause = cause
        hearLeader(&step)
    }

    /// Notes the round trip that the leader measured, which cannot exceed the limit.
    mutating func noteRoundTrip(_ roundTrip: Duration?) {
        if let roundTrip { role.follower?.roundTrip = min(roundTrip, timing.answerLimit) }
    }

    /// Notes a sign of life of the leader, and resets the election timer.
    mutating func hearLeader(_ step: inout Step) {
        guard var follower = role.follower, let leader = follower.leader else { return }
        if follower.failureDetector.suspicion != nil, follower.lastContact != nil {
            step.observe(.suspicionLifted(leader: leader))
        }
        failedElections = 0
        follower.hear(at: step.now, timing)
        follower.resetTimer(timing, &step)
        role = .follower(follower)
    }

    /// Stores the entries that are missing, and returns whether there were any.
    ///
    /// "3. If an existing entry conflicts with a new one (same index but different terms), delete
    /// the existing entry and all that follow it (§5.3). 4. Append any new entries not already in
    /// the log." An entry that matches deletes nothing, so a short or late message cannot truncate
    /// the log.
    private mutating func store(_ entries: [LogEntry], _ step: inout Step) -> Bool {
        let known = entries.prefix { log.contains($0.position) }.count
        let new = entries.dropFirst(known)
        guard let first = new.first else { return false }
        log.removeAll(from: first.index)
        for entry in new { log.append(entry) }
        step.save(LogChange(start: first.index, entries: Array(new)))
        return true
    }

    /// Marks the entries up to this one as committed, and hands them out.
    mutating func commit(upTo index: LogIndex, _ step: inout Step) {
        step.output.promises.committed += log.suffix(after: commitIndex).prefix {
            $0.index <= index
        }
        step.observe(.committed(index))
        commitIndex = index
    }

    /// Whether the request would delete a committed entry, which no leader asks for.
    private func contradictsCommitted(_ request: AppendEntries) -> Bool {
        func contradicts(_ position: LogPosition) -> Bool {
            position.index <= commitIndex && !log.contains(position)
        }
        return request.snapshot != nil && contradicts(request.previous)
            || request.entries.contains { contradicts($0.position) }
    }
}
