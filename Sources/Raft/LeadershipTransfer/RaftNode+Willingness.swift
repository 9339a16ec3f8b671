extension RaftNode {
    /// How long a peer must have been steady before a leader of lower priority hands over to it.
    package static let preemptionDelay = Duration.seconds(30)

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
    public func preferredSuccession(at now: Instant, isPreempting: Bool) -> Succession? {
        guard let leader = role.leader else { return nil }
        let reason: Succession.Reason = isDrained ? .drained : leader.isDeaf ? .deaf : .priority
        let mustHandOver = reason != .priority || !wantsToLead
        guard mustHandOver || isPreempting else { return nil }
        let better = others.filter { membership.priority(of: $0) > membership.priority(of: id) }
        let successor = successors(at: now).first { peer in
            mustHandOver || better.contains(peer) && isSteady(peer, of: leader, at: now)
        }
        return successor.map { Succession(successor: $0, reason: reason) }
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
