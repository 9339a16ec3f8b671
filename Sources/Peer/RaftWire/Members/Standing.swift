internal import Raft

/// What a peer says about itself in each datagram: its disk, and the membership that it knows.
package struct Standing: Hashable, Sendable {
    /// The random id of its data directory.
    package var disk: UInt64

    /// The history that it belongs to; `nil` while its file is its membership.
    package var history: UInt64?

    /// The version of its record; `nil` without a history, and in an AppendEntries, which has no room.
    package var version: MembershipRecord.Version?

    /// Whether that record is not on its disk yet.
    package var isUnsaved = false

    /// The values of a disk id and of a history: short enough for the fullest AppendEntries.
    package static let numbers: ClosedRange<UInt64> = 1...(1 << 46)

    package init(disk: UInt64, history: UInt64? = nil, version: MembershipRecord.Version? = nil) {
        (self.disk, self.history, self.version) = (disk, history, version)
    }
}

extension FieldReader {
    /// The sender's standing; `nil` from an earlier version.
    func standing() throws(WireError) -> Standing? {
        guard let disk: UInt64 = try numberIfPresent("disk") else { return nil }
        var standing = Standing(disk: disk, history: try numberIfPresent("history"))
        guard let term: Term = try numberIfPresent("membersTerm") else { return standing }
        standing.version = MembershipRecord.Version(term, try number("membersNumber"))
        standing.isUnsaved = try flagIfPresent("membersUnsaved")
        return standing
    }
}

extension FieldWriter {
    mutating func writeIfPresent(_ standing: Standing?) throws(WireError) {
        guard let standing else { return }
        try write(standing.disk, "disk")
        try writeIfPresent(standing.history, "history")
        guard let version = standing.version else { return }
        try write(version.term, "membersTerm")
        try write(version.number, "membersNumber")
        writeIfSet(standing.isUnsaved, "membersUnsaved")
    }
}
