// The questions about the next leader that a program can ask a node. `Successors` has the criteria.
extension RaftNode {
    /// Returns the followers that could take over now, with the best one first.
    ///
    /// The result is empty if this peer is not the leader or is already handing over.
    ///
    /// A follower qualifies if it wants to lead and has answered one of the last three rounds of
    /// heartbeats. "Choose a successor" in <doc:Algorithm> describes the order.
    public func successors(at now: Instant) -> [NodeID] {
        guard let leader = role.leader, leader.transfer == nil else { return [] }
        return rankSuccessors(at: now).order
    }

    /// Returns the followers that should be asked to take over if this leader's process dies.
    ///
    /// These are normally the followers that could take over now. If there are none, the result is
    /// the followers that could have taken over most recently. Such a follower may merely be
    /// suspended, and then receives the request when it resumes.
    package func successorsIfLeaderDies(at now: Instant) -> [NodeID] {
        let current = successors(at: now)
        guard current.isEmpty, let leader = role.leader else { return current }
        let contactTimes = liveFollowers(of: leader, now).filter(\.isWilling).compactMap(
            \.lastAnsweredSendTime)
        return contactTimes.lazy.map(successors(at:)).first { !$0.isEmpty } ?? []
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
        guard let leader = role.leader,
            let occasion = occasionToHandOver(isPreempting: isPreempting),
            let successor = rankSuccessors(at: now).choose(for: occasion)
        else { return nil }
        let reason: Succession.Reason =
            if isDrained { .drained } else if leader.isDeaf { .deaf } else { .priority }
        return Succession(successor: successor, reason: reason)
    }

    private func occasionToHandOver(isPreempting: Bool) -> Successors.Occasion? {
        guard mustHandOver else { return isPreempting ? .preemption : nil }
        if canPostponeHandOver { return .departure }
        return role.leader?.isCaretaker == true ? .caretaker : .cannotStay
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
