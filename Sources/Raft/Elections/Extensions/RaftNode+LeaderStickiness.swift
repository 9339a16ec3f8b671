// A peer that hears from its leader does not help to replace it (dissertation §4.2.3).
extension RaftNode {
    /// Returns whether this peer disregards a vote request because its leader is still alive.
    ///
    /// A server that has recently heard from a leader "does not update its term or grant its vote"
    /// (dissertation §4.2.3). Suppose that peer 1 leads term 4, and only the link between peers 1
    /// and 3 fails. Without this rule, peer 3 would time out and win term 5 with the vote of peer
    /// 2. Peer 1 would then hear no leader and win term 6 in the same way. The two would keep
    /// deposing each other for as long as their logs stayed equal. With the rule, peer 2 refuses,
    /// and peer 1 keeps leading.
    ///
    /// Two candidates are exempt. One is the successor that the leader has asked to take over. The
    /// other is the leader itself, which has evidently stepped down if it campaigns in a later
    /// term.
    func protectsLeader(from request: RequestVote, at now: Instant) -> Bool {
        let isLeaderItself =
            role.follower?.leader == request.candidate && request.term > durable.term
        return !request.isLeadershipTransfer && !isLeaderItself && isLeaderAlive(at: now)
    }

    /// Returns whether this peer has heard from a leader within the minimum election timeout, and
    /// does not suspect that the leader has failed.
    ///
    /// A refused connection counts as a suspicion only after its grace period has ended. A leader
    /// considers itself alive if a majority has replied to it within the minimum election timeout.
    package func isLeaderAlive(at now: Instant) -> Bool {
        switch role {
        case .follower(let follower):
            guard let lastContact = follower.lastContact,
                !follower.failureDetector.isSuspicionConfirmed(at: now)
            else { return false }
            return now < lastContact + timing.electionTimeout.lowerBound
        case .candidate: return false
        case .leader(let leader):
            return now < lastQuorumContact(of: leader, at: now) + timing.electionTimeout.lowerBound
        }
    }

    /// Returns the leader, unless this peer is a follower that has given up on it.
    ///
    /// `leader` keeps naming a dead leader until the next election, which never comes if the
    /// majority is lost.
    package func trustedLeader(at now: Instant) -> NodeID? {
        isLeader || isLeaderAlive(at: now) ? leader : nil
    }

    /// When a follower gives up on its leader at the latest, unless it hears from the leader again.
    package var leaderTrustEnd: Instant? {
        role.follower?.lastContact.map { $0 + timing.electionTimeout.lowerBound }
    }

    /// Returns a refusal if granting the vote could disrupt a live leader, or `nil` if the paper's
    /// rules should decide.
    ///
    /// A peer that has just restarted refuses too. It may have acknowledged a heartbeat just before
    /// the restart, and the leader's lease may still rely on that. If this peer has already granted
    /// the vote, a live leader does not stop it from repeating the vote.
    func leaderStickinessRefusal(of request: RequestVote, at now: Instant) -> VoteRefusal? {
        if isBoundByEarlierPromise { return .leaderIsAlive(nil) }
        guard !hasAlreadyGranted(request), protectsLeader(from: request, at: now) else {
            return nil
        }
        return .leaderIsAlive(leader)
    }
}
