// Before a follower starts an election, it asks whether it could win (dissertation §9.6).
extension RaftNode {
    /// Asks the other peers whether they would vote for this peer, without changing any term
    /// (dissertation §9.6).
    ///
    /// Suppose that peer 3 is cut off for a minute while peer 1 leads term 4, and that the election
    /// timeout is at most 600 ms. Under the paper's rules, peer 3 would start an election after
    /// every timeout, and reach a term above 100. When the network heals, that term would force the
    /// healthy peer 1 to step down. With a pre-vote, peer 3 never gets a majority, stays in term 4,
    /// and simply resumes following peer 1.
    ///
    /// A peer that is not willing to lead asks nobody, and only restarts its election timer.
    mutating func startPreVote(_ step: inout Step) {
        guard let follower = role.follower else {
            preconditionFailure("only a follower asks for pre-votes")
        }
        role.follower?.timer.restartForPreVote(as: step.makeElectionTimer(timing))
        guard isWillingToLead(at: step.now) else { return }
        let isEarlyFirstElection = durable.term == .zero && timing.failover != .timeoutOnly
        let timeoutCause: ElectionCause = isEarlyFirstElection ? .firstStart : .timeout
        var campaign = Campaign(
            at: step.now, cause: follower.failureDetector.suspicion ?? timeoutCause,
            suspectedLeader: follower.suspectedLeader, of: id)
        campaign.expiredTimeout = follower.timer.expiredTimeout(at: step.now)
        campaign.backOffIfUnanswered(follower.preVote, timeout: timing.electionTimeout.upperBound)
        role.follower?.preVote = campaign
        step.observe(.preVoteStarted(durable.term.next, campaign.cause))
        sendPreVoteRequests(&step)
    }

    /// Sends a pre-vote request to every peer that has not granted one yet.
    ///
    /// Peers that have refused are asked again, because they may soon change their answer.
    ///
    /// There is one special case. After the leader's machine has refused a connection, the leader
    /// gets a grace period to prove that it is alive. During that period, even peers that have
    /// granted the pre-vote are asked again. They may have heard from the leader in the meantime,
    /// and can then withdraw their grant.
    mutating func sendPreVoteRequests(_ step: inout Step) {
        guard let follower = role.follower, let campaign = follower.preVote else { return }
        let grantsMayChange = follower.failureDetector.isInGracePeriod(at: step.now)
        role.follower?.preVote?.requests.scheduleRetry(
            after: step.now, maxBackoff: timing.heartbeatInterval)
        if campaign.isDelayed, campaign.electionResult(in: membership) == .won {
            return startElectionIfPreVoteWon(&step)
        }
        var request = RequestVote(
            term: durable.term.next, candidate: id, lastLog: log.last, isPreVote: true)
        request.fitness = rankSuccessors(at: step.now).advertisedFitness
        for peer in others where grantsMayChange || !campaign.granted.contains(peer) {
            step.send(.requestVote(request), to: peer)
        }
        startElectionIfPreVoteWon(&step)
    }

    /// Tells a candidate whether this peer would vote for it in the requested term.
    ///
    /// Answering a pre-vote changes neither this peer's term nor its vote (dissertation §9.6).
    ///
    /// If this peer would run the service better than the candidate, it may send no reply and start
    /// its own pre-vote instead.
    mutating func handlePreVote(_ request: RequestVote, from peer: NodeID, _ step: inout Step) {
        let refusal = preVoteRefusal(of: request, at: step.now)
        if let refusal {
            step.observe(.preVoteRefused(peer, request.term, refusal))
            probeLeaderOrScheduleElection(after: refusal, of: request, &step)
        } else if shouldCampaign(insteadOfAnswering: request, at: step.now) {
            return startPreVote(&step)
        } else {
            yieldToCompetingPreVote(request, &step)
        }
        let reply = RequestVote.Reply(
            term: durable.term, isGranted: refusal == nil, isPreVote: true, isLeader: isLeader)
        step.sendReply(.requestVoteReply(reply), to: peer)
    }

