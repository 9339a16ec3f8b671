internal import Raft

/// Finds out whether another peer has run the work and then handed over without failing.
///
/// A follower sees who hands over, but not why. It learns that when it leads, because a peer whose
/// work has failed says so in its replies to the leader.
struct HandOvers: Hashable, Sendable {
    private var leader: NodeID?
    private var term = Term.zero

    /// The other peers that have handed over, and are not known to have failed.
    private var formerLeaders: [NodeID] = []

    /// Records the present leader, and returns whether another peer has just handed over to it.
    mutating func observe(_ node: RaftNode) -> Bool {
        guard let newLeader = node.leader, node.durable.term != term else { return false }
        let isHandOver = node.cause == .leadershipTransfer && node.durable.term == term.next
        let previous = leader
        leader = newLeader
        term = node.durable.term
        guard isHandOver, let previous, previous != node.id else { return false }
        // A witness leads only to pass its entries on, and runs nothing.
        guard node.membership.priority(of: previous) > 0 else { return false }
        if !formerLeaders.contains(previous) { formerLeaders.append(previous) }
        return true
    }

    /// Returns whether one of the former leaders has not failed, which only a leader can tell.
    ///
    /// A peer that does not reply counts, because a `raftd` that is stopped hands over and exits. One
    /// that is warming does not count yet, because it may have handed over without running anything.
    mutating func findSuccess(_ node: RaftNode, at now: Instant) -> Bool {
        guard !formerLeaders.isEmpty, !node.awaitsFirstReplies(at: now) else { return false }
        formerLeaders.removeAll { node.fitness(of: $0).failure != nil }
        return formerLeaders.contains { node.fitness(of: $0).readiness != .warming }
    }
}
