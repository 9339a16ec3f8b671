extension RaftNode {
    /// Asks the others whether they would vote for this peer (dissertation §9.6).
    mutating func startPreVote(_ step: inout Step) {
        guard let follower = role.follower else {
            preconditionFailure("only a follower asks for pre-votes")
        }
        role.follower?.timer.deadline = step.now + step.draw(from: timing.electionTimeout)
        role.follower?.timer.turn = nil
        guard isWilling(at: step.now) else { return }
        var campaign = Campaign(
            at: step.now,
            cause: follower.failureDetector.suspicion
                ?? (durable.term == .zero ? .firstStart : .timeout),
            suspectedLeader: follower.suspect, of: id)
        campaign.follow(follower.preVote, timeout: timing.electionTimeout.upperBound)
        role.follower?.preVote = campaign
        step.observe(.preVoteStarted(durable.term.next, campaign.cause))
        askForPreVotes(&step)
    }

    /// Whether this peer accepts the leadership.
    var wantsToLead: Bool { !isDrained && isEligible }

    /// Whether this peer could serve: it is no witness, and has its network.
    var isEligible: Bool { fitness.reason != .network && membership.priority(of: id) > 0 }

    /// Whether this peer may stand for election, within its voting rights and the last term.
    ///
    /// It must want to lead, unless no other peer may be able to.
    package var mayVoteForItself: Bool {
        guard abstention == nil else { return false }
        guard let votingRights, wantsToLead || isLastResort || role.follower?.isNeeded == true
        else { return false }
        return durable.term >= max(votingRights.floor, recordTerm)
            && log.last >= votingRights.log && durable.term < .last
    }

    /// Asks every peer that has not granted its pre-vote: a refusal may soon change.
    ///
    /// While the leader may still contradict a refused datagram, a grant may change too: a voter
    /// that is nearer to the leader hears it first.
    mutating func askForPreVotes(_ step: inout Step) {
        guard let follower = role.follower, let campaign = follower.preVote else { return }
        let isOpen = follower.failureDetector.awaitsContradiction(at: step.now)
        role.follower?.preVote?.requests.noteSent(
            at: step.now, longestPause: timing.heartbeatInterval)
        var request = RequestVote(
            term: durable.term.next, candidate: id, lastLog: log.last, isPreVote: true)
        request.fitness = claim
        for peer in others where isOpen || !campaign.granted.contains(peer) {
            step.send(.requestVote(request), to: peer)
        }
        settlePreVote(&step)
    }

    /// Stands for election if a majority would vote for this peer.
    mutating func settlePreVote(_ step: inout Step) {
        guard let follower = role.follower, let campaign = follower.preVote,
            campaign.result(in: membership) == .won,
            !follower.failureDetector.awaitsContradiction(at: step.now)
        else { return }
        startElection(campaign.cause, &step)
    }

    /// Lets a candidate go first if this peer is about to stand for election, too.
    ///
    /// If two requests for pre-votes cross, the peer with the older log withdraws its own, or
    /// else the one that is less fit, or else the one that is later in the order.
    ///
    /// It tries again if there is no new leader after two
    /// round trips, or after an election timeout. It then yields to nobody until there is a new
    /// leader or a new term.
    mutating func yield(to request: RequestVote, _ step: inout Step) {
        guard let follower = role.follower, follower.timer.yieldedUntil == nil else { return }
        let span = (follower.roundTrip ?? .zero) * 2 + Timing.stagger * 2
        let until = step.now + min(span, timing.electionTimeout.upperBound)
        guard follower.preVote != nil || follower.timer.standsAt < until else { return }
        let lost = lostLeader(of: follower)
        let isFirst =
            request.lastLog == log.last
            && membership.rank(of: id, after: lost)
                < membership.rank(of: request.candidate, after: lost)
        let own = claim.rank
        let other = request.fitness.rank
        let staysFirst = own == other ? isFirst : own < other && request.lastLog == log.last
        guard follower.preVote == nil || !staysFirst else { return }
        role.follower?.timer.yieldedUntil = until
        role.follower?.timer.turn = max(until, follower.timer.turn ?? until)
        role.follower?.preVote = nil
    }

    /// The leader that is gone; a peer that restarted most likely heard the one it voted for.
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

    /// Expects no vote from the leader that ordered this election, because its process is gone.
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
    /// Shortens the election after a refusal: the votes may be split, and a silent voter may be
    /// dead.
    ///
    /// The others get twice the slowest round trip, plus the time to save a vote. The span doubles
    /// with each failed election, because they may be farther away.
    fileprivate mutating func awaitOthers(_ failedElections: Int, _ now: Instant) {
        let patience = (slowestRoundTrip * 2 + Timing.votePatience) * (1 << min(failedElections, 8))
        electionDeadline = min(electionDeadline, max(now, campaign.requests.started + patience))
    }
}
