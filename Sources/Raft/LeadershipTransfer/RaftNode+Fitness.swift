extension RaftNode {
    /// The least time between two hand-overs of leaders that are warming or failing.
    package static let warmingPause = Duration.seconds(1)

    /// Whether this peer has asked not to stand for election for a while.
    package func isCoolingDown(at now: Instant) -> Bool { now < cooldownUntil }

    /// The ready follower that should take over, if this peer leads and is warming.
    ///
    /// After a hand-over, the new leader waits first, so that the leadership does not go round
    /// while the service fails everywhere. Peers of the library are never more than cold.
    package func warmSuccessor(at now: Instant, orCold: Bool = false) -> NodeID? {
        guard fitness.readiness == .warming, let leader = role.leader,
            leader.cause != .leadershipTransfer || now >= leader.since + Self.warmingPause
        else { return nil }
        return fittestSuccessor(at: now) {
            $1.readiness == .ready || orCold && $1.readiness == .cold
        }
    }

    /// The fittest of the suitable successors that can be expected to get the whole log.
    ///
    /// A quicker reply only breaks a tie. Otherwise, two failing neighbours would pass the service
    /// between them, and never to a distant peer.
    package func fittestSuccessor(at now: Instant, where isSuitable: (NodeID, Fitness) -> Bool)
        -> NodeID?
    {
        successors(at: now)
            .filter { isSuitable($0, fitness(of: $0)) && hasReadySuccessor($0, at: now) }
            .filter { fitness(of: $0).failure == nil || !awaitsFirstReplies(at: now) }
            .min { fitness(of: $0).rank < fitness(of: $1).rank }
    }

    /// Whether this leader is so new that a fitter follower may still answer for the first time.
    package func awaitsFirstReplies(at now: Instant) -> Bool {
        guard let leader = role.leader else { return false }
        return now < leader.since + timing.heartbeatInterval * 3
            && leader.followers.contains { $0.answered == nil }
    }

    /// The fitness that a follower has reported to this leader.
    package func fitness(of peer: NodeID) -> Fitness { role.leader?[peer]?.fitness ?? Fitness() }

    /// How much later than usual it is this peer's turn to stand, because it is warming or failing.
    var turnDelay: Duration {
        fitness.rank > .sound(.cold) ? Timing.stagger * membership.members.count : .zero
    }

    /// The fitness by which this peer goes before other candidates, or after them.
    ///
    /// An earlier version does not yield to that claim. So after a lost election only the order
    /// counts, or the two would split the votes again.
    var claim: Fitness {
        guard failedElections == 0 else { return Fitness() }
        guard !isLastResort else { return Fitness(failure: .init(.drained)) }
        return Fitness(fitness.rank == .sound(.ready) ? .ready : .cold, failure: fitness.failure)
    }

    /// Whether this peer takes its turn at once, instead of answering a candidate that is less fit.
    ///
    /// That uses up the turn, so the candidate's next request gets an answer.
    func goesFirst(before request: RequestVote, at now: Instant) -> Bool {
        guard claim.rank < request.fitness.rank, let follower = role.follower else { return false }
        let hasTurn = follower.timer.turn != nil || !timing.isProbing && follower.preVote == nil
        return hasTurn && follower.timer.yieldedUntil == nil && request.lastLog == log.last
            && isWilling(at: now)
    }

    /// Waits less for the lease, because the predecessor's guard says that its command has ended.
    ///
    /// A large process ends only after the guard's first order has caused the election. No term
    /// lies between the two leaders, so the order covers every earlier lease.
    mutating func noteLaterWill(_ order: TimeoutNow, _ step: inout Step) {
        guard order.isLeaderDead, order.term < durable.term, order.term.next == durable.term
        else { return }
        let wait = timing.leaseWait(after: order.lease)
        if let first = role.candidate?.transfer, first.leader == order.leader,
            wait < timing.leaseWait(after: first.lease)
        {
            role.candidate?.transfer = order
        }
        guard let leader = role.leader else { return }
        role.leader?.leaseFreeFrom = min(leader.leaseFreeFrom, step.now + wait)
    }

    /// Whether this peer leads, and knows which entries of earlier terms are committed (§8).
    package var leadsWithAllCommitted: Bool {
        isLeader && (log.last == .zero || log.term(at: commitIndex) == durable.term)
    }

    /// Whether this follower has every entry that was committed when its leader sent this request.
    ///
    /// A new leader knows that itself only if its log is empty, or after it has committed an entry.
    package func hasAllCommitted(asOf request: AppendEntries) -> Bool {
        guard request.term == durable.term, request.leader == leader, commitIndex >= request.commit
        else { return false }
        return request.last == .zero || log.term(at: commitIndex) == durable.term
    }
}
