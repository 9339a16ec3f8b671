package import Raft

/// Where a peer stands in its cluster.
package enum Phase: Hashable, Sendable {
    /// It has neither a term, a vote nor a record, so it founds a cluster or joins one.
    case founding
    /// Its file is its membership, until a leader writes the first record.
    case fixed
    /// It has a record, in which its disk has no vote yet.
    case joining
    case member
    /// It votes in a joint consensus.
    case changing
    /// It votes in a new history, whose first leader needs every member.
    case recovering
    /// It keeps its data, and neither votes nor leads.
    case removed

    package init(of node: borrowing RaftNode) {
        guard let record = node.record else {
            self = node.durable.isEmpty ? .founding : .fixed
            return
        }
        guard record.counts(node.id, disk: node.disk) else {
            self = node.isRemoved ? .removed : .joining
            return
        }
        self = record.isUnanimous ? .recovering : record.phase == .joint ? .changing : .member
    }
}

/// What the policy must know besides its node and its contacts.
package struct Circumstances: Hashable, Sendable {
    package var now: Instant

    /// The file in use, and its digest.
    package var file: ClusterFile
    package var digest: ConfigurationDigest

    /// Why the last reload was refused; `nil` if it was not.
    package var refusal: String?

    /// The peers that were last heard at an address that they have moved away from.
    package var misplaced: [NodeID] = []

    /// The peers that are ignored for their timing.
    package var mistimed: Set<NodeID> = []

    /// Whether the state machine is too large for a snapshot.
    package var isStateTooLarge = false

    /// The time of day; only the term of a recovery depends on it.
    package var secondsSince2026: UInt64 = 0

    package init(_ file: ClusterFile, _ digest: ConfigurationDigest, at now: Instant) {
        self.file = file
        self.digest = digest
        self.now = now
    }
}

/// A step that the policy asks of its owner.
package enum Decision: Hashable, Sendable {
    /// Have the leader write this record, and send it to every peer.
    case write(MembershipRecord)
    /// Replace the leader's log by a snapshot far ahead, and then write this record.
    case skipAhead(andWrite: MembershipRecord)
    /// Begin a history with this record, and send it to its members.
    case recover(MembershipRecord)
    case report(News)
}

/// Something that an operator should read.
package enum News: Hashable, Sendable {
    /// A change of the members has waited for a while, for this reason.
    case wait(String)
    /// `"bootstrap": false` keeps this peer from a founding, or from a recovery.
    case awaitsCluster, awaitsRecover
    case heard(Stranger)
    /// A peer has another history, to which this peer may have to yield.
    case otherHistory(NodeID, yields: Bool)
}

/// Everything that one decision depends on.
struct Outlook {
    let policy: MembersPolicy
    let node: RaftNode
    let circumstances: Circumstances

    init(_ policy: MembersPolicy, _ node: RaftNode, _ circumstances: Circumstances) {
        self.policy = policy
        self.node = node
        self.circumstances = circumstances
    }

    var now: Instant { circumstances.now }
    var file: ClusterFile { circumstances.file }

    /// The digest of a peer's file, as far as it is known.
    func digest(of peer: NodeID) -> ConfigurationDigest? {
        peer == node.id ? circumstances.digest : policy.contacts[peer]?.file
    }

    /// A peer of the file as a member, with the disk that answers for it.
    func member(_ peer: ClusterFile.Peer) -> MembershipRecord.Member? {
        let disk = peer.id == node.id ? node.disk : policy.contacts[peer.id]?.standing?.disk
        return disk.map { .init(peer.id, disk: $0, address: peer.address, priority: peer.priority) }
    }
}
