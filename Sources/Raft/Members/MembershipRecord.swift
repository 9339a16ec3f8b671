/// Who belongs to a cluster, as its peers have agreed: the paper's configuration (§6).
///
/// Each peer saves the newest record that it knows, and passes it on. It is kept beside the log, so
/// a cluster that only elects still has no entries (see <doc:Safety>).
package struct MembershipRecord: Hashable, Sendable {
    /// Orders the records of one history: a later term comes first, as for logs (§5.4.1).
    package struct Version: Hashable, Comparable, Sendable {
        /// The term of the leader that wrote or confirmed the record.
        package var term: Term

        /// How many records there have been, including this one.
        package var number: UInt64

        package init(_ term: Term, _ number: UInt64) {
            self.term = term
            self.number = number
        }

        package static func < (one: Version, other: Version) -> Bool {
            (one.term, one.number) < (other.term, other.number)
        }
    }

    package enum Phase: String, Hashable, Sendable {
        case settled
        /// Decisions need a majority of the old members, and a majority of the new ones.
        case joint
        /// A recovery that has every entry that the members committed; decisions need every member.
        case regrouping
        /// A recovery that may have lost entries; decisions need every member.
        case recovering
    }

    package struct Member: Hashable, Sendable {
        package enum Part: String, Hashable, Sendable {
            case voter
            /// In a joint consensus: only a new member, only an old one, or one with a new disk.
            case joining, leaving, replacing
            /// No longer a member, since the last change or since a recovery.
            case removed, lost
        }

        package let id: NodeID

        /// The only disk whose answers count under this id.
        package var disk: UInt64

        package var address: String

        /// The address before the last move; a file that still has it is probably outdated.
        package var formerAddress: String?

        package var priority: Int
        package var part = Part.voter

        package init(_ id: NodeID, disk: UInt64, address: String, priority: Int) {
            self.id = id
            self.disk = disk
            self.address = address
            self.priority = priority
        }

        package var votes: Bool { part != .removed && part != .lost }
    }

    /// The values of a disk id and of a history: short enough for the fullest AppendEntries.
    package static let numbers: ClosedRange<UInt64> = 1...(1 << 46)

    /// The least jump of the term in a recovery that leaves a silent member or an entry behind.
    package static let leastTermJump: UInt64 = 1_000_000

    /// A random number, drawn for the first record and at each recovery.
    package var history: UInt64

    /// The histories that this one continues, the latest last.
    package var ancestors: [UInt64] = []

    package var version: Version
    package var phase = Phase.settled

    /// The members and the last former ones, in the order of their ids.
    package var members: [Member]

    package init(history: UInt64, version: Version, members: [Member]) {
        self.history = history
        self.version = version
        self.members = members
    }

    package subscript(id: NodeID) -> Member? { members.first { $0.id == id } }

    /// The ids of the members; in a joint consensus, those of the old ones.
    package var ids: [NodeID] { members.filter { $0.votes && $0.part != .joining }.map(\.id) }

    /// The ids of the members after a joint consensus.
    package var nextIDs: [NodeID] { members.filter { $0.votes && $0.part != .leaving }.map(\.id) }

    /// Whether a joint consensus or a recovery is under way.
    package var isChanging: Bool { phase != .settled }

    package var isUnanimous: Bool { phase == .regrouping || phase == .recovering }

    /// Whether the answers of this disk count under this id.
    package func counts(_ id: NodeID, disk: UInt64?) -> Bool {
        guard let index = members.indices.first(where: { members[$0].id == id }) else {
            return false
        }
        return members[index].votes && members[index].disk == disk
    }

    /// The quorums of this record, while other disks answer for the `vacancies`.
    ///
    /// A replaced disk keeps its place among the old members, and counts as silent there.
    /// A recovery needs "the vote of **every** remaining peer, so the best log wins".
    package func membership(
        vacancies: [NodeID] = [], priorities: [NodeID: Int] = [:]
    ) -> Membership {
        let old = ids
        let new = nextIDs
        let kept = old.filter { self[$0]?.part != .replacing }
        var halves = [Membership.Half(kept, quorum: isUnanimous ? old.count : old.count / 2 + 1)]
        if phase == .joint { halves.append(Membership.Half(new, quorum: new.count / 2 + 1)) }
        return Membership(halves: halves, vacancies: vacancies, priorities: priorities)
    }
}
