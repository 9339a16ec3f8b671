import Raft

extension Explorer {
    /// One peer as the explorer keeps it: the node without dates, and what is on its disk.
    struct PeerState: Hashable {
        var node: RaftNode

        /// The saved state; the explorer trusts the disk, not the node.
        var disk: Disk

        /// A vote that the node has forgotten, until its term is over.
        var forgottenVote: Vote?

        /// How many disks the peer has lost.
        var life = 0
    }

    /// A peer's saved state; each write is atomic.
    struct Disk: Hashable {
        var state = DurableState.empty
        var snapshot: Snapshot?
        var log = Log()

        mutating func write(_ change: DurableChange) {
            state = change.state ?? state
            snapshot = change.snapshot ?? snapshot
            log = log.saving(change)
        }
    }

    struct Vote: Hashable {
        let term: Term
        let candidate: NodeID
    }

    struct InFlightMessage: Hashable {
        let from: NodeID
        let to: NodeID
        let content: Message

        /// The life of the peer that sent the request; a reply belongs to the same life.
        let life: Int
    }

    /// An event that can happen to a peer.
    enum Action: Hashable {
        /// Its clock advances, possibly past one or more deadlines.
        case clock
        /// It crashes and starts again.
        case crash
        /// It crashes, and starts again with an empty disk.
        case wipe
        /// A datagram is refused.
        case refusal(by: NodeID)
        /// It is given a command, if it leads.
        case proposal
        /// Its state machine delivers a snapshot as of the last committed entry.
        case snapshot
        /// It is asked to hand over.
        case transfer(to: NodeID)
        /// A message arrives.
        case receive(InFlightMessage)
    }

    /// The result of an action.
    struct Outcome {
        var state: PeerState
        var messages: [InFlightMessage] = []
        var observations: [Observation] = []
        var violations: [String] = []
    }
}
