import Raft

/// The state of one peer in the explorer: its disk, and its `RaftNode` with all timestamps erased.
struct PeerState: Hashable {
    var node: RaftNode

    /// Everything that the peer has saved.
    ///
    /// After a crash, the peer restarts from this value. Anything that the node has kept only in
    /// memory is lost.
    var disk: PeerDisk

    /// A vote that the peer has cast but no longer remembers, for example because it lost its disk.
    ///
    /// The explorer keeps the vote until the peer has moved past the vote's term, in order to
    /// detect a second vote in that term. This is `nil` if the peer has not forgotten a vote.
    var forgottenVote: Vote?

    /// The number of times that the peer has lost its disk.
    var incarnation = 0

    /// The parts of a peer's state that the cluster-wide safety checks need.
    ///
    /// Two states with different summaries are never merged.
    struct SafetySummary: Hashable {
        let peerIndex, term, commitIndex: Int
        let isLeader: Bool

        /// Whether the peer knows of a release of its current term.
        let isTermReleased: Bool

        /// The peer's identity for the check that each term has only one leader.
        ///
        /// This is normally the same as `peerIndex`. In a cluster with a membership record,
        /// however, a peer on a replacement disk counts as a different voter. Its number is then
        /// `peerIndex + 1`.
        let voterIndex: Int

        /// The terms of the peer's log entries.
        ///
        /// For a leader, this covers the whole log. For any other peer, it covers only the
        /// committed entries.
        let entryTerms: [Int]
    }

    var safetySummary: SafetySummary {
        SafetySummary(
            peerIndex: node.id.index, term: Int(node.durable.term.number),
            commitIndex: Int(node.commitIndex.number), isLeader: node.isLeader,
            isTermReleased: node.currentRelease != nil,
            voterIndex: node.id.index + (node.hasRecord ? incarnation : 0),
            entryTerms: node.isLeader ? node.entryTerms : node.committedTerms)
    }
}

/// The data that a peer has saved, which survives a crash.
///
/// The explorer treats every write as atomic.
struct PeerDisk: Hashable {
    var state = DurableState.empty
    var snapshot: Snapshot?
    var log = Log()
    var record: MembershipRecord?

    mutating func write(_ change: DurableChange) {
        state = change.state ?? state
        snapshot = change.snapshot ?? snapshot
        log = log.applying(change)
    }
}

/// A vote that a peer has cast for a candidate in a term.
struct Vote: Hashable {
    let term: Term
    let candidate: NodeID
}

/// A message that one peer has sent to another, and that the network may deliver at any time.
struct InFlightMessage: Hashable {
    /// The payload of a message between two peers.
    enum MessagePayload: Hashable {
        /// A Raft request or reply, with the sender's membership header if the sender has one.
        case rpc(Message, MembershipHeader?)
        /// A copy of a membership record that a leader has written.
        case record(MembershipRecord)
    }

    let from: NodeID
    let to: NodeID
    let content: MessagePayload

    /// How many disks the sender of the request had lost when it sent the request.
    ///
    /// A reply copies this value from its request.
    ///
    /// Suppose that peer 1 sends a request with the value 0, and then loses its disk. The reply
    /// still carries 0, so the explorer knows that it answers a request from before the loss.
    let incarnation: Int
}

/// An event that the explorer can apply to a peer.
enum PeerAction: Hashable {
    /// The peer's clock advances, possibly past one or more deadlines.
    case clockAdvance
    /// The peer crashes, and restarts from the data on its disk.
    case crash
    /// The peer crashes, and restarts with an empty disk.
    case wipe
    /// The peer learns that a datagram to the given peer was refused.
    case connectionRefused(by: NodeID)
    /// A client proposes a command, which the peer appends to its log if it is the leader.
    case proposal
    /// The peer's state machine delivers a snapshot that ends at the last committed entry.
    case snapshot
    /// The peer is asked to transfer its leadership to the given peer.
    case transfer(to: NodeID)
    /// The peer is asked to write a membership record, which it can do only if it is the leader.
    case writeRecord
    /// The peer receives a message from another peer.
    case receive(InFlightMessage)
}

/// One possible result of applying an action to a peer.
///
/// It consists of the peer's new state, the messages that the peer sends, what it logs, and the
/// safety rules that it breaks.
struct StepOutcome {
    var state: PeerState
    var messages: [InFlightMessage] = []
    var observations: [Observation] = []
    var violations: [String] = []
}

extension NodeID {
    /// The zero-based position of this peer in the explorer's arrays, which is one less than its
    /// id.
    var index: Int { Int(number) - 1 }
}

// In the explorer, the state of the replicated state machine is simply a list of the terms of the
// applied entries.
extension RaftNode {
    /// The term of every entry from index 1 onwards, including the entries that the snapshot has
    /// replaced.
    fileprivate var entryTerms: [Int] {
        (snapshot?.data.prefix(Int(log.base.index.number)) ?? []).map { Int($0) }
            + log.entries.map { Int($0.term.number) }
    }

    fileprivate var committedTerms: [Int] { Array(entryTerms.prefix(Int(commitIndex.number))) }

    /// A snapshot that covers the log up to the commit index.
    ///
    /// The explorer has no real state machine, so the snapshot's data is just the list of the
    /// committed entries' terms.
    var snapshotOfTerms: Snapshot {
        let position = LogPosition(term: log.term(at: commitIndex) ?? .zero, index: commitIndex)
        return Snapshot(last: position, data: committedTerms.map { UInt8($0) })
    }
}
