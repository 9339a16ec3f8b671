/// The agreed list of a cluster's members, which the Raft paper calls the configuration (§6).
///
/// The paper stores the configuration in the log. Here it is a separate record, as in MongoDB, so a
/// cluster that is used only for leader election never needs any log entries. Each peer saves the
/// newest record that it knows, and passes it on to peers that have an older one.
///
/// The record identifies each member by its id and by the random id of its disk. A machine that
/// comes back with an empty disk is therefore a newcomer, and cannot be mistaken for the member
/// that cast the earlier votes.
///
/// A new cluster starts without a record, and takes its members from the cluster file. Such a
/// cluster is called *fixed*. Once all peers have replied with a disk id, the leader writes the
/// first record, which also gives the cluster its random ``clusterID``. From then on, the record
/// changes in two ways:
///
/// - The leader adds members, removes members or replaces disks through a joint consensus.
/// - After a majority has been lost for good, the remaining peers start a *recovery*, which
///   continues the cluster under a new cluster id.
///
/// ``RaftNode`` enforces the rules that make these changes safe (see <doc:Safety>). The
/// `RaftMembers` module decides when to make them.
package struct MembershipRecord: Hashable, Sendable {
    /// Orders the records of one cluster, first by term and then by number, in the same way that
    /// logs are compared (§5.4.1).
    package struct Version: Hashable, Comparable, Sendable {
        /// The term of the leader that last wrote the record, even if that leader changed nothing
        /// in it.
        package var term: Term

        /// The position of this record in the cluster's sequence of records, starting at 1.
        package var number: UInt64

        package init(_ term: Term, _ number: UInt64) {
            self.term = term
            self.number = number
        }

        package static func < (one: Version, other: Version) -> Bool {
            (one.term, one.number) < (other.term, other.number)
        }
    }

    /// Whether the members are stable, or which kind of change is in progress.
    package enum ChangePhase: String, Hashable, Sendable {
        /// No change is in progress, and decisions need a simple majority of the members.
        case settled
        /// The members are changing, and decisions need both a majority of the old members and a
        /// majority of the new members.
        case joint
        /// The cluster is recovering from a lost majority, and no committed entry was lost.
        ///
        /// Decisions need every member.
        case regrouping
        /// The cluster is recovering from a lost majority, and committed entries may have been
        /// lost.
        ///
        /// Decisions need every member.
        case recovering
    }

    /// A current or former member of the cluster.
    package struct Member: Hashable, Sendable {
        /// Whether a member is a regular voter, is affected by a change in progress, or has left
        /// the cluster.
        package enum VotingStatus: String, Hashable, Sendable {
            /// A regular member, which no change in progress affects.
            case voter
            /// A peer that belongs only to the new members of a joint consensus.
            case joining
            /// A peer that belongs only to the old members of a joint consensus.
            case leaving
            /// A member whose disk is being replaced.
            ///
            /// A joint consensus transfers its vote to the new disk.
            case replacing
            /// A former member that the most recent change removed.
            case removed
            /// A former member that was given up when the cluster recovered from a lost majority.
            case lost
        }

        package let id: NodeID

        /// The id of the member's disk.
        ///
        /// Replies that are sent under the member's id count only if they come from this disk.
        package var disk: UInt64

        package var address: String

        /// The member's address before it last moved, or `nil` if it has never moved.
        ///
        /// A cluster file that still lists this address is probably outdated.
        package var formerAddress: String?

        package var priority: Int
        package var status = VotingStatus.voter

        package init(_ id: NodeID, disk: UInt64, address: String, priority: Int) {
            self.id = id
            self.disk = disk
            self.address = address
            self.priority = priority
        }

        /// Whether this is a current member, as opposed to a removed or lost one.
        package var isVoting: Bool { status != .removed && status != .lost }
    }

    /// The range from which disk ids and cluster ids are drawn.
    ///
    /// The numbers are short enough to fit into the datagram of the largest AppendEntries request.
    package static let idRange: ClosedRange<UInt64> = 1...(1 << 46)

    /// The minimum amount by which the term is raised when a cluster recovers from a lost majority.
    ///
    /// The term jumps only if the recovery may lose entries, or if it excludes a silent member that
    /// may still be running.
    package static let minimumTermJump: UInt64 = 1_000_000

    /// A random number that identifies the cluster.
    ///
    /// It is chosen when the first record is written, and again at each recovery from a lost
    /// majority. Peers with different cluster ids never exchange entries.
    package var clusterID: UInt64

    /// The ids that this cluster had before its recoveries from a lost majority, from oldest to
    /// newest.
    package var ancestors: [UInt64] = []

    package var version: Version
    package var phase = ChangePhase.settled

    /// The current members and the most recent former members, sorted by id.
    package var members: [Member]

    package init(clusterID: UInt64, version: Version, members: [Member]) {
        self.clusterID = clusterID
        self.version = version
        self.members = members
    }

    package subscript(id: NodeID) -> Member? { members.first { $0.id == id } }

    /// The ids of the current members, which during a joint consensus are the old members.
    package var ids: [NodeID] { members.filter { $0.isVoting && $0.status != .joining }.map(\.id) }

    /// The ids of the peers that will be the members once any joint consensus has completed.
    package var nextIDs: [NodeID] {
        members.filter { $0.isVoting && $0.status != .leaving }.map(\.id)
    }

    /// Whether a joint consensus or a recovery from a lost majority is in progress.
    package var isChanging: Bool { phase != .settled }

    /// Whether the cluster is recovering from a lost majority, so that every decision needs all
    /// remaining members.
    package var requiresUnanimity: Bool { phase == .regrouping || phase == .recovering }

    /// Returns whether `id` is a voting member and `disk` is the disk that is recorded for it.
    package func hasVoter(_ id: NodeID, disk: UInt64?) -> Bool {
        guard let index = members.indices.first(where: { members[$0].id == id }) else {
            return false
        }
        return members[index].isVoting && members[index].disk == disk
    }

    /// Returns the voters and quorum sizes that this record defines.
    ///
    /// `vacancies` are the members that now reply from a different disk than the recorded one. They
    /// count as not responding.
    ///
    /// A member whose disk is being replaced cannot vote among the old members. The quorum of the
    /// old members keeps its size nevertheless.
    ///
    /// During a recovery from a lost majority, the quorum is *every* remaining peer. So the peer
    /// with the most up-to-date log wins the election.
    package func votingMembership(
        vacancies: [NodeID] = [], priorities: [NodeID: Int] = [:]
    ) -> Membership {
        let old = ids
        let new = nextIDs
        let kept = old.filter { self[$0]?.status != .replacing }
        var voterSets = [
            Membership.VoterSet(kept, quorum: requiresUnanimity ? old.count : old.count / 2 + 1)
        ]
        if phase == .joint { voterSets.append(Membership.VoterSet(new, quorum: new.count / 2 + 1)) }
        return Membership(voterSets: voterSets, vacancies: vacancies, priorities: priorities)
    }
}
