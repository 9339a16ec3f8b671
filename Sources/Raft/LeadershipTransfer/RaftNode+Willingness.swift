extension RaftNode {
    /// How long a peer must have been steady before a leader of lower priority hands over to it.
    package static let preemptionDelay = Duration.seconds(30)

    /// How long a follower's progress shows that its disk works.
    ///
    /// This can be short, because a leader that waits for a successor looks again after each reply.
    private static let recentProgress = Duration.milliseconds(10)

    /// Whether this peer would lead now: it may stand, and is needed or not cooling down.
    package func isWilling(at now: Instant) -> Bool {
        mayVoteForItself && (now >= cooldownUntil || role.follower?.isNeeded ?? false)
    }

    /// Whether this peer leads, or may be about to: it knows no leader, and nobody has refused it.
    package func mayLeadSoon(at now: Instant) -> Bool {
        guard let follower = role.follower else { return true }
        let isRefused = follower.preVote?.refused.isEmpty == false
        return follower.leader == nil && !isRefused && isWilling(at: now)
    }

    /// Whether this drained peer may be elected again, because it has led the present term.
    ///
    /// If it wins the very next term, no other peer has led in between, so the drain has never
    /// succeeded. In a later term it could not know that.
    var isLastResort: Bool { reclaimedTerm.map { durable.term < $0 && isEligible } ?? false }

    package var hasReservedTerm: Bool { reclaimedTerm != nil }

    /// Drains this peer, or ends that; a drain is final if the peer does not lead.
    mutating func setDrained(_ isDrained: Bool, _ step: inout Step) {
        self.isDrained = isDrained
        reserveNextTerm()
        if isDrained { abandonCampaign(&step) }
    }

    mutating func reserveNextTerm() {
        let serves = isDrained && role.leader?.isCaretaker == false && durable.term < .last
        reclaimedTerm = serves ? durable.term.next : nil
    }

    /// The peer that should lead instead of this leader, and why; `nil` if this peer should lead on
    /// or does not lead.
    ///
    /// A leader hands over to the best successor if it is drained, deaf or a witness, or if it
    /// leaves the cluster. Any other leader hands over only if `isPreempting` is set, and
    /// only to a peer of higher priority. That peer must have been heard, willing to lead and with
    /// a disk that keeps up, for 30 s without a break.
    ///
    /// A leader that can still serve waits for a follower that has the log or is catching up. A
    /// transfer to any other follower would fail, and interrupt the service for nothing.
    public func preferredSuccession(at now: Instant, isPreempting: Bool) -> Succession? {
        guard let leader = role.leader else { return nil }
        let reason: Succession.Reason = isDrained ? .drained : leader.isDeaf ? .deaf : .priority
        let successor: NodeID?
        if mustHandOver {
            successor = canPostponeHandOver ? upToDateSuccessor(at: now) : successors(at: now).first
        } else if isPreempting {
            successor = successors(at: now).first { peer in
                membership.priority(of: peer) > membership.priority(of: id)
                    && isSteady(peer, of: leader, at: now)
            }
        } else {
            successor = nil
        }
        return successor.map { Succession(successor: $0, reason: reason) }
    }

    /// Whether this peer leads although it is drained, deaf, a witness, leaving or without network.
    package var mustHandOver: Bool {
        guard let leader = role.leader else { return false }
        return leader.isDeaf || !wantsToLead
    }

    /// Whether this leader can keep serving while it waits for a successor.
    package var canPostponeHandOver: Bool {
        guard let leader = role.leader else { return false }
        return !leader.isDeaf && !leader.isCaretaker && fitness.reason != .network
    }

    /// The best successor that has the whole log, or is about to get it.
    package func upToDateSuccessor(at now: Instant) -> NodeID? {
        successors(at: now).first { peer in
            guard let follower = role.leader?[peer] else { return false }
            return follower.match == log.last.index || isCatchingUp(follower, at: now)
        }
    }

    /// Whether a follower has just saved entries, and saves them quickly enough for a transfer.
    ///
    /// A short lag alone proves nothing, because the disk may have filled up a moment ago. Nor does
    /// an unknown lag count: if peer 2's disk filled up at entry 30 of 40, its first reply to a new
    /// leader still raises its match index from 0 to 30.
    private func isCatchingUp(_ follower: Progress, at now: Instant) -> Bool {
        guard let backlog = follower.backlog, let progress = follower.lastProgress,
            now < progress + Self.recentProgress
        else { return false }
        if case .snapshot = follower.flow { return false }
        if backlog.isMeasured, backlog.lag(at: now) < timing.transferLimit { return true }
        // Under a load that no disk keeps up with, the follower that sets the pace is good enough.
        return leadsWithAllCommitted && follower.match >= commitIndex
    }

    private func isSteady(_ peer: NodeID, of leader: Leader, at now: Instant) -> Bool {
        guard let follower = leader[peer], let since = follower.steadySince else { return false }
        guard fitness.readiness == .cold || follower.fitness.readiness == .ready else {
            return false
        }
        return follower.keepsUp(at: now, timing) && now >= since + Self.preemptionDelay
    }

    /// Withdraws its requests for votes and pre-votes.
    mutating func abandonCampaign(_ step: inout Step) {
        switch role {
        case .follower:
            role.follower?.preVote = nil
            role.follower?.timer.turn = nil
        case .candidate: loseElection(&step)
        case .leader: break
        }
    }
}

/// The peer that should lead instead of this one, and why.
public struct Succession: Hashable, Sendable {
    /// The peer that should take over.
    public let successor: NodeID

    /// The reason.
    public let reason: Reason

    /// Why a leader should hand over.
    public enum Reason: String, Hashable, Sendable {
        /// An operator drained the leader.
        case drained
        /// The leader hears nobody, but the others may still hear it.
        case deaf
        /// The successor has a higher priority.
        case priority
    }
}
