/// Keeps the span on the disk at least as long as every promise that may still bind this peer.
///
/// An acknowledgement binds a peer for its minimum election timeout, even after a restart with
/// another one.
package struct SavedPromise: Hashable, Sendable {
    /// The span that is on the disk, or on its way there; `nil` if there is none.
    private var span: Duration?

    package init(_ span: Duration?) { self.span = span }

    /// The change that saves the present span, if it is time for that.
    ///
    /// "It saves a longer span before it acknowledges anything": in the first step, whose replies wait
    /// for it. A shorter one is saved when the earlier promises are over. An empty peer has promised
    /// nothing, so its span is saved together with its first state, and costs a new cluster no flush.
    package mutating func update(for node: RaftNode) -> DurableChange? {
        let present = node.timing.electionTimeout.lowerBound
        guard span != present, !node.keepsEarlierPromise, !node.durable.isEmpty else { return nil }
        span = present
        return DurableChange(promiseSpan: present)
    }
}
