internal import Raft

// The peers' memory of each other, and its consequences.
extension RaftServer {
    /// Asks the others what they remember of this peer, unless the algorithm asks them.
    mutating func requestMemory(_ turn: inout Turn) {
        guard !node.timing.isProbing, node.mayVote else { return }
        for peer in node.others { probe(peer, &turn) }
    }

    /// Continues as if the disk were empty, if another peer has shown that the disk went back.
    ///
    /// A leader hands over first, so that the next fencing token is a new one. Returns whether the
    /// algorithm has taken its step for this.
    mutating func forgetPromises(_ turn: inout Turn) -> Bool {
        guard memory.isUnsettled else { return false }
        guard !node.isLeader else {
            guard lifecycle == .running, canHandOver(at: turn.now) else { return false }
            lifecycle = .transferring(to: nil)
            return false
        }
        memory.settle()
        step(.promisesForgotten, &turn)
        return true
    }

    /// Whether this peer has learned that its disk went back to an earlier state.
    package var isRolledBack: Bool { memory.isDisproved }
}
