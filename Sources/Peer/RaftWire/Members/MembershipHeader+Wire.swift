internal import Raft
@_exported public import RaftMembers

extension FieldReader {
    /// Reads the sender's membership header, which identifies its disk, its cluster and the version
    /// of its membership record.
    ///
    /// Returns `nil` if the sender has no disk id, or if a long reply had no room for the header.
    func membershipHeader() throws(WireError) -> MembershipHeader? {
        guard let disk: UInt64 = try numberIfPresent("disk") else { return nil }
        var header = MembershipHeader(disk: disk, clusterID: try numberIfPresent("history"))
        guard let term: Term = try numberIfPresent("membersTerm") else { return header }
        header.version = MembershipRecord.Version(term, try number("membersNumber"))
        header.isUnsaved = try flagIfPresent("membersUnsaved")
        return header
    }
}

extension FieldWriter {
    mutating func writeIfPresent(_ header: MembershipHeader?) throws(WireError) {
        guard let header else { return }
        try write(header.disk, "disk")
        try writeIfPresent(header.clusterID, "history")
        guard let version = header.version else { return }
        try write(version.term, "membersTerm")
        try write(version.number, "membersNumber")
        writeIfSet(header.isUnsaved, "membersUnsaved")
    }
}

extension ForeignPeer: FieldValue {
    static func read(from outer: FieldReader, _ key: String) throws(WireError) -> Self? {
        guard outer.contains(key) else { return nil }
        let fields = try outer.object(key)
        guard let kind = Kind(rawValue: try fields.text("kind")) else { return nil }
        return ForeignPeer(kind, id: try fields.number("id"), at: try fields.text("address"))
    }

    func write(to fields: inout FieldWriter, _ key: String) throws(WireError) {
        try fields.writeNestedObject(key) { fields throws(WireError) in
            fields.write(kind.rawValue, "kind")
            try fields.write(id, "id")
            fields.write(address, "address")
        }
    }
}
