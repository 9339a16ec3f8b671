extension RaftNode {
    /// RequestVote, receiver implementation (Figure 2): "if votedFor is null or candidateId, and
    /// candidate's log is at least as up-to-date as receiver's log, grant vote (§5.2, §5.4)".
    mutating func handleRequestVote(_ request: RequestVote, from peer: NodeID, _ step: inout Step) {
        let refusal = refusal(of: request, at: step.now)
        if let refusal {
            step.observe(.voteRefused(peer, request.term, refusal))
            respond(to: refusal, of: request, &step)
        } else {
            grantVote(to: peer, &step)
        }
        let reply = RequestVote.Reply(
            term: durable.term, isGranted: refusal == nil,
            lease: refusal == nil ? acknowledgedLease(at: step.now) : nil)
        step.answer(.requestVoteReply(reply), to: peer)
    }

    /// Votes, and resets the election timer (§5.2); a repeated request changes nothing.
    private mutating func grantVote(to candidate: NodeID, _ step: inout Step) {
        precondition(role.follower != nil, "only a follower has a vote to give")
        guard durable.vote == nil else { return }
        step.observe(.voteGranted(candidate, durable.term))
        durable.cast(voteFor: candidate)
        isVoteRepeatable = true
        role.follower?.resetTimer(timing, &step)
        role.follower?.lost.unheard = nil
    }

    /// Tells a candidate whether this peer would vote for it in that term.
    ///
    /// That changes neither the term nor the vote of the voter (dissertation §9.6).
    mutating func handlePreVote(_ request: RequestVote, from peer: NodeID, _ step: inout Step) {
        let refusal = preVoteRefusal(of: request, at: step.now)
        if let refusal {
            step.observe(.preVoteRefused(peer, request.term, refusal))
            respond(to: refusal, of: request, &step)
        } else if goesFirst(before: request, at: step.now) {
            return startPreVote(&step)
        } else {
            yield(to: request, &step)
        }
        let reply = RequestVote.Reply(
            term: durable.term, isGranted: refusal == nil, isPreVote: true, isLeader: isLeader)
        step.answer(.requestVoteReply(reply), to: peer)
    }

    /// Acts on the reason for a refusal.
    ///
    /// If the candidate lacks entries that this peer has, perhaps no other peer has them, and then
    /// no other peer can win. So even a witness or a drained peer stands, and hands over as soon as
    /// another peer has caught up.
    private mutating func respond(
        to refusal: VoteRefusal, of request: RequestVote, _ step: inout Step
    ) {
        if case .leaderIsAlive = refusal { verifyLeader(&step) }
        guard case .logBehind = refusal, request.lastLog < log.last,
            !isLeaderAlive(at: step.now), let follower = role.follower, follower.preVote == nil
        else { return }
        role.follower?.isNeeded = true
        // After a lost election the random pause stays: a fixed turn would repeat a split vote.
        guard mayVoteForItself, failedElections == 0 || follower.timer.turn == nil else { return }
        let turn = turn(after: request.candidate, &step)
        role.follower?.timer.turn = min(follower.timer.turn ?? turn, turn)
    }

    private func refusal(of request: RequestVote, at now: Instant) -> VoteRefusal? {
        guard request.term >= durable.term else { return .staleTerm(durable.term) }
        if keepsEarlierPromise { return .leaderIsAlive(nil) }
        if request.term == durable.term, durable.vote == request.candidate, isVoteRepeatable {
            return nil
        }
        if isProtected(from: request, at: now) { return .leaderIsAlive(leader) }
        if let vote = durable.vote { return .alreadyVoted(for: vote) }
        return refusalByRight(of: request)
    }

    private func preVoteRefusal(of request: RequestVote, at now: Instant) -> VoteRefusal? {
        guard request.term > durable.term else { return .staleTerm(durable.term) }
        if keepsEarlierPromise { return .leaderIsAlive(nil) }
        let isLeaderSuspected = role.follower?.failureDetector.suspicion != nil
        guard !isLeader, isLeaderSuspected || !isProtected(from: request, at: now) else {
            return .leaderIsAlive(leader)
        }
        // That election may still be won, and another one would have to wait for the same disk.
        if isSavingVote, let vote = durable.vote { return .alreadyVoted(for: vote) }
        return refusalByRight(of: request)
    }

    /// Whether this peer protects its leader from a candidate: a server that hears a leader "does
    /// not update its term or grant its vote" (dissertation §4.2.3).
    ///
    /// Two candidates are exempt: the successor that the leader told to take over, and the leader
    /// itself. If it stands for election in a later term, it no longer leads this one.
    func isProtected(from request: RequestVote, at now: Instant) -> Bool {
        let isLeaderItself =
            role.follower?.leader == request.candidate && request.term > durable.term
        return !request.isLeadershipTransfer && !isLeaderItself && isLeaderAlive(at: now)
    }

    /// Whether this peer heard a leader within the minimum election timeout, and does not suspect
    /// it.
    ///
    /// A refused datagram counts only after the leader had time to contradict it. A leader counts
    /// itself as alive if a majority answered it within that time.
    func isLeaderAlive(at now: Instant) -> Bool {
        switch role {
        case .follower(let follower):
            guard let lastContact = follower.lastContact,
                !follower.failureDetector.isCertain(at: now)
            else { return false }
            return now < lastContact + timing.electionTimeout.lowerBound
        case .candidate: return false
        case .leader(let leader):
            return now < quorumContact(of: leader, at: now) + timing.electionTimeout.lowerBound
        }
    }

    /// Refuses a log that is behind this peer's own (§5.4.1), and a vote that might break a promise
    /// that this peer has forgotten (``VotingRights``).
    private func refusalByRight(of request: RequestVote) -> VoteRefusal? {
        guard abstention == nil, let votingRights,
            request.term > max(votingRights.floor, recordTerm)
        else { return .noVotingRights }
        let needed = max(log.last, votingRights.log)
        return request.lastLog >= needed ? nil : .logBehind(needed)
    }

    /// The term of this peer's record; zero while its members are fixed.
    ///
    /// Rule 6: "A peer grants no vote in a term that is not above its record's, because the disk that
    /// it has replaced may have voted there."
    var recordTerm: Term { roster?.record?.version.term ?? .zero }
}
