internal import Raft

/// One page of a peer's reply to GetMembers.
package enum MembersPage: Hashable, Sendable {
    /// The first page, which summarizes the peer's view of the membership.
    ///
    /// The digest describes the peer's cluster file, and also carries the peer's disk id, cluster
    /// id and membership version. `waitingFor` is set only by a leader, and says why a membership
    /// change is blocked. The `ForeignPeer`, if any, is a machine that uses this cluster's name but
    /// is not accepted as a member.
    case first(ConfigurationDigest, waitingFor: ChangeBlocker?, ForeignPeer?)

    /// A later page, which holds a piece of the peer's membership record.
    case piece(PayloadPiece)
}

extension RPC {
    static let getMembers = RPC(
        "GetMembers", Reply.members, isPrivileged: false, queryBytes: Limits.datagramBytes
    ) { fields throws(WireError) in
        .members(from: (try fields.numberIfPresent("from") as UInt64?).map { Int($0) })
    }

    static let recover = RPC(
        "Recover", Reply.recover, isPrivileged: true
    ) { fields throws(WireError) in .recover(gone: try fields.numbers("gone")) }

    /// The RPC with which a peer sends its membership record to another peer.
    ///
    /// It needs no reply, because the receiver's later datagrams show which record it has.
    static let setMembers = RPC(
        name: "SetMembers",
        decodeRequest: { fields throws(WireError) in
            .record(try MembershipRecord.readPiece(from: fields))
        },
        decodeReply: { _ throws(WireError) in throw .malformed(field: "reply") })
}

extension MembersPage: ReplyBody {
    var nextPage: Query? {
        switch self {
        case .first(let file, _, _):
            return file.membershipHeader?.clusterID == nil ? nil : .members(from: 0)
        case .piece(let piece):
            let end = piece.offset + piece.data.count
            return end < piece.totalBytes ? .members(from: end) : nil
        }
    }

    init(_ fields: FieldReader) throws(WireError) {
        if let file = try fields.configurationDigest() {
            self = .first(
                file, waitingFor: try fields.changeBlocker(),
                try ForeignPeer.read(from: fields, "stranger"))
        } else {
            self = .piece(try MembershipRecord.readPiece(from: fields))
        }
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        switch self {
        case .first(let file, let waitingFor, let stranger):
            try fields.writeIfPresent(file)
            fields.writeIfPresent(waitingFor?.sentence, "waitingFor")
            fields.writeIfPresent(waitingFor?.code?.rawValue, "waitingCode")
            try fields.writeIfPresent(waitingFor?.peer, "waitingPeer")
            try stranger?.write(to: &fields, "stranger")
        case .piece(let piece): try piece.write(to: &fields)
        }
    }
}

extension FieldReader {
    fileprivate func changeBlocker() throws(WireError) -> ChangeBlocker? {
        guard let sentence = try textIfPresent("waitingFor") else { return nil }
        let code = try textIfPresent("waitingCode").flatMap(ChangeBlocker.Code.init)
        return ChangeBlocker(sentence, code: code, peer: try numberIfPresent("waitingPeer"))
    }
}

extension MembershipRecord {
    /// The number of bytes of a membership record that one datagram carries.
    ///
    /// This leaves room for the membership header and a signature.
    package static let pieceBytes = 384

    /// The maximum size of an encoded membership record in bytes.
    ///
    /// It has room for the peers of three full cluster files with the longest addresses.
    private static let maximumBytes = 1 << 18

    fileprivate static func readPiece(from fields: FieldReader) throws(WireError) -> PayloadPiece {
        let piece = try PayloadPiece(fields, in: pieceBytes)
        guard piece.totalBytes <= maximumBytes else { throw fields.malformedError("bytes") }
        return piece
    }
}