    /// Returns the reason to refuse a pre-vote, or `nil` if this peer grants it.
    private func preVoteRefusal(of request: RequestVote, at now: Instant) -> VoteRefusal? {
        guard request.term > durable.term else { return .staleTerm(durable.term) }
        if isBoundByEarlierPromise { return .leaderIsAlive(nil) }
        let isLeaderSuspected = role.follower?.failureDetector.suspicion != nil
        guard !isLeader, isLeaderSuspected || !protectsLeader(from: request, at: now) else {
            return .leaderIsAlive(leader)
        }
        // The election that this peer has just voted in may still be won, and a new election would
        // have to wait for the same slow disk.
        if isSavingVote, let vote = durable.vote { return .alreadyVoted(for: vote) }
        return refusalDueToLogOrVotingRights(of: request)
    }

    /// Counts the reply to a pre-vote request that was sent at `sendTime`, if that request belongs
    /// to the current pre-vote.
    mutating func countPreVote(
        _ reply: RequestVote.Reply, from peer: NodeID, _ sendTime: Instant, _ step: inout Step
    ) {
        // A leader refuses every pre-vote, but its refusal shows that it is alive.
        if reply.isLeader, reply.term == durable.term {
            handleLeaderStatus(from: peer, isLeader: true, requestSendTime: sendTime, &step)
        }
        guard let preVote = role.follower?.preVote, sendTime >= preVote.requests.firstSendTime
        else { return }
        if role.follower?.failureDetector.isInGracePeriod(at: step.now) == true {
            role.follower?.preVote?.discardGrant(peer)
        }
        role.follower?.preVote?.recordVote(reply.isGranted, from: peer, after: step.now - sendTime)
        if preVote.cause == .silent, rankSuccessors(at: step.now).waitsForSilentLeader {
            delayElectionIfPreVoteWon(by: step.now - sendTime + Timing.electionSlotInterval, &step)
        } else if preVote.cause == .silent, mayHearFromBetterSuccessor {
            delayElectionIfPreVoteWon(by: Timing.electionSlotInterval, &step)
        } else {
            startElectionIfPreVoteWon(&step)
        }
    }

    /// Whether a peer that might replace a silent leader has yet to grant this pre-vote.
    ///
    /// Suppose that the leader of five peers falls silent, and that only peer 4 has a ready standby.
    /// Peer 2 asks first, and peer 4 asks in return instead of answering. Peers 3 and 5 already give
    /// peer 2 a majority, so it has to wait a moment to hear of its rival. That delays no
    /// service, because the winner has to wait for the old lease anyway.
    private var mayHearFromBetterSuccessor: Bool {
        guard let preVote = role.follower?.preVote else { return false }
        return others.contains {
            $0 != preVote.suspectedLeader && membership.priority(of: $0) > 0
                && !preVote.granted.contains($0)
        }
    }

    /// The peers that have refused this peer's current pre-vote.
    package var peersRefusingPreVote: [NodeID] { role.follower?.preVote?.refused.sorted() ?? [] }

    /// How many peers, including this one, have granted its current pre-vote, if it holds one.
    package var grantedPreVoteCount: Int? { role.follower?.preVote?.granted.count }

    /// Starts the election only after `delay`, in place of the next round of requests.
    private mutating func delayElectionIfPreVoteWon(by delay: Duration, _ step: inout Step) {
        guard let preVote = role.follower?.preVote, !preVote.isDelayed,
            preVote.electionResult(in: membership) == .won
        else { return }
        role.follower?.preVote?.isDelayed = true
        role.follower?.preVote?.requests.nextSendTime = step.now + delay
    }

    /// Starts the real election if a majority has granted the pre-vote.
    ///
    /// If a suspected leader still has time to prove that it is alive, the election waits until
    /// that time is up.
    mutating func startElectionIfPreVoteWon(_ step: inout Step) {
        guard let follower = role.follower, let campaign = follower.preVote,
            campaign.electionResult(in: membership) == .won,
            !follower.failureDetector.isInGracePeriod(at: step.now)
        else { return }
        startElection(campaign.cause, &step)
    }
}
