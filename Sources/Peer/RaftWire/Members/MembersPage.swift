internal import Raft

/// The reply to GetMembers.
package enum MembersPage: Hashable, Sendable {
    /// The peer's file and standing, what a change waits for if this peer leads, and a stranger.
    case first(ConfigurationDigest, waitingFor: String?, Stranger?)

    /// A piece of the peer's membership record.
    case piece(Piece)
}

extension RPC {
    static let getMembers = RPC(
        "GetMembers", Reply.members, changesSomething: false, queryBytes: Limits.datagramBytes
    ) { fields throws(WireError) in
        .members(from: (try fields.numberIfPresent("from") as UInt64?).map { Int($0) })
    }

    static let recover = RPC(
        "Recover", Reply.recover, changesSomething: true
    ) { fields throws(WireError) in .recover(gone: try fields.numbers("gone")) }

    /// A peer passes its record on; there is no reply, because every later datagram shows the outcome.
    static let setMembers = RPC(
        name: "SetMembers",
        request: { fields throws(WireError) in .record(try MembershipRecord.piece(fields)) },
        reply: { _ throws(WireError) in throw .malformed(field: "reply") })
}

extension MembersPage: Report {
    var nextPage: Query? {
        switch self {
        case .first(let file, _, _): return file.standing?.history == nil ? nil : .members(from: 0)
        case .piece(let piece):
            let end = piece.offset + piece.data.count
            return end < piece.wholeBytes ? .members(from: end) : nil
        }
    }

    init(_ fields: FieldReader) throws(WireError) {
        if let file = try fields.configuration() {
            self = .first(
                file, waitingFor: try fields.textIfPresent("waitingFor"), try fields.stranger())
        } else {
            self = .piece(try MembershipRecord.piece(fields))
        }
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        switch self {
        case .first(let file, let waitingFor, let stranger):
            try fields.writeIfPresent(file)
            fields.writeIfPresent(waitingFor, "waitingFor")
            try fields.writeIfPresent(stranger)
        case .piece(let piece): try piece.write(to: &fields)
        }
    }
}

extension MembershipRecord {
    /// How much of a record one datagram carries, in bytes: it fits beside a standing and a signature.
    package static let pieceBytes = 384

    /// The size limit of a record, in bytes: room for three full files with the longest addresses.
    private static let greatestBytes = 1 << 18

    fileprivate static func piece(_ fields: FieldReader) throws(WireError) -> Piece {
        let piece = try Piece(fields, in: pieceBytes)
        guard piece.wholeBytes <= greatestBytes else { throw fields.malformed("bytes") }
        return piece
    }
}
