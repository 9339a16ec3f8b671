extension RaftNode {
    /// How long a follower must have been continuously healthy before a leader with a lower
    /// priority hands over to it.
    package static let preemptionDelay = Duration.seconds(30)

    /// How recently a follower must have saved entries for its disk to count as working.
    ///
    /// The window can be short, because the leader repeats the check after every reply from a
    /// follower.
    private static let recentProgressWindow = Duration.milliseconds(10)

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

    /// Returns the follower that this leader should hand over to, and the reason.
    ///
    /// The result is `nil` if this peer should keep leading or is not the leader.
    ///
    /// A leader hands over to the best successor if it is drained, is a witness, is leaving the
    /// cluster, or can no longer receive messages. Any other leader hands over only if
    /// `isPreempting` is true, and only to a follower with a higher priority. For the last 30
    /// seconds, that follower must have been in contact with a majority, willing to lead, and
    /// keeping up with the log.
    ///
    /// A leader that can still run the service waits for a follower that has the whole log or is
    /// catching up. A transfer to any other follower would fail, and would interrupt the service
    /// for nothing.
    public func preferredSuccession(at now: Instant, isPreempting: Bool) -> Succession? {
        guard let leader = role.leader else { return nil }
        let reason: Succession.Reason =
            if isDrained { .drained } else if leader.isDeaf { .deaf } else { .priority }
        let successor: NodeID?
        if mustHandOver {
            successor =
                canPostponeHandOver
                ? upToDateSuccessor(at: now) : urgentSuccessor(of: leader, at: now)
        } else if isPreempting {
            successor = successors(at: now).first { peer in
                membership.priority(of: peer) > membership.priority(of: id)
                    && isStableEnoughToPreempt(peer, of: leader, at: now)
            }
        } else {
            successor = nil
        }
        return successor.map { Succession(successor: $0, reason: reason) }
    }

    /// Whether this peer is the leader but should hand over to another peer.
    ///
    /// That is the case if it is drained, is a witness, is leaving the cluster, has lost its
    /// network, or can no longer receive messages.
    package var mustHandOver: Bool {
        guard let leader = role.leader else { return false }
        return leader.isDeaf || !wantsToLead
    }

    /// Whether this leader can keep running the service while it waits for a suitable successor.
    package var canPostponeHandOver: Bool {
        guard let leader = role.leader else { return false }
        return !leader.isDeaf && !leader.isCaretaker && host.fitness.reason != .network
    }

    /// Returns the best successor for a leader that cannot run the service, or `nil` if it should
    /// wait for one.
    ///
    /// A leader that was elected only for its log often follows a fault of the network. A transfer
    /// to a follower that is cut off from the others would cost an election timeout, so the leader
    /// waits a moment for a follower to pass its link check.
    private func urgentSuccessor(of leader: Leader, at now: Instant) -> NodeID? {
        let candidates = successors(at: now)
        guard leader.isCaretaker else { return candidates.first }
        let checked = candidates.first { leader[$0]?.hasTrustedLinks == true }
        let hasWaited = now >= leader.electionTime + timing.electionTimeout.upperBound
        return checked ?? (hasWaited ? candidates.first : nil)
    }

    /// Returns the best successor that has the whole log or is about to get it, or `nil` if there
    /// is none.
    package func upToDateSuccessor(at now: Instant) -> NodeID? {
        successors(at: now).first { peer in
            guard let follower = role.leader?[peer] else { return false }
            return follower.match == log.last.index || isCatchingUp(follower, at: now)
        }
    }

    /// Returns whether a follower is saving entries quickly enough for a leadership transfer to
    /// succeed.
    ///
    /// The follower must have saved entries just now, and its lag must have been measured as short.
    /// Neither condition is enough by itself:
    ///
    /// - The lag is still short if the follower's disk filled up only a moment ago.
    /// - Progress can be an illusion. Suppose that the disk of peer 2 filled up at entry 30 of 40.
    ///   Its first reply to a new leader still raises its match index from 0 to 30.
    private func isCatchingUp(_ follower: Progress, at now: Instant) -> Bool {
        guard let lagTracker = follower.lagTracker, let progress = follower.lastProgressTime,
            now < progress + Self.recentProgressWindow
        else { return false }
        if case .snapshot = follower.mode { return false }
        if lagTracker.isMeasured, lagTracker.lag(at: now) < timing.transferTimeout { return true }
        // Under a load that no disk keeps up with, the follower that sets the pace is good enough.
        return leadsWithAllCommitted && follower.match >= commitIndex
    }

    /// Returns whether a follower with a higher priority has been healthy for long enough to take
    /// over from this leader.
    ///
    /// The follower's service must also be ready to take over at once. That is not required if this
    /// leader reports the default readiness, `cold`.
    private func isStableEnoughToPreempt(_ peer: NodeID, of leader: Leader, at now: Instant) -> Bool
    {
        guard let follower = leader[peer], let since = follower.steadySince else { return false }
        guard host.fitness.readiness == .cold || follower.fitness.readiness == .ready else {
            return false
        }
        return follower.hasTrustedLinks && follower.keepsUp(at: now, timing)
            && now >= since + Self.preemptionDelay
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

/// A recommendation that the leader should hand over to a particular follower.
public struct Succession: Hashable, Sendable {
    /// The follower that should take over.
    public let successor: NodeID

    /// The reason why the leader should hand over.
    public let reason: Reason

    /// A reason for a leader to hand over.
    public enum Reason: String, Hashable, Sendable {
        /// An operator drained the leader.
        case drained
        /// The leader receives no messages, although the other peers may still receive its
        /// heartbeats.
        case deaf
        /// The successor has a higher priority than the leader.
        case priority
    }
}
