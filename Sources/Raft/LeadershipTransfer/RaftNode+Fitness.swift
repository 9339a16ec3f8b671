extension RaftNode {
    /// The minimum time between two hand-overs that are caused by a service that is warming up or
    /// failing.
    package static let minFitnessHandOverInterval = Duration.seconds(1)

    /// Returns whether this peer has been asked not to start elections for a while, by
    /// ``Event/electionCooldown(for:)``.
    package func isInElectionCooldown(at now: Instant) -> Bool { now < cooldownUntil }

    /// Returns a follower whose service is ready to take over while this leader's own service is
    /// still warming up.
    ///
    /// The result is `nil` if there is no such follower, if this peer is not the leader, or if its
    /// service is not warming up.
    ///
    /// A leader that took over in a hand-over waits for ``minFitnessHandOverInterval`` first, so
    /// that the leadership does not circle while the service fails everywhere. With `orCold`, a
    /// follower that has yet to start its service qualifies too, because peers that use the
    /// `RaftPeer` library are never better than cold.
    package func successorWithReadyService(at now: Instant, orCold: Bool = false) -> NodeID? {
        guard fitness.readiness == .warming, let leader = role.leader,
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

    /// Returns the fittest successor that satisfies `isSuitable` and can be expected to receive the
    /// whole log in time, or `nil` if there is none.
    ///
    /// A faster reply only breaks ties. Otherwise, two failing peers that are close to each other
    /// would pass the service back and forth, and never to a distant peer.
    package func fittestSuccessor(at now: Instant, where isSuitable: (NodeID, Fitness) -> Bool)
        -> NodeID?
    {
        successors(at: now)
            .filter { isSuitable($0, fitness(of: $0)) && hasSuccessorThatKeepsUp($0, at: now) }
            .filter { fitness(of: $0).failure == nil || !awaitsFirstReplies(at: now) }
            .min { fitness(of: $0).rank < fitness(of: $1).rank }
    }

    /// Returns whether this leader was elected so recently that a fitter follower may not have had
    /// time to reply yet.
    package func awaitsFirstReplies(at now: Instant) -> Bool {
        guard let leader = role.leader else { return false }
        return now < leader.electionTime + timing.heartbeatInterval * 3
            && leader.followers.contains { $0.lastAnsweredSendTime == nil }
    }

    /// Returns the fitness that a follower last reported to this leader, or the default fitness if
    /// it has reported none.
    package func fitness(of peer: NodeID) -> Fitness { role.leader?[peer]?.fitness ?? Fitness() }

    /// The extra delay that makes this peer campaign after all other peers while its service is
    /// warming up or failing.
    var electionSlotDelay: Duration {
        fitness.rank > .healthy(.cold)
            ? Timing.electionSlotInterval * membership.members.count : .zero
    }

    /// The fitness that this peer reports in its pre-vote requests, which decides who goes first
    /// when two peers campaign at once.
    ///
    /// After a lost election, the peer reports the default fitness, so that only the order of the
    /// election slots counts. Peers that run an earlier release do not yield to a fitter candidate,
    /// and the vote would otherwise be split again.
    var advertisedFitness: Fitness {
        guard failedElections == 0 else { return Fitness() }
        guard !isLastResort else { return Fitness(failure: .init(.drained)) }
        return Fitness(fitness.rank == .healthy(.ready) ? .ready : .cold, failure: fitness.failure)
    }

    /// Returns whether this peer should start its own pre-vote instead of answering `request`,
    /// because it would run the service better than the candidate.
    ///
    /// A peer does this only once, because it uses up its election slot. The candidate's next
    /// request therefore gets a reply.
    func shouldCampaign(before request: RequestVote, at now: Instant) -> Bool {
        guard advertisedFitness.rank < request.fitness.rank, let follower = role.follower else {
            return false
        }
        // Without probing, a follower usually has no slot and only waits for its election timeout.
        let isWaitingForTimeout = !timing.isProbing && follower.preVote == nil
        let hasSlot = follower.timer.slot != nil || isWaitingForTimeout
        return hasSlot && follower.timer.yieldedUntil == nil && request.lastLog == log.last
            && isWillingToLead(at: now)
    }

    /// Shortens the wait for a dead leader's lease, on a report that the leader's service has
    /// exited.
    ///
    /// The report comes from the guard, a process that outlives the leader. A large service may
    /// finish exiting only after the guard's first `TimeoutNow` has triggered the election, so the
    /// guard then sends a second one. This peer accepts it only in the very next term. No other
    /// leader can have come in between, so the request covers every earlier lease.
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
    /// A new leader's commit index is reliable only if its log is empty, or after it has committed
    /// an entry from its own term.
    package func hasAllCommittedEntries(asOf request: AppendEntries) -> Bool {
        guard request.term == durable.term, request.leader == leader, commitIndex >= request.commit
        else { return false }
        return request.last == .zero || log.term(at: commitIndex) == durable.term
    }
}
