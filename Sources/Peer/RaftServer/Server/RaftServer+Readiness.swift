package import Raft

// What a peer offers to a standby: its readiness steers elections, and it may read the peer's copy.
extension RaftServer {
    /// How soon the work would start if this peer led; the owner keeps it current.
    package var readiness: RaftNode.Readiness {
        get { node.readiness }
        set { node.readiness = newValue }
    }

    /// Whether this peer's file gives it priority 0, or omits it and it has left.
    package var isWitness: Bool {
        let mayLead = node.membership.contains(node.id) && node.membership.priority(of: node.id) > 0
        return settings.peers.first { $0.id == node.id }.map { $0.priority == 0 } ?? !mayLead
    }

    /// Whether this peer is drained, stops or has resigned, so that it is never ready.
    package func shunsLeadership(at now: Instant) -> Bool {
        node.isDrained || isLeaving || !isMember || lifecycle == .resigning
            || node.isCoolingDown(at: now)
    }

    /// Hands over to a ready peer if this leader is warming; no work has to end for that.
    mutating func handOverWhileWarming(_ turn: inout Turn) {
        guard work == .ended, turn.now >= nextWarmingHandOver,
            let successor = node.warmSuccessor(at: turn.now)
        else { return }
        nextWarmingHandOver = turn.now + RaftNode.warmingPause
        turn.note(.warmingHandOver(to: successor))
        lifecycle = .transferring(to: successor)
    }

    /// Notes whether the state machine has caught up, after a peer's message or as the leader.
    mutating func noteCatchUp(after message: Message? = nil) {
        guard !hasCaughtUp, replica?.isCurrent == true else { return }
        if case .appendEntries(let request) = message {
            hasCaughtUp = node.hasAllCommitted(asOf: request)
        } else {
            hasCaughtUp = node.leadsWithAllCommitted
        }
    }
}
