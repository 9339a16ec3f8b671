extension RaftNode {
    /// Asks the other peers whether they would vote for this peer, without changing any term
    /// (dissertation §9.6).
    ///
    /// Suppose that peer 3 is cut off for a minute while peer 1 leads term 4. Under the paper's
    /// rules, peer 3 would start an election after every timeout, and reach a term above 100. When
    /// the network heals, that term would force peer 1 to step down, although nothing is wrong with
    /// it. With a pre-vote, peer 3 never gets a majority, stays in term 4, and simply follows peer
    /// 1 again.
    mutating func startPreVote(_ step: inout Step) {
        guard let follower = role.follower else {
            preconditionFailure("only a follower asks for pre-votes")
        }
        role.follower?.timer.deadline = step.now + step.draw(from: timing.electionTimeout)
        role.follower?.timer.turn = nil
        guard isWilling(at: step.now) else { return }
        let timeoutCause: ElectionCause = durable.term == .zero ? .firstStart : .timeout
        var campaign = Campaign(
            at: step.now, cause: follower.failureDetector.suspicion ?? timeoutCause,
            suspectedLeader: follower.suspect, of: id)
        campaign.follow(follower.preVote, timeout: timing.electionTimeout.upperBound)
        role.follower?.preVote = campaign
        step.observe(.preVoteStarted(durable.term.next, campaign.cause))
        askForPreVotes(&step)
    }

    /// Whether this peer is able to run the service and has not been drained.
    var wantsToLead: Bool { !isDrained && isEligible }

    /// Whether this peer could run the service as the leader.
    ///
    /// That rules out a witness, which has priority 0, and a peer whose network is down.
    var isEligible: Bool { fitness.reason != .network && membership.priority(of: id) > 0 }

    /// Whether this peer is allowed to become a candidate in the next term.
    ///
    /// The peer must have the right to vote for its own log in that term. It must also want to
    /// lead, unless it may be the only peer that can.
    package var mayVoteForItself: Bool {
        guard abstention == nil, let votingRights else { return false }
        guard wantsToLead || isLastResort || role.follower?.isNeeded == true else { return false }
        return durable.term >= max(votingRights.floor, recordTerm)
            && log.last >= votingRights.log && durable.term < .last
    }

    /// Sends a pre-vote request to every peer that has not granted one yet, including those that
    /// refused, because a refusal may soon change.
    ///
    /// During the grace period after a refused connection to the leader, the request goes to all
    /// peers. A grant may then change too, because a voter that is closer to the leader learns
    /// sooner that the leader is alive.
    mutating func askForPreVotes(_ step: inout Step) {
        guard let follower = role.follower, let campaign = follower.preVote else { return }
        let mayGrantsChange = follower.failureDetector.awaitsContradiction(at: step.now)
        role.follower?.preVote?.requests.noteSent(
            at: step.now, longestPause: timing.heartbeatInterval)
        var request = RequestVote(
            term: durable.term.next, candidate: id, lastLog: log.last, isPreVote: true)
        request.fitness = claim
        for peer in others where mayGrantsChange || !campaign.granted.contains(peer) {
            step.send(.requestVote(request), to: peer)
        }
        settlePreVote(&step)
    }

    /// Starts the real election if a majority has granted its pre-vote and the leader's grace
    /// period, if any, has ended.
    mutating func settlePreVote(_ step: inout Step) {
        guard let follower = role.follower, let campaign = follower.preVote,
            campaign.result(in: membership) == .won,
            !follower.failureDetector.awaitsContradiction(at: step.now)
        else { return }
        startElection(campaign.cause, &step)
    }

    /// Lets the sender of a pre-vote request go first, if this peer was about to start an election
    /// too.
    ///
    /// If the pre-vote requests of two peers cross, one of the peers withdraws so that they do not
    /// split the vote. The peer with the older log withdraws. If the logs are equal, the less fit
    /// peer does, and otherwise the peer with the later election slot.
    ///
    /// The peer that yielded tries again if there is no new leader after two round trips, or at
    /// most an election timeout. It does not yield a second time until there is a new leader or a
    /// new term.
    mutating func yield(to request: RequestVote, _ step: inout Step) {
        guard let follower = role.follower, follower.timer.yieldedUntil == nil else { return }
        let delay = (follower.roundTrip ?? .zero) * 2 + Timing.stagger * 2
        let until = step.now + min(delay, timing.electionTimeout.upperBound)
        guard follower.preVote != nil || follower.timer.standsAt < until else { return }
        let lost = lostLeader(of: follower)
        let hasEarlierSlot =
            membership.rank(of: id, after: lost)
            < membership.rank(of: request.candidate, after: lost)
        let ownRank = claim.rank
        let otherRank = request.fitness.rank
        let isPreferred = ownRank == otherRank ? hasEarlierSlot : ownRank < otherRank
        let staysFirst = request.lastLog == log.last && isPreferred
        guard follower.preVote == nil || !staysFirst else { return }
        role.follower?.timer.yieldedUntil = until
        role.follower?.timer.turn = max(until, follower.timer.turn ?? until)
        role.follower?.preVote = nil
    }

    /// Returns the leader that the coming election replaces, or `nil` if it is unknown.
    ///
    /// A peer that has restarted assumes that the leader was the candidate that it last voted for.
    private func lostLeader(of follower: Follower) -> NodeID? {
        follower.leader ?? follower.lost.suspected
            ?? (follower.lastContact == nil ? nil : durable.vote)
    }

    /// "On conversion to candidate, start election: increment currentTerm, vote for self, reset
    /// election timer, send RequestVote RPCs to all other servers" (Figure 2, Candidates).
    ///
    /// The timer is there for split votes (§5.2). While no voter refuses, the votes are not split,
    /// and a new term would only make a silent voter save another vote. So the election may take up
    /// to ``Timing/longestTimeout``.
    mutating func startElection(
        _ cause: ElectionCause, obeying order: TimeoutNow? = nil, _ step: inout Step
    ) {
        guard let follower = role.follower else {
            preconditionFailure("only a follower stands for election")
        }
        advance(to: durable.term.next)
        durable.cast(voteFor: id)
        step.observe(.electionStarted(durable.term, cause))
        role = .candidate(
            Candidate(
                campaign: Campaign(
                    at: step.now, cause: cause,
                    suspectedLeader: follower.preVote?.silentSuspect, of: id),
                electionDeadline: step.now + Timing.longestTimeout,
                transfer: order,
                leaseFreeFrom: step.now + timing.leaseWait(after: acknowledgedLease(at: step.now)),
                roundTrip: max(
                    follower.roundTrip ?? .zero, follower.preVote?.slowestReply ?? .zero)))
        askForVotes(&step)
        settleElection(&step)
    }

    mutating func askForVotes(_ step: inout Step) {
        guard let candidate = role.candidate else { return }
        role.candidate?.campaign.requests.noteSent(
            at: step.now, longestPause: timing.heartbeatInterval)
        let request = RequestVote(
            term: durable.term, candidate: id, lastLog: log.last,
            isLeadershipTransfer: candidate.transfer != nil, lease: candidate.transfer?.lease)
        let campaign = candidate.campaign
        for peer in others
        where !campaign.granted.contains(peer) && !campaign.refused.contains(peer) {
            step.send(.requestVote(request), to: peer)
        }
    }

    /// Counts a vote or a pre-vote, if the request was part of the current campaign.
    mutating func handleRequestVoteReply(
        _ reply: RequestVote.Reply, from peer: NodeID, _ step: inout Step
    ) {
        guard let asked = step.asked, membership.contains(peer) else { return }
        guard reply.isPreVote else { return countVote(reply, from: peer, asked, &step) }
        // A leader refuses every pre-vote because it leads, so its refusal is a sign of life.
        if reply.isLeader, reply.term == durable.term {
            hearReply(of: peer, isLeader: true, asked: asked, &step)
        }
        guard let preVote = role.follower?.preVote, asked >= preVote.requests.started
        else { return }
        if role.follower?.failureDetector.awaitsContradiction(at: step.now) == true {
            role.follower?.preVote?.reopen(peer)
        }
        role.follower?.preVote?.count(reply.isGranted, from: peer, after: step.now - asked)
        settlePreVote(&step)
    }

    private mutating func countVote(
        _ reply: RequestVote.Reply, from peer: NodeID, _ asked: Instant, _ step: inout Step
    ) {
        guard var candidate = role.candidate, reply.term == durable.term,
            asked >= candidate.campaign.requests.started
        else { return }
        if reply.isGranted, !candidate.campaign.granted.contains(peer) {
            let freeFrom = step.now + timing.leaseWait(after: reply.lease)
            candidate.leaseFreeFrom = max(candidate.leaseFreeFrom, freeFrom)
        }
        candidate.campaign.count(reply.isGranted, from: peer, after: step.now - asked)
        if !reply.isGranted { candidate.awaitOthers(failedElections, step.now) }
        role = .candidate(candidate)
        settleElection(&step)
    }

    /// Stops expecting a vote from the leader that asked for this election, because that leader's
    /// process has exited.
    mutating func excludeVoter(_ leader: NodeID, _ step: inout Step) {
        guard role.candidate?.transfer?.leader == leader else { return }
        role.candidate?.campaign.suspectedLeader = leader
        settleElection(&step)
    }

    /// "If votes received from majority of servers: become leader" (Figure 2, Candidates); an
    /// election that can no longer be won ends at once.
    mutating func settleElection(_ step: inout Step) {
        guard let candidate = role.candidate else { return }
        switch candidate.campaign.result(in: membership) {
        case .pending: break
        case .won: if candidate.hasSavedVote { becomeLeader(candidate, &step) }
        case .lost: loseElection(&step)
        }
    }

    /// Follows again, and stands after a random pause, which grows with each failure.
    mutating func loseElection(_ step: inout Step) {
        guard let candidate = role.candidate else { return }
        step.observe(.electionLost(durable.term))
        // A long election indicates a slow network, so the pause is at least as long.
        let shortest = min(
            max(Timing.stagger, step.now - candidate.campaign.requests.started),
            timing.electionTimeout.lowerBound)
        let longest = min(
            shortest * (4 << min(failedElections, 8)), timing.electionTimeout.upperBound)
        failedElections += 1
        becomeFollower(&step)
        role.follower?.timer.turn = step.now + step.draw(from: shortest...longest)
    }
}

extension Candidate {
    /// Brings the election deadline forward after a voter has refused, because the vote may be
    /// split and a silent voter may be dead.
    ///
    /// The remaining voters get twice the slowest round-trip time, plus the time that it takes to
    /// save a vote. This timeout doubles with each failed election, in case those voters are
    /// farther away.
    fileprivate mutating func awaitOthers(_ failedElections: Int, _ now: Instant) {
        let timeout = (slowestRoundTrip * 2 + Timing.votePatience) * (1 << min(failedElections, 8))
        electionDeadline = min(electionDeadline, max(now, campaign.requests.started + timeout))
    }
}
