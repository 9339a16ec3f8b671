extension RaftNode {
    /// The minimum time between two hand-overs while the service is warming up or failing.
    package static let minFitnessHandOverInterval = Duration.seconds(1)

    /// Returns whether this peer has been asked not to start elections for a while, by
    /// ``Event/electionCooldown(for:)``.
    package func isInElectionCooldown(at now: Instant) -> Bool { now < cooldownUntil }

    /// Returns a follower that could provide the service sooner than this leader, whose own service
    /// is still warming up.
    ///
    /// The result is `nil` if there is no such follower, if this peer is not the leader, or if its
    /// service is not warming up.
    ///
    /// A leader that has just taken over in a hand-over first waits for
    /// ``minFitnessHandOverInterval``. Otherwise, the leadership would race from peer to peer while
    /// the service fails everywhere.
    ///
    /// Normally, the follower's service must be ready. With `orCold`, a follower that would first
    /// have to start its service qualifies too. That is needed for peers that use the `RaftPeer`
    /// library, because they never report that they are ready.
    package func successorWithReadyService(at now: Instant, orCold: Bool = false) -> NodeID? {
        guard host.fitness.readiness == .warming, let leader = role.leader,
            leader.cause != .leadershipTransfer
                || now >= leader.electionTime + Self.minFitnessHandOverInterval
        else { return nil }
        return fittestSuccessor(at: now) { _, fitness in
            switch fitness.readiness {
            case .ready: true
            case .cold: orCold
            case .warming: false
            }
        }
    }

    /// Returns the follower that would run the service best, or `nil` if no follower qualifies.
    ///
    /// A follower qualifies if it satisfies `isSuitable`, has no worse links than this leader, and
    /// is fast enough to receive the whole log during a hand-over.
    ///
    /// How promptly a follower replies only breaks ties. Otherwise, two failing peers that are
    /// close to each other would pass the service back and forth, and a distant peer would never
    /// get its turn.
    package func fittestSuccessor(at now: Instant, where isSuitable: (NodeID, Fitness) -> Bool)
        -> NodeID?
    {
        guard let leader = role.leader else { return nil }
        return successors(at: now)
            .filter { leader[$0]?.links != .poor || isSlowToRenewLease(leader, at: now) }
            .filter { isSuitable($0, fitness(of: $0)) && hasSuccessorThatKeepsUp($0, at: now) }
            .filter { fitness(of: $0).failure == nil || !awaitsFirstFollowerReplies(at: now) }
            .min { fitness(of: $0).rank < fitness(of: $1).rank }
    }

    /// Returns whether this leader has just been elected, and some follower has not replied yet.
    ///
    /// That follower may turn out to be the fittest successor.
    package func awaitsFirstFollowerReplies(at now: Instant) -> Bool {
        guard let leader = role.leader else { return false }
        return now < leader.electionTime + timing.heartbeatInterval * 3
            && leader.followers.contains { $0.lastAnsweredSendTime == nil }
    }

    /// Returns whether this peer has been the leader for at least `duration`.
    package func hasLed(for duration: Duration, at now: Instant) -> Bool {
        role.leader.map { now >= $0.electionTime + duration } ?? false
    }

    /// Returns the fitness that a follower last reported to this leader, or the default fitness if
    /// it has reported none.
    package func fitness(of peer: NodeID) -> Fitness { role.leader?[peer]?.fitness ?? Fitness() }

    /// The extra time that this peer waits before it campaigns, if its service is warming up or
    /// failing, or if its links are poor.
    ///
    /// The delay lets all healthy peers go first.
    var electionSlotDelay: Duration {
        if hasPoorLinks { return timing.heartbeatInterval * 2 }
        return host.fitness.rank > .healthy(.cold)
            ? Timing.electionSlotInterval * membership.members.count : .zero
    }

    /// The fitness that this peer reports in its pre-vote requests.
    ///
    /// When two peers campaign at once, the less fit one withdraws. Peers that run an earlier
    /// release do not know this rule, so the vote can still be split. After a lost election, this
    /// peer therefore reports the default fitness. The peers' fixed order then decides alone who
    /// goes first.
    var advertisedFitness: Fitness {
        guard failedElections == 0 else { return Fitness() }
        guard !hasPoorLinks else { return Fitness(failure: .init(.network)) }
        guard !isLastResort else { return Fitness(failure: .init(.drained)) }
        let fitness = host.fitness
        return Fitness(fitness.rank == .healthy(.ready) ? .ready : .cold, failure: fitness.failure)
    }

    /// Returns whether this peer should start its own pre-vote instead of answering `request`.
    ///
    /// It should if it would run the service better than the candidate. This happens only once,
    /// because the peer uses up its turn to campaign (its election slot). The candidate's next
    /// request therefore gets a reply.
    func shouldCampaign(insteadOfAnswering request: RequestVote, at now: Instant) -> Bool {
        guard advertisedFitness.rank < request.fitness.rank, let follower = role.follower else {
            return false
        }
        // Without probing, a follower usually has no slot and only waits for its election timeout.
        let isWaitingForTimeout = !timing.isProbing && follower.preVote == nil
        let hasSlot = follower.timer.hasSlot || isWaitingForTimeout
        return hasSlot && !follower.timer.hasYielded && request.lastLog == log.last
            && isWillingToLead(at: now)
    }

    /// Lets this peer claim its lease sooner, because the dead leader's service has exited.
    ///
    /// When a leader's process dies, a companion process (the guard) sends `TimeoutNow` to trigger
    /// an election. A large service may still be exiting at that point. The guard then sends a
    /// second `TimeoutNow` once the service is gone, and this method handles it.
    ///
    /// The request counts only in the term right after the dead leader's term. No other leader can
    /// have come in between, so there is no other lease to wait for.
    mutating func shortenLeaseWait(_ request: TimeoutNow, _ step: inout Step) {
        guard request.isLeaderDead, request.term < durable.term, request.term.next == durable.term
        else { return }
        let wait = timing.leaseWait(after: request.lease)
        if let first = role.candidate?.transfer, first.leader == request.leader,
            wait < timing.leaseWait(after: first.lease)
        {
            role.candidate?.transfer = request
        }
        guard let leader = role.leader else { return }
        role.leader?.leaseFreeFrom = min(leader.leaseFreeFrom, step.now + wait)
    }

    /// Whether this peer is the leader and knows which entries from earlier terms are committed
    /// (§8).
    package var leadsWithAllCommitted: Bool {
        isLeader && (log.last == .zero || log.term(at: commitIndex) == durable.term)
    }

    /// Returns whether this follower has every entry that was committed when its leader sent
    /// `request`.
    ///
    /// A new leader may not know yet which entries are committed. Its commit index therefore counts
    /// only after it has committed an entry from its own term, or if its log is empty.
    package func hasAllCommittedEntries(asOf request: AppendEntries) -> Bool {
        guard request.term == durable.term, request.leader == leader, commitIndex >= request.commit
        else { return false }
        return request.last == .zero || log.term(at: commitIndex) == durable.term
    }
}
