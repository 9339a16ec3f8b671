internal import Raft
internal import RaftWire

extension Explorer {
    /// The algorithm that is explored: how a peer starts, and how it takes a step.
    ///
    /// It must be stateless: the same arguments give the same results.
    package struct Transition: Sendable {
        /// Starts a peer of a fixed cluster with what it saved before.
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

        /// Takes the step for a message from a disk with an id, like `RaftNode.receive`.
        var receive:
            @Sendable (inout RaftNode, Message, NodeID, Standing, UInt64, Instant) -> Output = {
                node, message, peer, standing, sequence, now in
                var chance = ConstantChance()
                return node.receive(
                    message, from: peer, standing, sequence: sequence, at: now, using: &chance)
            }

        /// Takes the step for an order about the members, like `RaftNode.reconfigure`.
        var reconfigure: @Sendable (inout RaftNode, Reconfiguration, Instant) -> Output = {
            node, order, now in
            var chance = ConstantChance()
            return node.reconfigure(order, at: now, using: &chance)
        }

        /// The algorithm as it ships; tests replace a part to see whether the explorer notices.
        package static let shipped = Transition()
    }

    /// Always returns the same number, because durations are abstracted anyway.
    struct ConstantChance: RandomNumberGenerator {
        func next() -> UInt64 { 1 }
    }
}
