/// Decides when to save the minimum election timeout to disk, so that a peer still respects its
/// leader's lease after a restart.
///
/// Acknowledging a heartbeat is a promise that binds a peer for its minimum election timeout, even
/// if the peer restarts with a different timeout. The saved duration must therefore be at least as
/// long as any promise that may still be in force (see `EarlierLeasePromise`).
package struct ElectionTimeoutSaver: Hashable, Sendable {
    /// The duration that is on disk or is being saved, or `nil` if none has been saved.
    private var duration: Duration?

    package init(_ saved: Duration?) { self.duration = saved }

    /// Returns a change that saves the node's current minimum election timeout, or `nil` if nothing
    /// should be saved yet.
    ///
    /// A longer timeout is saved in the node's first step, so it is on disk before any
    /// acknowledgement is sent. A shorter timeout is saved only after the earlier promises have
    /// expired. An empty peer has promised nothing, so its timeout is saved together with its first
    /// state, which spares a new cluster an extra flush.
    package mutating func changeToSave(for node: RaftNode) -> DurableChange? {
        let current = node.timing.electionTimeout.lowerBound
        guard duration != current, !node.isBoundByEarlierPromise, !node.durable.isEmpty else {
            return nil
        }
        duration = current
        return DurableChange(promiseDuration: current)
    }
}
