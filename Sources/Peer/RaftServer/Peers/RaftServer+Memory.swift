internal import Raft
internal import RaftWire

// Each peer remembers the latest term in which each other peer answered it (see
// `ClusterMemoryTracker`). This reveals a peer whose disk was restored from an old copy.
extension RaftServer {
    /// Probes the other peers at startup, to find out whether this peer's disk was restored from an
    /// old copy.
    ///
    /// Each reply names the latest term in which its sender heard from this peer. Nothing is sent
    /// if the Raft node is going to probe the peers anyway.
    mutating func probePeersToDetectDiskRollback(_ step: inout ServerStep) {
        guard !node.timing.isProbing, node.mayVote else { return }
        probeOtherMembers(&step)
    }

    /// Makes the Raft node start over if this peer's disk was found to be restored from an old
    /// copy.
    ///
    /// The node then continues as if its disk were empty. A leader hands over first, so that the
    /// next leader has a new term, and therefore a new fencing token.
    ///
    /// - Returns: Whether this call has made the node start over.
    mutating func handleDiskRollback(_ step: inout ServerStep) -> Bool {
        guard memoryTracker.isRollbackPending else { return false }
        guard !node.isLeader else {
            guard lifecycle == .running, canHandOver(at: step.now) else { return false }
            lifecycle = .transferring(to: nil, because: .steppedDown)
            return false
        }
        memoryTracker.markRollbackHandled()
        stepNode(.promisesForgotten, &step)
        return true
    }

    /// Whether this peer has learned that its disk was restored from an old copy.
    package var isRolledBack: Bool { memoryTracker.isRolledBack }
}
