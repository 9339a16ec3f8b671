/// Why a peer neither casts a new vote nor stands for election, whoever the candidate is.
///
/// The other reasons for withholding a vote depend on the request. The peer ignores a candidate of
/// another history or record (`RaftNode+Senders.swift`). It refuses one for its term, its log, an
/// earlier vote or a living leader (`RaftNode+Vote.swift`).
package enum Abstention: Hashable, Sendable, CaseIterable, CustomStringConvertible {
    /// It does not know which entries it has acknowledged ("A damaged log").
    case damagedLog

    /// It could not save a vote ("One leader in a term").
    case unwritableDisk

    /// Its disk is new to the history, and has not saved the record yet ("A new disk").
    case unsavedRecord

    /// Its record has no place for it, or has another disk under its id ("A new disk").
    case notMember

    /// Its cluster may not be the only one ("Two histories").
    case barred

    /// Its disk is empty or went back, so it may have forgotten a vote ("The right to vote").
    case forgottenPromises

    /// Its file differs too much from the fixed members that it remembers ("An old file").
    case outdatedFile

    /// A lease may rest on a promise that it made under a longer timeout ("A change of the timing").
    case earlierPromise

    /// The reason, in plain words.
    package var description: String {
        switch self {
        case .damagedLog: "its log is damaged"
        case .unwritableDisk: "it cannot write its files"
        case .unsavedRecord: "it has not saved the members yet"
        case .notMember: "its disk is no member"
        case .barred: "its cluster may not be the only one"
        case .forgottenPromises: "its disk was empty or rolled back"
        case .outdatedFile: "its file may be outdated"
        case .earlierPromise: "it may have made a promise under a longer timeout"
        }
    }
}

extension RaftNode {
    /// What a peer's disk can do.
    package enum Storage: Hashable, Sendable {
        case writable, unwritable
        /// The log is lost, and no file may change until the others show that they have its entries.
        case damaged
    }

    /// Why this peer does not vote; `nil` if it does.
    ///
    /// The headings in ``Abstention`` are those of <doc:Safety>.
    package var abstention: Abstention? { Abstention.allCases.first { abstains(because: $0) } }

    package func abstains(because reason: Abstention) -> Bool {
        switch reason {
        case .damagedLog: storage == .damaged
        case .unwritableDisk: storage == .unwritable
        case .unsavedRecord: awaitsRecordSave
        case .notMember: !membership.contains(id)
        case .barred: isBarred
        case .forgottenPromises: durable.votingRights == nil && !isBootstrapping
        case .outdatedFile: recovery?.doubt != nil
        case .earlierPromise: earlierPromise != nil
        }
    }

    /// Whether an operator can count on this peer's vote in every majority.
    ///
    /// An earlier promise does not matter here, because it ends by itself within seconds. But a
    /// follower that has lost its log demands entries that perhaps only its leader has, until it has
    /// them again.
    package var hasFullVote: Bool {
        isMember && abstention ?? .earlierPromise == .earlierPromise
            && (leader == nil || hasWholeLog)
    }
}
