internal import Raft
internal import RaftWire

extension Explorer {
    /// The algorithm to explore, given as the functions that start a peer and that process its
    /// inputs.
    ///
    /// The functions must be pure, so that the same arguments always give the same results.
    package struct NodeImplementation: Sendable {
        /// Creates the node of a peer from the data on its disk, in a cluster whose membership is
        /// fixed.
        var start:
            @Sendable (NodeID, Membership, Timing, DurableState, Log, Snapshot?, Instant) ->
                RaftNode = {
                    id, membership, timing, saved, log, snapshot, now in
                    var generator = ConstantGenerator()
                    return RaftNode(
                        id, in: membership, timing: timing, limits: Limits.replication,
                        restoring: saved, log: log, snapshot: snapshot, at: now, using: &generator)
                }

        /// Processes one event, as `RaftNode.handle` does.
        var handle: @Sendable (inout RaftNode, Event, Instant) -> Output = { node, event, now in
            var generator = ConstantGenerator()
            return node.handle(event, at: now, using: &generator)
        }

        /// Processes a message that carries its sender's membership header, as
        /// `RaftNode.receiveMessage` does.
        var receive:
            @Sendable (inout RaftNode, Message, NodeID, MembershipHeader, UInt64, Instant) -> Output =
                {
                    node, message, peer, standing, sequence, now in
                    var generator = ConstantGenerator()
                    return node.receiveMessage(
                        message, from: peer, standing, sequence: sequence, at: now,
                        using: &generator)
                }

        /// Processes a request that concerns the membership, as `RaftNode.reconfigure` does.
        var reconfigure: @Sendable (inout RaftNode, Reconfiguration, Instant) -> Output = {
            node, request, now in
            var generator = ConstantGenerator()
            return node.reconfigure(request, at: now, using: &generator)
        }

        /// The unmodified algorithm that `raftd` runs.
        ///
        /// Tests replace one of its functions with a faulty version to check that the explorer
        /// finds the bug.
        package static let shipped = NodeImplementation()
    }

    /// A random number generator that always returns the same number.
    ///
    /// The node's random choices, such as the length of a timeout, do not matter here because the
    /// explorer erases all times.
    struct ConstantGenerator: RandomNumberGenerator {
        func next() -> UInt64 { 1 }
    }
}
