internal import RaftJSON
package import Raft

/// Who belongs to a cluster, as its peers have agreed: the paper's configuration (§6).
///
/// Each peer saves the newest record that it knows, and passes it on. It is kept beside the log, so
/// a cluster that only elects still has no entries (see "Why it is safe").
package struct MembershipRecord: Hashable, Sendable {
    /// Orders the records of one history: a later term comes first, as for logs (§5.4.1).
    package struct Version: Hashable, Comparable, Sendable {
        /// The term of the leader that wrote or confirmed the record.
        package var term: Term

        /// How many records there have been, including this one.
        package var number: UInt64

        package init(_ term: Term, _ number: UInt64) { (self.term, self.number) = (term, number) }

        package static func < (one: Version, other: Version) -> Bool {
            (one.term, one.number) < (other.term, other.number)
        }
    }

    package enum Phase: String, Hashable, Sendable {
        case settled
        /// Decisions need a majority of the old members, and a majority of the new ones.
        case joint
        /// A recovery that has lost nothing; decisions need every member.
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
            (self.id, self.disk, self.address, self.priority) = (id, disk, address, priority)
        }

        package var votes: Bool { part != .removed && part != .lost }
    }

    /// A random number, drawn for the first record and at each recovery.
    package var history: UInt64

    /// The histories that this one continues, the latest last.
    package var ancestors: [UInt64] = []

    package var version: Version
    package var phase = Phase.settled

    /// The members and the last former ones, in the order of their ids.
    package var members: [Member]

    package init(history: UInt64, version: Version, members: [Member]) {
        (self.history, self.version, self.members) = (history, version, members)
    }

    package subscript(id: NodeID) -> Member? { members.first { $0.id == id } }

    /// The ids of the members; in a joint consensus, those of the old ones.
    package var ids: [NodeID] { members.filter { $0.votes && $0.part != .joining }.map(\.id) }

    /// The ids of the members after a joint consensus.
    package var nextIDs: [NodeID] { members.filter { $0.votes && $0.part != .leaving }.map(\.id) }

    package var isUnanimous: Bool { phase == .regrouping || phase == .recovering }

    /// Whether the answers of this disk count under this id.
    package func counts(_ id: NodeID, disk: UInt64?) -> Bool {
        self[id].map { $0.votes && $0.disk == disk } ?? false
    }

    /// The quorums of this record, while other disks answer for the `vacancies`.
    ///
    /// A replaced disk keeps its place among the old members, and counts as silent there.
    package func membership(
        vacancies: [NodeID] = [], priorities: [NodeID: Int] = [:]
    ) -> Membership {
        let (old, new) = (ids, nextIDs)
        let kept = old.filter { self[$0]?.part != .replacing }
        var halves = [Membership.Half(kept, quorum: isUnanimous ? old.count : old.count / 2 + 1)]
        if phase == .joint { halves.append(Membership.Half(new, quorum: new.count / 2 + 1)) }
        return Membership(halves: halves, vacancies: vacancies, priorities: priorities)
    }
}

// A record is the same JSON on the disk and on the wire.
extension MembershipRecord: WireObject {
    package var bytes: [UInt8] {
        var fields = FieldWriter()
        do { try write(to: &fields) } catch { preconditionFailure("a record has valid numbers") }
        return fields.finish()
    }

    /// Reads a record; `nil` if the bytes are none, whatever they are.
    package init?(bytes: [UInt8]) {
        guard let document = try? JSONParser.document(of: bytes),
            let record = try? MembershipRecord(FieldReader(document))
        else { return nil }
        self = record
    }

    init(_ fields: FieldReader) throws(WireError) {
        self.init(
            history: try fields.number("history"),
            version: Version(try fields.number("term"), try fields.number("number")),
            members: try fields.list("members"))
        ancestors = try fields.numbers("ancestors")
        phase = try fields.name("phase")
        let isJoint = members.contains { $0.votes && $0.part != .voter }
        guard zip(members, members.dropFirst()).allSatisfy({ $0.id < $1.id }), !ids.isEmpty,
            !nextIDs.isEmpty, isJoint == (phase == .joint), version.number < 1 << 48
        else { throw fields.malformed("members") }
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(history, "history")
        fields.write(numbers: ancestors, "ancestors")
        try fields.write(version.term, "term")
        try fields.write(version.number, "number")
        fields.write(phase.rawValue, "phase")
        try fields.write(members, "members")
    }
}

extension MembershipRecord.Member: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        let priority: UInt64 = try fields.number("priority")
        guard priority <= Membership.priorityRange.upperBound else {
            throw fields.malformed("priority")
        }
        self.init(
            try fields.number("id"), disk: try fields.number("disk"),
            address: try fields.text("address"), priority: Int(priority))
        formerAddress = try fields.textIfPresent("formerAddress")
        part = try fields.name("part")
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(id, "id")
        try fields.write(disk, "disk")
        fields.write(address, "address")
        fields.writeIfPresent(formerAddress, "formerAddress")
        try fields.write(UInt64(priority), "priority")
        fields.write(part.rawValue, "part")
    }
}
