// The paper relies on random timeouts alone to decide who starts an election, and when. The rules
// in this file elect a leader sooner and split fewer votes. `Successors` decides who goes first.
// Safety depends on none of this.
extension RaftNode {
    /// Returns the time at which this peer should start a pre-vote to replace `leader`.
    ///
    /// All followers notice a dead leader at nearly the same moment, and would split the vote if
    /// they all started at once. Each follower therefore gets its own slot. For example, if peer 1
    /// of three equal peers dies, peer 2 starts about 2 ms after it notices the failure, and peer 3
    /// about 12 ms after it does.
    func electionSlot(after leader: NodeID?, _ step: inout Step) -> Instant {
        let delay = rankSuccessors(at: step.now).slotDelay(after: leader)
        return step.now + delay + step.randomDuration(from: Timing.electionSlotJitter)
    }

    /// Schedules a pre-vote in this follower's slot, without waiting for the election timeout.
    mutating func scheduleEarlyElection(after leader: NodeID?, _ step: inout Step) {
        let slot = electionSlot(after: leader, &step)
        role.follower?.timer.scheduleSlot(at: slot)
    }

    /// Schedules an early pre-vote for a peer that has started and found no leader, unless the
    /// cluster leaves that to the election timeout.
    mutating func skipTimeoutAfterStartIfAllowed(_ step: inout Step) {
        guard timing.failover != .timeoutOnly else { return }
        scheduleEarlyElection(after: nil, &step)
    }

    /// Returns whether this peer should start its own pre-vote instead of answering `request`.
    ///
    /// It should if it would run the service better than the candidate. This happens only once,
    /// because the peer uses up its turn to campaign (its election slot). The candidate's next
    /// request therefore gets a reply.
    func shouldCampaign(insteadOfAnswering request: RequestVote, at now: Instant) -> Bool {
        guard let follower = role.follower, rankSuccessors(at: now).isFitter(than: request) else {
            return false
        }
        // Without probing, a follower usually has no slot and only waits for its election timeout.
        let isWaitingForTimeout = !timing.isProbing && follower.preVote == nil
        let hasSlot = follower.timer.hasSlot || isWaitingForTimeout
        return hasSlot && !follower.timer.hasYielded && request.lastLog == log.last
            && isWillingToLead(at: now)
    }

    /// Lets the sender of a pre-vote request go first, if this peer was about to start an election
    /// too.
    ///
    /// Two peers that campaign at the same time could split the vote, so one of them withdraws. The
    /// peer with the older log withdraws. If the logs are equal, the peer that is less fit to run
    /// the service withdraws. If that is a tie too, the peer whose turn comes later withdraws.
    ///
    /// A peer that has withdrawn gives the other candidate two round trips to win, but at most an
    /// election timeout. It then tries again, and does not withdraw a second time until there is a
    /// new leader or a new term.
    mutating func yieldToCompetingPreVote(_ request: RequestVote, _ step: inout Step) {
        guard let follower = role.follower, !follower.timer.hasYielded else { return }
        let delay = (follower.roundTrip ?? .zero) * 2 + Timing.electionSlotInterval * 2
        let until = step.now + min(delay, timing.electionTimeout.upperBound)
        guard follower.preVote != nil || follower.timer.expiry < until else { return }
        let staysFirst =
            request.lastLog == log.last
            && rankSuccessors(at: step.now).goesBefore(request, after: lostLeader(of: follower))
        guard follower.preVote == nil || !staysFirst else { return }
        role.follower?.timer.yield(until: until)
        role.follower?.preVote = nil
    }

    /// Returns the leader that the coming election replaces, or `nil` if it is unknown.
    ///
    /// A peer that has restarted assumes that the leader was the candidate that it last voted for.
    private func lostLeader(of follower: Follower) -> NodeID? {
        follower.leader ?? follower.formerLeaders.suspected
            ?? (follower.lastContact == nil ? nil : durable.vote)
    }

