internal import RaftJSON
package import Raft

// A membership record uses the same JSON on the disk and on the wire.
extension MembershipRecord: WireObject {
    package var bytes: [UInt8] {
        do { return try encoded() } catch { preconditionFailure("a record has valid numbers") }
    }

    /// Decodes a membership record from JSON, or returns `nil` if the bytes are not a valid record.
    ///
    /// This initializer never traps, whatever the input.
    package init?(bytes: [UInt8]) {
        try? self.init(FieldReader(JSONParser.parseDocument(bytes)))
    }

    init(_ fields: FieldReader) throws(WireError) {
        self.init(
            clusterID: try fields.number("history"),
            version: Version(try fields.number("term"), try fields.number("number")),
            members: try fields.list("members"))
        ancestors = try fields.numbers("ancestors")
        phase = try fields.enumCase("phase")
        guard isWellFormed, version.number < 1 << 48 else { throw fields.malformedError("members") }
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(clusterID, "history")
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
            throw fields.malformedError("priority")
        }
        self.init(
            try fields.number("id"), disk: try fields.number("disk"),
            address: try fields.text("address"), priority: Int(priority))
        formerAddress = try fields.textIfPresent("formerAddress")
        status = try fields.enumCase("part")
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(id, "id")
        try fields.write(disk, "disk")
        fields.write(address, "address")
        fields.writeIfPresent(formerAddress, "formerAddress")
        try fields.write(UInt64(priority), "priority")
        fields.write(status.rawValue, "part")
    }
}
