extension Invariants {
    /// Checks the transition of a peer from the state `old` to the state `new`.
    ///
    /// `event` is the event that caused the transition, and `now` is the time on the peer's clock.
    public mutating func check(
        from old: RaftNode, to new: RaftNode, by event: Event, at now: Instant
    ) {
        let isSameTerm = new.durable.term == old.durable.term
        expect(new.durable.term >= old.durable.term, "a term never goes down (§5.1)")
        expect(new.commitIndex >= old.commitIndex, "the commit index never goes down (§5.3)")
        expect(
            !isSameTerm || old.durable.vote == nil || new.durable.vote == old.durable.vote
                || new.durable.lacksRightToVoteInTerm,
            "a vote is never changed within a term (§5.2)")
        // A vote from an earlier step may be for a peer that has since left the cluster, so only a
        // new vote is checked.
        expect(
            new.durable.vote == old.durable.vote
                || new.durable.vote.map(new.membership.contains) ?? true,
            "a vote is cast for a member (§5.2)")
        expect(
            old.durable.votingRights == nil
                || old.durable.votingRights?.areAtLeastAsPermissive(as: new.durable.votingRights)
                    == true,
            "voting rights never grow")
        if !isSameTerm { checkTerm(from: old, to: new, by: event) }
        checkRole(from: old, to: new, by: event, isSameTerm)
        checkTimer(from: old, to: new, by: event, isSameTerm, at: now)
        checkDeadlines(of: new, at: now)
        checkRelease(from: old, to: new, by: event, at: now)
    }

    /// Checks a step of `handleWorkInterruption`, which may do only what an expired timer may.
    package mutating func checkWorkInterruption(
        from old: RaftNode, to new: RaftNode, at now: Instant
    ) {
        check(from: old, to: new, by: .clockAdvanced, at: now)
    }

    private mutating func checkTerm(from old: RaftNode, to new: RaftNode, by event: Event) {
        var allowedTerms = [old.durable.term.next]
        if case .received(let message, _, _) = event {
            allowedTerms.append(contentsOf: [message.term, message.term.next])
        }
        expect(
            allowedTerms.contains(new.durable.term),
            "a peer enters the next term, or the term of a message (§5.1)")
        guard case .received(.requestVote(let request), _, _) = event else { return }
        expect(!request.isPreVote, "a request for a pre-vote changes no term (dissertation §9.6)")
    }

    private mutating func checkRole(
        from old: RaftNode, to new: RaftNode, by event: Event, _ isSameTerm: Bool
    ) {
        switch (old.role, new.role) {
        case (.leader, .leader):
            expect(isSameTerm, "a leader leads one term (§5.1)")
            guard old.log.last != new.log.last else { return }
            expect(
                new.log.entries.starts(with: old.log.suffix(after: new.log.base.index)),
                "a leader never deletes or overwrites an entry of its log (§5.3)")
        case (.leader, .candidate):
            expect(!isSameTerm, "a leader does not stand for election in its own term")
        case (.leader, .follower):
            expect(
                !isSameTerm || event.mayEndLeadership,
                "a leader ends its term by itself, or after a failed transfer")
        case (.follower, .candidate), (.follower, .leader):
            expect(!isSameTerm, "an election begins a term (§5.2)")
        case (.candidate, .leader): expect(isSameTerm, "an election is won in its own term (§5.2)")
        case (.follower, .follower), (.candidate, .follower), (.candidate, .candidate): break
        }
    }

    /// Checks that a follower resets its election timer only for one of the permitted reasons.
    ///
    /// "If election timeout elapses without receiving AppendEntries RPC from current leader or
    /// granting vote to candidate: convert to candidate" (Figure 2, Followers).
    private mutating func checkTimer(
        from old: RaftNode, to new: RaftNode, by event: Event, _ isSameTerm: Bool, at now: Instant
    ) {
        guard case .follower(let before) = old.role, case .follower(let after) = new.role,
            after.timer.deadline > before.timer.deadline
        else { return }
        // The follower may have become a candidate and lost the election, all within this step.
        var hasCampaigned = !isSameTerm && new.durable.vote == new.id
        // A peer that is asked for a pre-vote by a less fit peer starts its own pre-vote instead.
        if case .received(.requestVote(let request), _, _) = event, request.isPreVote,
            new.rankSuccessors(at: now).advertisedFitness.rank < request.fitness.rank
        {
            hasCampaigned = hasCampaigned || after.preVote != nil
        }
        expect(
            hasCampaigned || event.mayResetTimer(of: new),
            """
            the election timer starts anew only for the leader of the term, for a vote that was \
            granted and for an own election (Figure 2)
            """)
    }

    private mutating func checkDeadlines(of node: RaftNode, at now: Instant) {
        let longest = now + node.timing.electionTimeout.upperBound
        switch node.role {
        case .follower(let follower):
            expect(
                follower.timer.deadline <= longest,
                "no follower waits for longer than the longest election timeout (§5.2)")
            expect(
                follower.timer.expiry <= longest,
                "no follower yields for longer than the longest election timeout")
            let lastContact = follower.lastContact ?? now
            expect(lastContact <= now, "nobody has heard a leader in the future")
        case .candidate(let candidate):
            expect(
                candidate.electionDeadline <= now + Timing.longestTimeout,
                "no candidate waits for longer than the longest possible timeout (§5.2)")
        case .leader(let leader):
            expect(
                node.heartbeats.deadline
                    <= now + node.timing.heartbeatPeriod + HeartbeatSchedule.longestDrift,
                "a leader's next heartbeat is never more than a period away")
            expect(
                leader.followers.compactMap(\.lastAnsweredSendTime).allSatisfy { $0 <= now },
                "no follower has answered a request of the future")
        }
    }
}

extension DurableState {
    /// Whether the peer is not allowed to vote in its current term.
    fileprivate var lacksRightToVoteInTerm: Bool { votingRights.map { term <= $0.floor } ?? true }
}

extension VotingRights {
    /// Returns whether these rights allow every vote that `other` allows.
    ///
    /// A value of `nil` for `other` allows no votes at all.
    fileprivate func areAtLeastAsPermissive(as other: VotingRights?) -> Bool {
        other.map { $0.floor >= floor && $0.log >= log } ?? true
    }
}

extension Event {
    /// Whether this event may cause a leader to step down without having seen a later term.
    fileprivate var mayEndLeadership: Bool {
        switch self {
        case .clockAdvanced, .received(.timeoutNowReply, _, _): true
        case .received, .connectionRefused, .transferRequested, .electionCooldown, .willingness,
            .firstRunVouched, .promisesForgotten, .persisted, .proposed, .proposedTogether,
            .snapshotTaken:
            false
        }
    }

    /// Returns whether this event is allowed to reset a follower's election timer.
    fileprivate func mayResetTimer(of node: RaftNode) -> Bool {
        switch self {
        case .clockAdvanced: true
        case .received(.appendEntries(let request), let peer, _):
            request.term == node.durable.term && node.leader == peer
        case .received(.requestVote(let request), let peer, _):
            !request.isPreVote && node.durable.vote == peer && request.term == node.durable.term
        case .received(.probeReply(let reply), let peer, _): reply.isLeader && node.leader == peer
        case .received(.requestVoteReply(let reply), let peer, _):
            reply.isPreVote && reply.isLeader && node.leader == peer
        case .persisted(let change): change.state?.vote != nil
        case .received, .connectionRefused, .transferRequested, .electionCooldown, .willingness,
            .firstRunVouched, .promisesForgotten, .proposed, .proposedTogether, .snapshotTaken:
            false
        }
    }
}
