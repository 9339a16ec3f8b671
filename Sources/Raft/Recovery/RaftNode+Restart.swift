/// A question to all others after a restart, such as whether they hear a leader.
struct RestartInquiry: Hashable, Sendable {
    /// When to ask, beginning at the start of the peer.
    var requests: RequestSchedule

    /// The peers that have not given the awaited answer yet.
    var missing: [NodeID]
}

extension RaftNode {
    /// Repeats the question to the missing peers, while this peer keeps its promise to a leader.
    mutating func askAfterRestart(_ step: inout Step) {
        guard let inquiry = role.follower?.inquiry, step.now >= inquiry.requests.next else {
            return
        }
        guard isLeaderAlive(at: step.now) else {
            role.follower?.inquiry = nil
            return
        }
        role.follower?.inquiry?.requests.noteSent(
            at: step.now, longestPause: timing.heartbeatInterval)
        for peer in inquiry.missing { probe(peer, &step) }
        settleInquiry(&step)
    }

    /// Learns whether a peer hears a leader, and how far away the slowest peer is.
    mutating func noteAfterRestart(
        _ peer: NodeID, isLeaderless: Bool, asked: Instant, _ step: inout Step
    ) {
        guard let follower = role.follower, let inquiry = follower.inquiry,
            asked >= inquiry.requests.started
        else { return }
        noteRoundTrip(max(follower.roundTrip ?? .zero, step.now - asked))
        if isLeaderless { role.follower?.inquiry?.missing.removeAll { $0 == peer } }
        settleInquiry(&step)
    }

    /// Ends its promise to a leader when all others, a live leader among them, say that there is
    /// none.
    private mutating func settleInquiry(_ step: inout Step) {
        guard let follower = role.follower, follower.inquiry?.missing.isEmpty ?? false else {
            return
        }
        // The other peers that restarted ask at the same time, so a turn includes their distance.
        let distance = follower.roundTrip ?? .zero
        let turn = turn(after: nil, &step) + distance * membership.rank(of: id, after: nil)
        role.follower?.inquiry = nil
        role.follower?.failureDetector = .suspecting(.firstStart)
        role.follower?.timer.turn = turn
    }

    /// Whether this peer neither leads nor hears a leader.
    package func isLeaderless(at now: Instant) -> Bool {
        switch role {
        case .follower(let follower): follower.leader == nil || !isLeaderAlive(at: now)
        case .candidate: true
        case .leader: false
        }
    }
}
