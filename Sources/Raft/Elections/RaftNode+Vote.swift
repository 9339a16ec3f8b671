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

    /// Tells a candidate whether this peer would vote for it in the requested term.
    ///
    /// Answering a pre-vote changes neither this peer's term nor its vote (dissertation §9.6).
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

    /// Acts on what a refused vote request reveals about the cluster.
    ///
    /// If the request was refused because the leader seems alive, the candidate evidently
    /// disagrees, so this peer probes the leader.
    ///
    /// If the candidate lacks entries that this peer has, this peer may be the only one that can
    /// win, so it schedules an election of its own. Even a witness or a drained peer does so, and
    /// hands over as soon as another peer has caught up.
    private mutating func respond(
        to refusal: VoteRefusal, of request: RequestVote, _ step: inout Step
    ) {
        if case .leaderIsAlive = refusal { verifyLeader(&step) }
        guard case .logBehind = refusal, request.lastLog < log.last,
            !isLeaderAlive(at: step.now), let follower = role.follower, follower.preVote == nil
        else { return }
        role.follower?.isNeeded = true
        // After a lost election, keep the random backoff, because fixed slots would split the vote
        // again.
        guard mayVoteForItself, failedElections == 0 || follower.timer.turn == nil else { return }
        let slot = turn(after: request.candidate, &step)
        role.follower?.timer.turn = min(follower.timer.turn ?? slot, slot)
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

    /// Returns the reason to refuse a pre-vote, or `nil` if this peer grants it.
    private func preVoteRefusal(of request: RequestVote, at now: Instant) -> VoteRefusal? {
        guard request.term > durable.term else { return .staleTerm(durable.term) }
        if keepsEarlierPromise { return .leaderIsAlive(nil) }
        let isLeaderSuspected = role.follower?.failureDetector.suspicion != nil
        guard !isLeader, isLeaderSuspected || !isProtected(from: request, at: now) else {
            return .leaderIsAlive(leader)
        }
        // The election that this peer has just voted in may still be won, and a new election would
        // have to wait for the same slow disk.
        if isSavingVote, let vote = durable.vote { return .alreadyVoted(for: vote) }
        return refusalByRight(of: request)
    }

    /// Returns whether this peer disregards a vote request because its leader is still alive.
    ///
    /// A server that has recently heard from a leader "does not update its term or grant its vote"
    /// (dissertation §4.2.3). Suppose that peer 1 leads term 4, and only the link between peers 1
    /// and 3 fails. Without this rule, peer 3 would time out and win term 5 with the vote of peer
    /// 2. Peer 1 would then hear no leader and win term 6 in the same way, and so on forever. With
    /// the rule, peer 2 refuses, and peer 1 keeps leading.
    ///
    /// Two candidates are exempt. One is the successor that the leader has asked to take over. The
    /// other is the leader itself, which has evidently stepped down if it campaigns in a later
    /// term.
    func isProtected(from request: RequestVote, at now: Instant) -> Bool {
        let isLeaderItself =
            role.follower?.leader == request.candidate && request.term > durable.term
        return !request.isLeadershipTransfer && !isLeaderItself && isLeaderAlive(at: now)
    }

    /// Returns whether this peer has heard from a leader within the minimum election timeout, and
    /// does not suspect that the leader has failed.
    ///
    /// A refused connection counts as a suspicion only after its grace period has ended. A leader
    /// considers itself alive if a majority has replied to it within the minimum election timeout.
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

    /// The term in which this peer's membership record was written, or zero if the membership is
    /// fixed.
    ///
    /// The peer grants no vote in this term or an earlier one, because the disk that it has
    /// replaced may already have voted there (rule 6 in <doc:Safety>).
    var recordTerm: Term { roster?.record?.version.term ?? .zero }
}
