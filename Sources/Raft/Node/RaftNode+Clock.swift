extension RaftNode {
    /// Does all the work whose deadline has passed, such as sending heartbeats, repeating requests
    /// or starting an election.
    mutating func advanceClock(_ step: inout Step) {
        askForRecovery(&step)
        askAfterRestart(&step)
        watchEarlierPromise(&step)
        reportGap(&step)
        switch role {
        case .follower(let follower): advanceFollower(follower, &step)
        case .candidate(let candidate): advanceCandidate(candidate, &step)
        case .leader(let leader): advanceLeader(leader, &step)
        }
    }

    private mutating func advanceFollower(_ follower: Follower, _ step: inout Step) {
        guard step.now < follower.timer.standsAt else {
            guard isSavingVote || isFlushSlow && isSavingState else { return startPreVote(&step) }
            // The candidate that gets this peer's vote may still win. And a peer that still saves a
            // term would save its own vote so long after its voters that they would elect a rival.
            role.follower?.resetTimer(timing, &step)
            return
        }
        if let due = follower.failureDetector.deadline, step.now >= due { watchLeader(&step) }
        // Advancing the failure detector may have won the pre-vote, so the role is read again.
        if let preVote = role.follower?.preVote, step.now >= preVote.requests.next {
            askForPreVotes(&step)
        }
    }

    /// Probes the leader, or confirms the suspicion if the grace period after a refused connection
    /// has ended.
    private mutating func watchLeader(_ step: inout Step) {
        guard case .refused = role.follower?.failureDetector else { return probeLeader(&step) }
        // The leader did not reply during the grace period.
        role.follower?.failureDetector = .suspecting(.refused)
        settlePreVote(&step)
    }

    /// "If election timeout elapses: start new election" (Figure 2, Candidates).
    private mutating func advanceCandidate(_ candidate: Candidate, _ step: inout Step) {
        if step.now < candidate.electionDeadline {
            if step.now >= candidate.campaign.requests.next { askForVotes(&step) }
        } else if candidate.campaign.result(in: membership) == .won {
            // The candidate only has to save its own vote to win.
            role.candidate?.electionDeadline = step.now + timing.electionTimeout.upperBound
        } else {
            loseElection(&step)
            // If a voter refused, another candidate may have the missing votes, and goes first.
            if candidate.campaign.refused.isEmpty { startPreVote(&step) }
        }
    }

    /// Sends the leader's heartbeats, probes and retries that are due.
    ///
    /// The leader steps down instead if no majority has replied for the maximum election timeout
    /// (dissertation §6.2).
    private mutating func advanceLeader(_ leader: Leader, _ step: inout Step) {
        let contact = quorumContact(of: leader, at: step.now)
        guard step.now < contact + timing.electionTimeout.upperBound else {
            return stepDown(.lostQuorum, &step)
        }
        if let due = leader.failureDetector.deadline, step.now >= due { probeFollowers(&step) }
        if let transfer = leader.transfer, step.now >= transfer.deadline { continueTransfer(&step) }
        guard isLeader else { return }
        // Rewind to the unanswered entries before sending heartbeats. Otherwise, a heartbeat and a
        // longer request would share a sequence number, and the reply of an earlier release to the
        // heartbeat would count for both.
        let unanswered = leader.followers.filter { $0.resendAt.map { $0 <= step.now } ?? false }
        for follower in unanswered { role.leader?[follower.peer]?.goBack() }
        sendHeartbeats(&step)
        for follower in unanswered { replicate(to: follower.peer, &step) }
    }
}
