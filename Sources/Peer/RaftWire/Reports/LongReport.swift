internal import RaftJSON

/// The id and size of a state report that was too long for its reply.
///
/// The peer sends a shortened report with this value, and keeps the whole report for a few seconds.
/// The client then fetches it in pieces, which all show the same moment.
package struct LongReport: Hashable, Sendable {
    package let id: UInt64
    package let totalBytes: Int

    /// The number of bytes in a piece, whose datagram fits into ``Limits/queryBytes``.
    package static let pieceBytes = 384

    /// The maximum size of a report, which is several times what its longest texts need.
    package static let maximumBytes = 1 << 15

    package init(id: UInt64, totalBytes: Int) {
        self.id = id
        self.totalBytes = totalBytes
    }

    /// The queries for all pieces.
    package var queries: [Query] {
        PayloadPiece.pieceOffsets(of: totalBytes, in: Self.pieceBytes).map {
            .statePiece(of: id, from: $0)
        }
    }

    /// Returns an assembler that has none of the pieces yet.
    package func makeAssembler() -> PayloadAssembler {
        PayloadAssembler(totalBytes: totalBytes, in: Self.pieceBytes)
    }
}

extension LongReport: WireObject, FieldValue {
    init(_ fields: FieldReader) throws(WireError) {
        let bytes: UInt64 = try fields.number("bytes")
        guard bytes > 0, bytes <= Self.maximumBytes else { throw fields.malformedError("bytes") }
        self.init(id: try fields.number("report"), totalBytes: Int(bytes))
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(id, "report")
        try fields.write(UInt64(totalBytes), "bytes")
    }
}

extension StateReport {
    /// The JSON object whose pieces a client fetches.
    package var payload: [UInt8]? { try? encoded() }

    /// Decodes the joined pieces, or returns `nil` if they are not a report.
    package init?(payload: [UInt8]) {
        try? self.init(FieldReader(JSONParser.parseDocument(payload)))
    }
}

/// The reply to a query for a piece of a ``LongReport``.
package enum StatePiece: Hashable, Sendable {
    case piece(PayloadPiece)
    /// The peer no longer has the report, or the client may not read it.
    case gone
}

extension RPC {
    static let getStatePiece = RPC(
        "GetStatePiece", Reply.statePiece, isPrivileged: false
    ) { fields throws(WireError) in
        let offset: UInt64 = try fields.number("from")
        return .statePiece(of: try fields.number("report"), from: Int(offset))
    }
}

extension StatePiece: ReplyBody {
    init(_ fields: FieldReader) throws(WireError) {
        let isGone = try fields.flagIfPresent("gone")
        self = isGone ? .gone : .piece(try PayloadPiece(fields, in: LongReport.pieceBytes))
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        switch self {
        case .piece(let piece): try piece.write(to: &fields)
        case .gone: fields.write(true, "gone")
        }
    }
}
