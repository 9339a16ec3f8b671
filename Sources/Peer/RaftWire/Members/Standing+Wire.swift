internal import Raft
@_exported public import RaftMembers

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

extension FieldReader {
    /// The stranger in a report; `nil` if there is none, or if only a later version knows its kind.
    func stranger() throws(WireError) -> Stranger? {
        guard contains("stranger") else { return nil }
        let fields = try object("stranger")
        guard let kind = Stranger.Kind(rawValue: try fields.text("kind")) else { return nil }
        return Stranger(kind, id: try fields.number("id"), at: try fields.text("address"))
    }
}

extension FieldWriter {
    mutating func writeIfPresent(_ stranger: Stranger?) throws(WireError) {
        guard let stranger else { return }
        try write("stranger") { fields throws(WireError) in
            fields.write(stranger.kind.rawValue, "kind")
            try fields.write(stranger.id, "id")
            fields.write(stranger.address, "address")
        }
    }
}
