// The election rules from the box "Rules for Servers" in Figure 2 of the Raft paper, in the paper's
// order. Read `RequestVote.swift` first. The rules for leaders are in the folder `Replication`.
// Messages reach these rules through `dispatch`, and expired timers through `handleTimers`. When a
// candidate's own vote has reached the disk, `handleVoteSaved` continues the election.

// MARK: - All Servers

extension RaftNode {
    /// Adopts the term of an incoming message if it is higher than this peer's own term.
    mutating func adoptHigherTerm(_ message: Message, from peer: NodeID, _ step: inout Step) {
        // "If RPC request or response contains term T > currentTerm: ..."
        let term = message.term
        guard term > durable.term else { return }
        let deposed = leaderDeposed(by: message, from: peer, at: step.now)
        if let leader = role.leader {
            step.observe(
                .leadershipLost(durable.term, leader.stepDownReason(causedBy: peer, in: term)))
        }
        step.observe(.termAdvanced(term, by: peer))
        // "... set currentTerm = T, convert to follower (§5.1)"
        advance(to: term)
        becomeFollower(&step)
        // A leader's chosen successor passes on how long that leader's lease can still be in use.
        if case .requestVote(let request) = message {
            leasePromise.acceptHandOver(lease: request.lease, at: step.now, timing)
        }
        if let deposed { scheduleElection(replacing: deposed, &step) }
    }

    /// Makes this peer a follower that knows no leader yet.
    ///
    /// If the peer already is a follower, its election timer keeps running.
    mutating func becomeFollower(_ step: inout Step) {
        var follower = Follower(timer: role.follower?.timer ?? step.makeElectionTimer(timing))
        follower.timer.stopYielding()
        carryOverFailureDetection(to: &follower)
        // A leader's lease also relies on the leader itself, up to the moment that it steps down.
        if isLeader { leasePromise.renew(at: step.now) }
        role = .follower(follower)
    }
}

// MARK: - Followers (§5.2)

extension RaftNode {
    /// Tries to start an election if this follower's election timer has expired.
    mutating func handleFollowerTimers(_ follower: Follower, _ step: inout Step) {
        // "If election timeout elapses without receiving AppendEntries RPC from current leader or
        // granting vote to candidate: convert to candidate"
        if step.now < follower.timer.expiry {
            sendDueProbesAndPreVotes(follower, &step)
        } else if shouldPostponeElectionForDisk {
            role.follower?.resetElectionTimer(timing, &step)
        } else {
            // The pre-vote calls `startElection` once a majority says that this peer could win.
            startPreVote(&step)
        }
    }
}

// MARK: - Candidates (§5.2)

extension RaftNode {
    /// Makes this follower a candidate in the next term.
    ///
    /// `transfer` is the leader's request to take over, or `nil` in an ordinary election.
    mutating func startElection(
        _ cause: ElectionCause, obeying transfer: TimeoutNow? = nil, _ step: inout Step
    ) {
        guard let follower = role.follower else {
            preconditionFailure("only a follower stands for election")
        }
        // "On conversion to candidate, start election: Increment currentTerm"
        advance(to: durable.term.next)
        // "Vote for self"
        durable.cast(voteFor: id)
        step.observe(.electionStarted(durable.term, cause))
        // "Reset election timer"
        // Unlike in the paper, this timeout is fixed. The random delay is in `loseElection`.
        role = .candidate(
            makeCandidateWithNewTimer(
                from: follower, cause: cause, transfer: transfer, at: step.now))
        // "Send RequestVote RPCs to all other servers"
        sendVoteRequests(&step)
        endElectionIfDecided(&step)
    }

