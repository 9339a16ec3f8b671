internal import Raft
internal import RaftSafetyChecker
internal import RaftWire

/// What the checkers know of one history of the cluster, from a founding or a recovery on.
///
/// Raft's promises hold within a history. Leases, tokens and the clients' guarantees hold within a
/// *service*: a history, and those that follow it by recoveries that lose nothing.
struct Lineage: Sendable {
    var elections = ElectionChecker()
    var entries: EntryChecker

    /// These count only in the history that begins a service.
    var clients = ClientChecker()
    var store = StoreChecker()

    /// The history that begins its service.
    var service: Int

    /// The history from which it was recovered; `nil` if it was founded.
    let parent: Int?

    /// The ids in the file of its founders.
    var founders: [Int]?

    /// Whether a disk has had a record of it.
    var isRecorded = false

    /// Whether its recovery is meant to keep every entry, and whether a log has said so.
    var isLossless = false, claimsNoLoss = false

    /// The term of its first leader, and the end of that leader's log.
    var beginning: (term: Term, last: LogPosition)?

    init(service: Int, parent: Int? = nil) {
        self.service = service
        self.parent = parent
        entries = EntryChecker(isContinuation: parent != nil)
    }
}

/// What the process on a machine has learned of other machines, or could have.
struct Acquaintance: Sendable {
    /// The history that the process is in, and the random number of its record.
    var lineage = 0
    var history: UInt64?

    /// The ``MembershipRecord/stamp`` of that record.
    var version: SIMD3<UInt64>?

    /// The history in which the disk got its first term, if it had no record then.
    var founded: Int?

    /// Why it should not have founded that history, if it should not.
    var objection: String?

    /// When the process started, and since when it has run without a pause.
    var started = TrueTime.zero, steadySince = TrueTime.zero

    /// When it last read a message with a record from each machine, and the disk that sent it.
    var heard: [Int: (disk: UInt64, time: TrueTime)] = [:]

    /// The machines with which a datagram or a look-up was lost or late.
    var missed: Set<Int> = []
}

extension MembershipRecord {
    /// What tells this record from all others.
    var stamp: SIMD3<UInt64> { SIMD3(history, version.term.number, version.number) }
}
