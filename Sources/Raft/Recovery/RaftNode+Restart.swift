/// Tracks the probes that a peer sends to all other peers after a restart, for example to learn
/// whether they have a leader.
struct PostRestartProbing: Hashable, Sendable {
    /// The schedule for repeating the probes, which begins when the peer starts.
    var requests: RequestSchedule

    /// The peers that have not yet given the reply that this peer is waiting for.
    var missing: [NodeID]
}

extension RaftNode {
    /// Asks the remaining peers again whether they have a leader, if the next round of probes is
    /// due.
    ///
    /// A restarted peer assumes that it heard from a leader just before it stopped, and so refuses
    /// to vote for a minimum election timeout. The probes can end that wait early, and they stop
    /// when the wait is over.
    mutating func probeAfterRestart(_ step: inout Step) {
        guard let probing = role.follower?.postRestartProbing,
            step.now >= probing.requests.nextSendTime
        else {
            return
        }
        guard isLeaderAlive(at: step.now) else {
            role.follower?.postRestartProbing = nil
            return
        }
        role.follower?.postRestartProbing?.requests.scheduleRetry(
            after: step.now, maxBackoff: timing.heartbeatInterval)
        for peer in probing.missing { sendProbe(peer, &step) }
        endRestartWaitIfLeaderless(&step)
    }

    /// Handles a reply to a probe sent after a restart, recording whether the sender has a leader
    /// and how long the round trip took.
    mutating func handlePostRestartProbeReply(
        from peer: NodeID, isLeaderless: Bool, sentAt: Instant, _ step: inout Step
    ) {
        guard let follower = role.follower, let probing = follower.postRestartProbing,
            sentAt >= probing.requests.firstSendTime
        else { return }
        updateFollowerRoundTrip(max(follower.roundTrip ?? .zero, step.now - sentAt))
        if isLeaderless { role.follower?.postRestartProbing?.missing.removeAll { $0 == peer } }
        endRestartWaitIfLeaderless(&step)
    }

    /// Ends the wait after a restart and schedules an election, once every other peer has said that
    /// it has no leader.
    ///
    /// If a leader were alive, it would be one of those peers and would have said so.
    private mutating func endRestartWaitIfLeaderless(_ step: inout Step) {
        guard let follower = role.follower, follower.postRestartProbing?.missing.isEmpty ?? false
        else {
            return
        }
        // Other peers that have restarted are probing at the same time, so the election slots are
        // spaced by an additional round trip.
        let roundTrip = follower.roundTrip ?? .zero
        let rank = rankSuccessors(at: step.now).electionRank(of: id, after: nil)
        let slot = electionSlot(after: nil, &step) + roundTrip * rank
        role.follower?.postRestartProbing = nil
        role.follower?.failureDetector = .suspecting(.firstStart)
        role.follower?.timer.scheduleSlot(at: slot)
    }

    /// Returns whether this peer is not the leader and has no contact with a live leader.
    package func isLeaderless(at now: Instant) -> Bool {
        switch role {
        case .follower(let follower): follower.leader == nil || !isLeaderAlive(at: now)
        case .candidate: true
        case .leader: false
        }
    }
}