    /// Probes the leader or schedules an election, after this peer has refused a vote or a
    /// pre-vote.
    ///
    /// If this peer refused because its leader seems alive, it probes the leader. The candidate may
    /// have noticed a failure first.
    ///
    /// If this peer refused because the candidate lacks entries, it schedules its own election,
    /// because it may be the only peer that can win. This applies even to a peer that should not
    /// lead (a witness or a drained peer). Such a peer hands over as soon as another peer has
    /// caught up.
    mutating func probeLeaderOrScheduleElection(
        after refusal: VoteRefusal, of request: RequestVote, _ step: inout Step
    ) {
        if case .leaderIsAlive = refusal { probeLeaderIfTrusted(&step) }
        guard case .logBehind = refusal, request.lastLog < log.last,
            !isLeaderAlive(at: step.now), let follower = role.follower, follower.preVote == nil
        else { return }
        role.follower?.isNeededAsCandidate = true
        // After a lost election, keep the random backoff, because fixed slots would split the vote
        // again.
        guard mayStartElection, failedElections == 0 || !follower.timer.hasSlot else { return }
        let slot = electionSlot(after: request.candidate, &step)
        role.follower?.timer.scheduleSlot(noLaterThan: slot)
    }

    /// Returns the leader that has just been deposed, given a `message` with a higher term.
    ///
    /// If this peer was a healthy leader until now, the result is its own id. If this peer was
    /// following the sender, `peer`, the result is the sender's id. Otherwise, the result is `nil`.
    ///
    /// The result is also `nil` if the sender is a candidate or a new leader, because the old
    /// leader is then already being replaced.
    func leaderDeposed(by message: Message, from peer: NodeID, at now: Instant) -> NodeID? {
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
    /// If this peer is the former leader itself, it starts almost at once, because it can most
    /// likely win again. Any other peer waits for its turn to campaign (its election slot), plus
    /// one round trip. The extra round trip is needed because `leader` may have handed over, and
    /// the successor's first message may still be on its way.
    mutating func scheduleElection(replacing leader: NodeID, _ step: inout Step) {
        let slot =
            leader == id
            ? step.now + step.randomDuration(from: Timing.electionSlotJitter)
            : electionSlot(after: leader, &step) + Timing.electionSlotInterval
                + (role.follower?.roundTrip ?? .zero)
        role.follower?.failureDetector = .suspecting(.deposed)
        role.follower?.formerLeaders.unheard = nil
        role.follower?.timer.scheduleSlot(at: slot)
    }

    /// Whether a follower should postpone its election until its disk has finished a write.
    ///
    /// There are two reasons to wait. If this peer is still saving its vote for another candidate,
    /// that candidate may yet win. If this peer is saving a new term and the disk is slow, its vote
    /// for itself would be saved slowly too. The other peers would then elect a different candidate
    /// in the meantime.
    var shouldPostponeElectionForDisk: Bool {
        let isSavingTermSlowly = host.isFlushSlow && isSavingState
        return isSavingVote || isSavingTermSlowly
    }

    /// Stops waiting for the vote of `leader`, whose process has exited.
    ///
    /// This applies only if `leader` asked this candidate to take over.
    mutating func stopExpectingVote(from leader: NodeID, _ step: inout Step) {
        guard role.candidate?.transfer?.leader == leader else { return }
        role.candidate?.campaign.suspectedLeader = leader
        endElectionIfDecided(&step)
    }

    /// Returns the range for the random delay between a lost election and the next attempt.
    ///
    /// The upper bound doubles with each election that this peer has lost in a row.
    func electionBackoff(for candidate: Candidate, at now: Instant) -> ClosedRange<Duration> {
        // A long election indicates a slow network, so the backoff is at least as long.
        let shortest = min(
            max(Timing.electionSlotInterval, now - candidate.campaign.requests.firstSendTime),
            timing.electionTimeout.lowerBound)
        let longest = min(
            shortest * (4 << min(failedElections, 8)), timing.electionTimeout.upperBound)
        return shortest...longest
    }
}

extension Candidate {
    /// Shortens this candidate's election timeout after a voter has refused.
    ///
    /// A refusal means that the vote may be split. The voters that have not replied may be dead, so
    /// the candidate should not wait long for them. They get twice the slowest round-trip time,
    /// plus the time to save a vote. That timeout doubles with each failed election, in case they
    /// are merely far away.
    mutating func shortenElectionTimeout(_ failedElections: Int, _ now: Instant) {
        let timeout =
            (slowestRoundTrip * 2 + Timing.voteSaveAllowance) * (1 << min(failedElections, 8))
        electionDeadline = min(
            electionDeadline, max(now, campaign.requests.firstSendTime + timeout))
    }
}
