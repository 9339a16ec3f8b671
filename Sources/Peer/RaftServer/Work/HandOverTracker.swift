internal import Raft

/// Detects that another peer has run the leader's work successfully and has then handed over the
/// leadership.
///
/// A follower sees that a leader hands over, but cannot see whether a failure was the reason. Peers
/// report their failures only in their replies to the leader. So this type remembers who has handed
/// over, and checks their replies once this peer leads.
struct HandOverTracker: Hashable, Sendable {
    private var leader: NodeID?
    private var term = Term.zero

    /// The other peers that have handed over the leadership with no known failure of their work.
    private var formerLeaders: [NodeID] = []

    /// Records the current leader, and returns whether it has just taken over through a hand-over
    /// from another peer.
    mutating func observeLeader(_ node: RaftNode) -> Bool {
        guard let newLeader = node.leader, node.durable.term != term else { return false }
        let isHandOver = node.cause == .leadershipTransfer && node.durable.term == term.next
        let previous = leader
        leader = newLeader
        term = node.durable.term
        guard isHandOver, let previous, previous != node.id else { return false }
        // A witness (a peer with priority 0) leads only to pass on its entries, and never runs the
        // work.
        guard node.membership.priority(of: previous) > 0 else { return false }
        if !formerLeaders.contains(previous) { formerLeaders.append(previous) }
        return true
    }

    /// Returns whether another peer has handed over the leadership without its work having failed.
    ///
    /// Only a leader can tell, because peers report their failures in their replies to the leader.
    ///
    /// A peer that does not reply is assumed not to have failed, because a `raftd` that is being
    /// stopped hands over and exits. A peer that reports that it is not ready yet is ignored for
    /// now, because it may have handed over without running anything.
    mutating func hasPeerHandedOverWithoutFailure(_ node: RaftNode, at now: Instant) -> Bool {
        guard !formerLeaders.isEmpty, !node.awaitsFirstFollowerReplies(at: now) else {
            return false
        }
        formerLeaders.removeAll { node.fitness(of: $0).failure != nil }
        return formerLeaders.contains { node.fitness(of: $0).readiness != .warming }
    }
}
