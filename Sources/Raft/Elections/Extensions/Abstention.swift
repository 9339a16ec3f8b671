/// A reason why a peer neither casts a new vote nor starts an election, no matter who the candidate
/// is.
///
/// Each case names the section of <doc:Safety> that explains it.
///
/// The other reasons for withholding a vote depend on the request. A peer ignores a candidate with
/// a different cluster id or membership record (`RaftNode+Senders.swift`). It refuses a candidate
/// because of its term, its log, an earlier vote or a live leader (`RequestVote.swift`).
package enum Abstention: Hashable, Sendable, CaseIterable, CustomStringConvertible {
    /// The peer's log is damaged, so the peer does not know which entries it has acknowledged (see
    /// "A damaged log").
    case damagedLog

    /// The peer cannot write to its disk, so it could not save a vote (see "One leader in a term").
    case unwritableDisk

    /// The peer's disk is new to the cluster, and has not saved the membership record yet (see "A
    /// new disk").
    case unsavedMembershipRecord

    /// The membership record does not list this peer, or lists a different disk under its id (see
    /// "A new disk").
    case notMember

    /// A second cluster with the same name may exist (see "Two histories").
    case quarantined

    /// The peer's disk is empty or was rolled back, so the peer may have forgotten a vote (see "The
    /// right to vote").
    case forgottenPromises

    /// The peer's cluster file may be outdated (see "An old file").
    ///
    /// The file lists very different members from the ones that the peer remembers.
    case outdatedClusterFile

    /// The peer has restarted with a shorter election timeout.
    ///
    /// A leader's lease may still rely on an acknowledgement from before the restart (see "A change
    /// of the timing").
    case earlierPromise

    /// The reason as a phrase for a log message.
    package var description: String {
        switch self {
        case .damagedLog: "its Raft log is damaged"
        case .unwritableDisk: "it cannot write its files"
        case .unsavedMembershipRecord: "it has not saved the members yet"
        case .notMember: "its disk is not a member"
        case .quarantined: "its cluster may not be the only one"
        case .forgottenPromises: "its disk was empty or rolled back"
        case .outdatedClusterFile: "its file may be outdated"
        case .earlierPromise: "it may have made a promise under a longer timeout"
        }
    }
}

extension RaftNode {
    /// The condition of a peer's disk.
    package enum StorageState: Hashable, Sendable {
        case writable, unwritable
        /// The log is damaged.
        ///
        /// This peer must not change any of its files until the other peers have shown that they
        /// have every entry of the damaged log.
        case damaged
    }

    /// The first reason why this peer does not vote at all, or `nil` if it does vote.
    package var abstention: Abstention? { Abstention.allCases.first { abstains(because: $0) } }

    package func abstains(because reason: Abstention) -> Bool {
        switch reason {
        case .damagedLog: storage == .damaged
        case .unwritableDisk: storage == .unwritable
        case .unsavedMembershipRecord: awaitsRecordSave
        case .notMember: !membership.contains(id)
        case .quarantined: isQuarantined
        case .forgottenPromises: durable.votingRights == nil && !isBootstrapping
        case .outdatedClusterFile: recovery?.mismatch != nil
        case .earlierPromise: leasePromise.hasEarlierPromise
        }
    }

    /// Whether this peer can be relied on to vote in the next election.
    ///
    /// After a restart, a peer may have to wait for an earlier lease to expire. Such a peer still
    /// counts as reliable, because the wait ends within seconds.
    ///
    /// A follower that has lost its log is not reliable until it has caught up. It refuses any
    /// candidate that lacks the lost entries, and the current leader may be the only peer that has
    /// them.
    package var hasFullVote: Bool {
        let canVoteSoon = abstention == nil || abstention == .earlierPromise
        let isRestoringLog = leader != nil && !hasWholeLog
        return isMember && canVoteSoon && !isRestoringLog
    }
}