    /// Sends a vote request to every peer that has not replied yet, and schedules a retry.
    mutating func sendVoteRequests(_ step: inout Step) {
        guard let candidate = role.candidate else { return }
        role.candidate?.campaign.requests.scheduleRetry(
            after: step.now, maxBackoff: timing.heartbeatInterval)
        let request = RequestVote(
            term: durable.term, candidate: id, lastLog: log.last,
            isLeadershipTransfer: candidate.transfer != nil, lease: candidate.transfer?.lease)
        let campaign = candidate.campaign
        for peer in others
        where !campaign.granted.contains(peer) && !campaign.refused.contains(peer) {
            step.send(.requestVote(request), to: peer)
        }
    }

    /// Counts the reply to a vote request that was sent at `sendTime`, if that request belongs to
    /// the current election.
    mutating func countVote(
        _ reply: RequestVote.Reply, from peer: NodeID, _ sendTime: Instant, _ step: inout Step
    ) {
        guard var candidate = role.candidate, reply.term == durable.term,
            sendTime >= candidate.campaign.requests.firstSendTime
        else { return }
        candidate.recordFormerLeaderLease(from: reply, of: peer, at: step.now, timing)
        candidate.campaign.recordVote(reply.isGranted, from: peer, after: step.now - sendTime)
        if !reply.isGranted { candidate.shortenElectionTimeout(failedElections, step.now) }
        role = .candidate(candidate)
        endElectionIfDecided(&step)
    }

    /// Ends the election if this candidate has won it or can no longer win it.
    ///
    /// A candidate that has a majority still waits until its own vote is on its disk.
    /// `handleVoteSaved` then sets `hasSavedVote`, and calls this method again.
    mutating func endElectionIfDecided(_ step: inout Step) {
        guard let candidate = role.candidate else { return }
        // "If votes received from majority of servers: become leader"
        switch candidate.campaign.electionResult(in: membership) {
        case .pending: break
        case .won: if candidate.hasSavedVote { becomeLeader(candidate, &step) }
        case .lost: loseElection(&step)
        }
    }

    // "If AppendEntries RPC received from new leader: convert to follower"
    // This rule is part of `handleAppendEntries`, in `Replication/RaftNode+AppendEntries.swift`.

    /// Repeats the unanswered vote requests, or gives up on an election that has timed out.
    mutating func handleCandidateTimers(_ candidate: Candidate, _ step: inout Step) {
        if step.now < candidate.electionDeadline {
            if step.now >= candidate.campaign.requests.nextSendTime { sendVoteRequests(&step) }
        } else if candidate.campaign.electionResult(in: membership) == .won {
            // The candidate has a majority, and is only waiting for its disk to save its own vote.
            role.candidate?.electionDeadline = step.now + timing.electionTimeout.upperBound
        } else {
            // "If election timeout elapses: start new election"
            // Unlike in the paper, the candidate first becomes a follower and runs a new pre-vote.
            loseElection(&step)
            // If a voter refused, another candidate may have the missing votes, so let it go first.
            if candidate.campaign.refused.isEmpty { startPreVote(&step) }
        }
    }

    /// Makes this candidate a follower again, and schedules a retry after a random backoff.
    mutating func loseElection(_ step: inout Step) {
        guard let candidate = role.candidate else { return }
        step.observe(.electionLost(durable.term))
        let backoff = electionBackoff(for: candidate, at: step.now)
        failedElections += 1
        becomeFollower(&step)
        // The slot is a time at which the election timer expires early.
        role.follower?.timer.scheduleSlot(at: step.now + step.randomDuration(from: backoff))
    }
}

extension Campaign {
    /// Returns whether the campaign is won, lost or still undecided.
    ///
    /// "A candidate wins an election if it receives votes from a majority of the servers in the
    /// full cluster" (§5.2). It has lost as soon as too few voters remain for a majority.
    func electionResult(in membership: Membership) -> VoteResult {
        if membership.isQuorum(where: granted.contains) { return .won }
        // Expect no vote from a former leader that seems to have failed and has not replied.
        let suspect = silentSuspectedLeader
        return membership.isQuorum { !refused.contains($0) && $0 != suspect } ? .pending : .lost
    }
}
