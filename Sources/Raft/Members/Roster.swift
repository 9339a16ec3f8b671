/// What a node knows about disks and records; a node without a roster has fixed members.
///
/// "`cluster.json` is the wish, and the **record** is the truth." Until there is a record, the file
/// is the membership.
struct Roster: Hashable, Sendable {
    /// The id of this peer's disk.
    let disk: UInt64

    /// The peers of the file: their priorities count, and those without a vote get the log.
    var file: Membership

    /// The newest record, which counts even before it is saved (§6).
    var record: MembershipRecord?

    /// The history and the version of the record on the disk.
    var savedHistory: UInt64?
    var savedVersion: MembershipRecord.Version?

    /// Whether this disk is new to the record's history, and silent until that is saved.
    var awaitsRecordSave = false

    /// Whether this peer may lead a joint consensus that removes it.
    var leadsWhileLeaving: Bool

    /// The peers that have been heard.
    var senders: [Sender] = []

    /// The last record that this peer has written as a leader.
    var written: Written?

    struct Sender: Hashable {
        let id: NodeID

        /// The disk that has answered last under this id; `nil` from an earlier version.
        let disk: UInt64?

        /// The newest version that this disk had saved before it left the term of that version.
        var confirmed: MembershipRecord.Version?
    }

    struct Written: Hashable {
        let version: MembershipRecord.Version

        /// The end of the log at that time.
        let index: LogIndex

        /// When the quorums changed; zero if they did not.
        let since: Instant
    }

    init(of id: NodeID, disk: UInt64, file: Membership, saved record: MembershipRecord?) {
        self.disk = disk
        self.file = file
        self.record = record
        savedHistory = record?.history
        savedVersion = record?.version
        leadsWhileLeaving = file.contains(id)
    }

    var isSaved: Bool { savedHistory == record?.history && savedVersion == record?.version }

    func sender(_ id: NodeID) -> Sender? { senders.first { $0.id == id } }

    /// Forgets the peers that have left, because their ids may return with other disks.
    mutating func forgetFormerSenders() {
        senders = senders.filter { record?[$0.id] != nil || file.contains($0.id) }
    }

    /// The members without those for which another disk answers, and the peers that only get the log.
    ///
    /// "The record names each member with the random id of its disk, and only answers from that disk
    /// count."
    func quorums(of own: NodeID) -> (membership: Membership, learners: [NodeID]) {
        guard let record else { return (file, []) }
        var vacancies: [NodeID] = []
        var priorities: [NodeID: Int] = [:]
        for member in record.members where member.votes {
            let isOwn = member.id == own
            let answering = isOwn ? Sender(id: own, disk: disk) : sender(member.id)
            if let answering, answering.disk != member.disk { vacancies.append(member.id) }
            let priority = file.contains(member.id) ? file.priority(of: member.id) : member.priority
            let isOnItsWay = member.part == .leaving && !(isOwn && leadsWhileLeaving)
            priorities[member.id] = isOnItsWay ? 0 : priority
        }
        // A file that brings new peers may make every member a witness, but one must lead the change.
        if record.phase == .settled, priorities.values.allSatisfy({ $0 == 0 }) { priorities = [:] }
        let membership = record.membership(vacancies: vacancies, priorities: priorities)
        let learners = Set(file.members + vacancies).filter {
            $0 != own && !membership.contains($0)
        }
        return (membership, learners.sorted())
    }
}

extension RaftNode {
    /// The members that this peer uses, saved or not; `nil` while its cluster is fixed.
    package var record: MembershipRecord? { roster?.record }

    /// Whether there is a ``record``, without a copy of it.
    package var hasRecord: Bool { roster?.record?.history != nil }

    /// The id of this peer's disk; `nil` if it has none, and so stays fixed.
    package var disk: UInt64? { roster?.disk }

    package var isRecordSaved: Bool { roster?.isSaved ?? true }

    /// Whether this peer's disk is new to its history, and silent until the record is saved.
    package var awaitsRecordSave: Bool { roster?.awaitsRecordSave ?? false }

    package var leadsWhileLeaving: Bool { roster?.leadsWhileLeaving ?? false }

    /// Whether this peer's answers count in every majority of its record, or of its file.
    package var isMember: Bool {
        guard let record else { return true }
        return record.members.contains {
            $0.id == id && $0.disk == disk && ($0.part == .voter || $0.part == .leaving)
        }
    }

    /// Whether a joint consensus removes this peer.
    package var isLeaving: Bool { record?[id]?.part == .leaving }

    /// Whether this peer is a former member.
    package var isRemoved: Bool { record?.members.contains { $0.id == id && !$0.votes } ?? false }

    /// The other members for which another disk has answered last.
    package var vacancies: [NodeID] { membership.vacancies.filter { $0 != id } }

    /// What this peer says about itself with each message; `nil` without a disk id.
    package var standing: Standing? {
        guard let disk else { return nil }
        var standing = Standing(
            disk: disk, history: roster?.record?.history, version: roster?.record?.version)
        standing.isUnsaved = !isRecordSaved
        return standing
    }
}
