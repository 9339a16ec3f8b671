extension RaftNode {
    /// Handles a message by the box of Figure 2 that it belongs to, if its sender is the named
    /// member.
    mutating func receive(_ message: Message, from peer: NodeID, _ step: inout Step) {
        guard others.contains(peer) || learners.contains(peer),
            message.claimedSender ?? peer == peer
        else { return }
        noteReception(&step)
        if case .probe(let probe) = message { noteDamagedPeer(probe, &step) }
        if case .probeReply(let reply) = message {
            // This comes before the message's term. A higher term ends a bootstrap with unlimited
            // voting rights, but this reply may show that the cluster is not new.
            handleRecoveryReply(reply, from: peer, &step)
            noteSameTiming(of: peer, &step)
        }
        if isBindingTerm(of: message, step.now) { observe(message, from: peer, &step) }
        switch message {
        case .requestVote(let request) where request.isPreVote:
            handlePreVote(request, from: peer, &step)
        case .requestVote(let request): handleRequestVote(request, from: peer, &step)
        case .requestVoteReply(let reply): handleRequestVoteReply(reply, from: peer, &step)
        case .appendEntries(let request): handleAppendEntries(request, from: peer, &step)
        case .appendEntriesReply(let reply): handleAppendEntriesReply(reply, from: peer, &step)
        case .probe(let probe): handleProbe(probe, from: peer, &step)
        case .probeReply(let reply): handleProbeReply(reply, from: peer, &step)
        case .timeoutNow(let request): handleTimeoutNow(request, from: peer, &step)
        case .timeoutNowReply(let reply): handleTimeoutNowReply(reply, from: peer, &step)
        }
    }

    /// Whether this peer must adopt the message's term.
    ///
    /// A request for a pre-vote and its grant name a term that no peer has to be in yet. A vote
    /// request has no effect while a leader is alive.
    private func isBindingTerm(of message: Message, _ now: Instant) -> Bool {
        guard case .requestVote(let request) = message else { return !message.grantsPreVote }
        return !request.isPreVote && !isProtected(from: request, at: now)
    }

    /// "If RPC request or response contains term T > currentTerm: set currentTerm = T, convert to
    /// follower (§5.1)" (Figure 2, All Servers).
    private mutating func observe(_ message: Message, from peer: NodeID, _ step: inout Step) {
        let term = message.term
        guard term > durable.term else { return }
        let deposed = leaderDeposed(by: message, from: peer, at: step.now)
        if let leader = role.leader {
            step.observe(.leadershipLost(durable.term, leader.loss(to: peer, in: term)))
        }
        step.observe(.termAdvanced(term, by: peer))
        advance(to: term)
        becomeFollower(&step)
        if case .requestVote(let request) = message { shortenLease(request.lease, &step) }
        if let deposed { stand(after: deposed, &step) }
    }

    /// The leader that a message of a later term deposes, if no successor is known: this peer if a
    /// majority heard it until now, or the sender.
    private func leaderDeposed(by message: Message, from peer: NodeID, at now: Instant) -> NodeID? {
        guard message.claimedSender == nil else { return nil }
        if case .probeReply(let reply) = message, reply.isLeader { return nil }
        switch role {
        case .follower(let follower): return follower.leader == peer ? peer : nil
        case .candidate: return nil
        case .leader(let leader): return leader.transfer == nil && isLeaderAlive(at: now) ? id : nil
        }
    }

    /// Plans to ask for pre-votes after a leader was deposed.
    ///
    /// The deposed leader asks at once, because it most likely has everything that it needs to be
    /// elected again. The others wait for their turn and for a round trip, because the leader may
    /// have handed over to a peer that they do not hear yet.
    mutating func stand(after leader: NodeID, _ step: inout Step) {
        let turn =
            leader == id
            ? step.now + step.draw(from: Timing.turnJitter)
            : turn(after: leader, &step) + Timing.stagger + (role.follower?.roundTrip ?? .zero)
        role.follower?.failureDetector = .suspecting(.deposed)
        role.follower?.lost.unheard = nil
        role.follower?.timer.turn = turn
    }

    /// Becomes a follower without a leader; a follower's election timer runs on.
    mutating func becomeFollower(_ step: inout Step) {
        var follower = Follower(electionDeadline: step.now)
        switch role {
        case .follower(let before):
            follower.timer = ElectionTimer(deadline: before.timer.deadline, turn: before.timer.turn)
            follower.lost.suspected = before.suspect
            if timing.isProbing { follower.lost.unheard = before.leader ?? before.lost.unheard }
            // The distance between the peers hardly changes from term to term.
            follower.roundTrip = before.roundTrip
        case .candidate(let before):
            follower.resetTimer(timing, &step)
            follower.lost.suspected = before.campaign.silentSuspect
            follower.roundTrip = before.slowestRoundTrip
        case .leader:
            follower.resetTimer(timing, &step)
            lastAcknowledged = step.now
        }
        role = .follower(follower)
    }
}
