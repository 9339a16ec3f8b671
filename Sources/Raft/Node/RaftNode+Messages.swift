extension RaftNode {
    /// Passes a message to the handler for its type, after adopting the message's term if that term
    /// is higher.
    ///
    /// The message is ignored if its sender is neither a member nor a learner, or if the message
    /// names another peer as its candidate or leader.
    mutating func receive(_ message: Message, from peer: NodeID, _ step: inout Step) {
        guard others.contains(peer) || learners.contains(peer) else { return }
        if let claimedSender = message.claimedSender, claimedSender != peer { return }
        noteReception(&step)
        if case .probe(let probe) = message { noteDamagedPeer(probe, &step) }
        if case .probeReply(let reply) = message {
            // Handle the reply before adopting its term. Adopting a higher term would complete a
            // bootstrap and grant unlimited voting rights, although this reply may show that the
            // cluster is not new.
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

    /// Returns whether the rule "adopt a higher term" applies to `message`.
    ///
    /// There are two exceptions. A pre-vote request and its grant belong to an election that has
    /// not started, so no peer has to enter its term. A vote request has no effect while this peer
    /// protects a live leader.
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

    /// Returns the leader that loses its office through a message with a higher term, when the
    /// message names no candidate or new leader.
    ///
    /// The result is this peer if it was a healthy leader until now, or the sender if this peer was
    /// following the sender. In all other cases it is `nil`.
    private func leaderDeposed(by message: Message, from peer: NodeID, at now: Instant) -> NodeID? {
        guard message.claimedSender == nil else { return nil }
        if case .probeReply(let reply) = message, reply.isLeader { return nil }
        switch role {
        case .follower(let follower): return follower.leader == peer ? peer : nil
        case .candidate: return nil
        case .leader(let leader): return leader.transfer == nil && isLeaderAlive(at: now) ? id : nil
        }
    }

    /// Schedules an early pre-vote, because `leader` no longer leads and no successor is known.
    ///
    /// If this peer is the former leader, it starts almost at once, because it most likely has
    /// everything that it needs to be elected again. Any other peer waits for its election slot
    /// plus one round trip, because the leader may have handed over to a peer that has not been
    /// heard yet.
    mutating func stand(after leader: NodeID, _ step: inout Step) {
        let slot =
            leader == id
            ? step.now + step.draw(from: Timing.turnJitter)
            : turn(after: leader, &step) + Timing.stagger + (role.follower?.roundTrip ?? .zero)
        role.follower?.failureDetector = .suspecting(.deposed)
        role.follower?.lost.unheard = nil
        role.follower?.timer.turn = slot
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
