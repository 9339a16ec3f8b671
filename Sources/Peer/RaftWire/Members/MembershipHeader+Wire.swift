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

extension FieldReader {
    /// Reads the fields that describe a foreign peer.
    ///
    /// A foreign peer is a machine that uses the cluster's name, but is not accepted as a member.
    /// The result is `nil` if the fields are absent, or if they name a kind of foreign peer that
    /// this release does not know.
    func foreignPeer() throws(WireError) -> ForeignPeer? {
        guard contains("stranger") else { return nil }
        let fields = try object("stranger")
        guard let kind = ForeignPeer.Kind(rawValue: try fields.text("kind")) else { return nil }
        return ForeignPeer(kind, id: try fields.number("id"), at: try fields.text("address"))
    }
}

extension FieldWriter {
    mutating func writeIfPresent(_ foreignPeer: ForeignPeer?) throws(WireError) {
        guard let foreignPeer else { return }
        try writeNestedObject("stranger") { fields throws(WireError) in
            fields.write(foreignPeer.kind.rawValue, "kind")
            try fields.write(foreignPeer.id, "id")
            fields.write(foreignPeer.address, "address")
        }
    }
}
