import Raft

/// One peer as the explorer keeps it: the node without dates, and what is on its disk.
struct PeerState: Hashable {
    var node: RaftNode

    /// The saved state; the explorer trusts the disk, not the node.
    var disk: Disk

    /// A vote that the node has forgotten, until its term is over.
    var forgottenVote: Vote?

    /// How many disks the peer has lost.
    var incarnation = 0

    /// What the cluster-wide checks see of a state.
    struct View: Hashable {
        let owner, term, commitIndex: Int
        let leads: Bool

        /// The owner, or the next number for its new disk if disks have ids.
        let machine: Int

        /// The terms of all entries for a leader, otherwise of the committed ones.
        let entryTerms: [Int]
    }

    var view: View {
        View(
            owner: node.id.index, term: Int(node.durable.term.number),
            commitIndex: Int(node.commitIndex.number), leads: node.isLeader,
            machine: node.id.index + (node.hasRecord ? incarnation : 0),
            entryTerms: node.isLeader ? node.terms : node.committedTerms)
    }
}

/// A peer's saved state; each write is atomic.
struct Disk: Hashable {
    var state = DurableState.empty
    var snapshot: Snapshot?
    var log = Log()
    var record: MembershipRecord?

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
    enum Content: Hashable {
        case rpc(Message, Standing?)
        case record(MembershipRecord)
    }

    let from: NodeID
    let to: NodeID
    let content: Content

    /// The incarnation of the peer that sent the request; a reply belongs to the same incarnation.
    let incarnation: Int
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
    /// It is ordered to write a record, if it leads.
    case write
    /// A message arrives.
    case receive(InFlightMessage)
}

struct Outcome {
    var state: PeerState
    var messages: [InFlightMessage] = []
    var observations: [Observation] = []
    var violations: [String] = []
}

extension NodeID {
    /// The peer's index; ids count from 1.
    var index: Int { Int(number) - 1 }
}

// The explorer's state machine is the list of the applied entries' terms.
extension RaftNode {
    /// The terms of all entries, including those in the snapshot.
    fileprivate var terms: [Int] {
        (snapshot?.data.prefix(Int(log.base.index.number)) ?? []).map { Int($0) }
            + log.entries.map { Int($0.term.number) }
    }

    fileprivate var committedTerms: [Int] { Array(terms.prefix(Int(commitIndex.number))) }

    var snapshotOfTerms: Snapshot {
        let position = LogPosition(term: log.term(at: commitIndex) ?? .zero, index: commitIndex)
        return Snapshot(last: position, data: committedTerms.map { UInt8($0) })
    }
}
