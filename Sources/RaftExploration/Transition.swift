package import Raft
internal import RaftWire

extension Explorer {
    /// The algorithm that is explored: how a peer starts, and how it takes a step.
    ///
    /// It must be stateless: the same arguments give the same results.
    package struct Transition: Sendable {
        /// Starts a peer with what it saved before.
        package typealias Start =
            @Sendable (
                NodeID, Membership, Timing, _ saved: DurableState, _ log: Log,
                _ snapshot: Snapshot?,
                _ now: Instant
            ) -> RaftNode

        /// Takes one step of a peer, like `RaftNode.handle`.
        package typealias Handle = @Sendable (inout RaftNode, Event, _ now: Instant) -> Output

        package let start: Start

        package let handle: Handle

        /// A variant of the shipped algorithm, to see whether the explorer finds what is wrong
        /// with it.
        package init(start: Start? = nil, handle: Handle? = nil) {
            self.start = start ?? Self.shipped.start
            self.handle = handle ?? Self.shipped.handle
        }

        /// The algorithm as it ships.
        package static let shipped = Transition(
            start: { id, membership, timing, saved, log, snapshot, now in
                var chance = ConstantChance()
                return RaftNode(
                    id, in: membership, timing: timing, limits: Limits.replication,
                    restoring: saved, log: log, snapshot: snapshot, at: now, using: &chance)
            },
            handle: { node, event, now in
                var chance = ConstantChance()
                return node.handle(event, at: now, using: &chance)
            })
    }

    /// Always returns the same number, because durations are abstracted anyway.
    struct ConstantChance: RandomNumberGenerator {
        func next() -> UInt64 { 1 }
    }
}
