internal import Raft

/// Detects that another peer has led without its work failing, and has then handed over.
///
/// A follower sees which peer hands over, but not why. It learns the reason only when it leads
/// itself, because a peer whose work has failed says so in its replies to the leader.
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

    /// Returns whether any former leader handed over without a failure.
    ///
    /// Only a leader can tell.
    ///
    /// A peer that does not reply counts as a success, because a `raftd` that is being stopped
    /// hands over and exits. A peer that is still warming up does not count yet, because it may
    /// have handed over without running anything.
    mutating func hasPeerHandedOverWithoutFailure(_ node: RaftNode, at now: Instant) -> Bool {
        guard !formerLeaders.isEmpty, !node.awaitsFirstReplies(at: now) else { return false }
        formerLeaders.removeAll { node.fitness(of: $0).failure != nil }
        return formerLeaders.contains { node.fitness(of: $0).readiness != .warming }
    }
}
