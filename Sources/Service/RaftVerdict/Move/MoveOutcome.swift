package import Raft
package import RaftWire

/// How a ``ServiceMove`` has ended, and what it has undone.
package struct MoveOutcome: Hashable, Sendable {
    /// What has ended the move itself.
    package enum Ending: Hashable, Sendable {
        /// The service is proven where it was meant to go.
        case proven
        /// The time ran out while the service was starting there, and no run has failed.
        case starting
        /// The move has not begun, because the service could not have started there.
        case blocked(Finding)
        /// The move has not begun, because these peers did not report their state.
        case unreachable([NodeID])
        /// A peer has refused the request or, if the reply is `nil`, has never answered it.
        case refused(by: NodeID, ControlReply?)
        /// The old leader still leads.
        case notHandedOver
        /// The service has failed too often to go on.
        case failed
        /// The peer that was being tried or watched no longer leads.
        case displaced
        /// The time ran out after a failure, or while the service was not even starting.
        case timedOut
        case interrupted
        /// An operator has paused this peer, so the move has stopped without undoing anything.
        case paused(NodeID)
    }

    package let ending: Ending

    /// The peers whose drain this move has lifted again.
    package var undrained: [NodeID] = []

    /// The peers that stay drained because of a pause, or have not confirmed their undrain.
    package var stillDrained: [NodeID] = []

    /// The peers whose drain somebody else has lifted during the move.
    package var undrainedByOthers: [NodeID] = []

    /// The peer whose pause has stopped the move, or has stopped its undo.
    package var pausedPeer: NodeID?

    /// The peer on which the service was proven after the move had been given up.
    package var restoredOn: NodeID?

    /// Whether a plain `raftctl drain` exits with 0.
    package var isSuccess: Bool {
        (ending == .proven || ending == .starting) && undrainedByOthers.isEmpty
    }
}
