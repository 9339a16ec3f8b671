internal import Raft
internal import RaftWire

extension Explorer {
    /// The algorithm that is explored: how a peer starts, and how it takes a step.
    ///
    /// It must be stateless: the same arguments give the same results.
    package struct Transition: Sendable {
        /// Starts a peer with what it saved before.
        var start:
            @Sendable (NodeID, Membership, Timing, DurableState, Log, Snapshot?, Instant) ->
                RaftNode = {
                    id, membership, timing, saved, log, snapshot, now in
                    var chance = ConstantChance()
                    return RaftNode(
                        id, in: membership, timing: timing, limits: Limits.replication,
                        restoring: saved, log: log, snapshot: snapshot, at: now, using: &chance)
                }

        /// Takes one step of a peer, like `RaftNode.handle`.
        var handle: @Sendable (inout RaftNode, Event, Instant) -> Output = { node, event, now in
            var chance = ConstantChance()
            return node.handle(event, at: now, using: &chance)
        }

        /// The algorithm as it ships; tests replace a part to see whether the explorer notices.
        package static let shipped = Transition()
    }

    /// Always returns the same number, because durations are abstracted anyway.
    struct ConstantChance: RandomNumberGenerator {
        func next() -> UInt64 { 1 }
    }
}
