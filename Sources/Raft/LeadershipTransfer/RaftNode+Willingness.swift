extension RaftNode {
    /// Returns whether this peer has been asked not to start elections for a while, by
    /// ``Event/electionCooldown(for:)``.
    package func isInElectionCooldown(at now: Instant) -> Bool { now < cooldownUntil }

    /// Returns whether this peer would accept the leadership now.
    ///
    /// The peer must be allowed to start an election, and must not have been asked to hold off for
    /// a while (a cooldown). The cooldown is ignored if the peer has entries that a candidate
    /// lacks, because it may then be the only peer that can win.
    package func isWillingToLead(at now: Instant) -> Bool {
        guard mayStartElection else { return false }
        return now >= cooldownUntil || role.follower?.isNeededAsCandidate == true
    }

    /// Returns whether this peer is the leader or may soon become the leader.
    ///
    /// The result is true for a leader and for a candidate. For a follower, it is true only if the
    /// follower has no leader, is willing to lead, and has not been refused a pre-vote.
    package func mayLeadSoon(at now: Instant) -> Bool {
        guard let follower = role.follower else { return true }
        let isRefused = follower.preVote?.refused.isEmpty == false
        return follower.leader == nil && !isRefused && isWillingToLead(at: now)
    }

    /// Whether this peer may run for election as a last resort, although it was told to avoid
    /// leading (drained).
    ///
    /// Suppose that peer 1 is drained while it leads term 4, and no other peer takes over. Peer 1
    /// may then run for term 5. If it wins, no other peer can have led in between, so the service
    /// has never moved and may continue on peer 1. It may not run for term 6, because another peer
    /// may have led term 5.
    var isLastResort: Bool { reservedTerm.map { durable.term < $0 && isEligibleToLead } ?? false }

    /// Whether this peer keeps the right to be re-elected in the next term, in case no other peer
    /// takes over.
    ///
    /// A peer gets that right if it is told to avoid leading (drained) while it is the leader.
    package var hasReservedTerm: Bool { reservedTerm != nil }

    /// Sets whether this peer is drained, which means that it avoids leading.
    ///
    /// If this peer is the leader when it is drained, it may be re-elected once as a last resort.
    /// If it is not the leader, it abandons any campaign and has no such right.
    mutating func setDrained(_ isDrained: Bool, _ step: inout Step) {
        self.isDrained = isDrained
        reserveNextTermIfDrained()
        if isDrained { abandonCampaign(&step) }
    }

    /// Lets a drained leader be re-elected in the next term, in case no other peer takes over.
    ///
    /// The reservation is cleared if this peer is not a drained leader. It is also cleared if this
    /// peer was elected only for its log, because such a leader does not run the service.
    mutating func reserveNextTermIfDrained() {
        let mayReserve = isDrained && role.leader?.isCaretaker == false && durable.term < .last
        reservedTerm = mayReserve ? durable.term.next : nil
    }

    /// Cancels any pre-vote or election that this peer has started, and any early election that it
    /// has scheduled.
    mutating func abandonCampaign(_ step: inout Step) {
        switch role {
        case .follower:
            role.follower?.preVote = nil
            role.follower?.timer.cancelSlot()
        case .candidate: loseElection(&step)
        case .leader: break
        }
    }
}
