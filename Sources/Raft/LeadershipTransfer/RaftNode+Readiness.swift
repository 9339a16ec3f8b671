extension RaftNode {
    /// How soon a peer's service would work if the peer led; the soonest comes first.
    ///
    /// It is a preference in elections and hand-overs, and never keeps a peer from leading.
    package enum Readiness: Hashable, Sendable, Comparable {
        /// The peer's standby waits for the lease, or works under it.
        case ready
        /// The peer has no standby, or does not say.
        case cold
        /// The peer's standby cannot take over yet.
        case warming
    }

    /// The least time between two hand-overs of leaders that are warming.
    package static let warmingPause = Duration.seconds(1)

    /// Whether this peer has asked not to stand for election for a while.
    package func isCoolingDown(at now: Instant) -> Bool { now < cooldownUntil }

    /// The ready follower that should take over, if this peer leads and is warming.
    ///
    /// After a hand-over, the new leader waits first, so that the leadership does not go round
    /// while the service fails everywhere.
    package func warmSuccessor(at now: Instant) -> NodeID? {
        guard readiness == .warming, let leader = role.leader,
            leader.cause != .leadershipTransfer || now >= leader.since + Self.warmingPause
        else { return nil }
        return successors(at: now).first {
            leader[$0]?.readiness == .ready && hasReadySuccessor($0, at: now)
        }
    }

    /// How much later than usual it is this peer's turn to stand: a warming peer comes last.
    var turnDelay: Duration {
        readiness == .warming ? Timing.stagger * membership.members.count : .zero
    }

    /// Whether this peer goes before candidates that are not ready.
    ///
    /// An earlier version does not yield to that claim. So after a lost election only the order
    /// counts, or the two would split the votes again.
    var claimsReadiness: Bool { readiness == .ready && failedElections == 0 }

    /// Whether this peer takes its turn at once, instead of answering a candidate that is not ready.
    ///
    /// That uses up the turn, so the candidate's next request gets an answer.
    func goesFirst(before request: RequestVote, at now: Instant) -> Bool {
        guard claimsReadiness, !request.isReady, let follower = role.follower else { return false }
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
