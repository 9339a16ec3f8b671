/// Decides when to save the minimum election timeout to disk, so that a peer still respects its
/// leader's lease after a restart.
///
/// By acknowledging a heartbeat, a peer promises to respect the lease for one minimum election
/// timeout. The promise still holds if the peer restarts with a different timeout. So the saved
/// timeout must be at least as long as any promise that may still be in force (see
/// `LeasePromise`).
package struct ElectionTimeoutSaver: Hashable, Sendable {
    /// The duration that is on disk or is being saved, or `nil` if none has been saved.
    private var duration: Duration?

    package init(_ saved: Duration?) { self.duration = saved }

    /// Returns a change that saves the node's minimum election timeout, or `nil` if nothing should
    /// be saved yet.
    ///
    /// By acknowledging a heartbeat, a peer promises to respect the leader's lease for that long.
    /// The time to save therefore depends on the case:
    ///
    /// - A timeout that has grown is saved in the node's first step, before any acknowledgement is
    ///   sent.
    /// - A timeout that has shrunk is saved only after the promises from before the restart have
    ///   expired.
    /// - A peer with an empty disk has promised nothing. It saves the timeout with its first state,
    ///   which spares a new cluster an extra flush.
    package mutating func changeToSave(for node: RaftNode) -> DurableChange? {
        let current = node.timing.electionTimeout.lowerBound
        guard duration != current, !node.isBoundByEarlierPromise, !node.durable.isEmpty else {
            return nil
        }
        duration = current
        return DurableChange(promiseDuration: current)
    }
}
