/// One piece of a payload that may be too long for a single datagram, such as a store request or a
/// membership record.
///
/// All pieces of a payload have the same size, except for the last one.
package struct PayloadPiece: Hashable, Sendable {
    /// The position of this piece within the payload, in bytes.
    package var offset: Int

    /// The size of the complete payload in bytes.
    package var totalBytes: Int

    package var data: [UInt8]

    package init(offset: Int, totalBytes: Int, data: [UInt8]) {
        self.offset = offset
        self.totalBytes = totalBytes
        self.data = data
    }

    package init(of payload: [UInt8], at offset: Int, in pieceBytes: Int = Limits.pieceBytes) {
        let data = payload.dropFirst(offset).prefix(pieceBytes)
        self.init(offset: offset, totalBytes: payload.count, data: Array(data))
    }

    /// Returns the offsets of all pieces of a payload with the given size.
    package static func pieceOffsets(of totalBytes: Int, in pieceBytes: Int = Limits.pieceBytes)
        -> [Int]
    {
        Array(stride(from: 0, to: totalBytes, by: pieceBytes))
    }
}

extension PayloadPiece: WireObject {
    init(_ fields: FieldReader) throws(WireError) { try self.init(fields, in: Limits.pieceBytes) }

    init(_ fields: FieldReader, in pieceBytes: Int) throws(WireError) {
        let offset: UInt64 = try fields.number("offset")
        let totalBytes: UInt64 = try fields.number("bytes")
        let data = try fields.bytes("data")
        guard offset.isMultiple(of: UInt64(pieceBytes)), offset < totalBytes,
            data.count == min(UInt64(pieceBytes), totalBytes - offset)
        else { throw fields.malformedError("data") }
        self.init(offset: Int(offset), totalBytes: Int(totalBytes), data: data)
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(UInt64(offset), "offset")
        try fields.write(UInt64(totalBytes), "bytes")
        fields.write(base64: data, "data")
    }
}

/// Reassembles a payload from pieces that may arrive in any order and more than once.
package struct PayloadAssembler: Hashable, Sendable {
    private var bytes: [UInt8]
    private var missing: Set<Int>

    /// Creates an assembler that expects a payload of the given size.
    package init(totalBytes: Int, in pieceBytes: Int = Limits.pieceBytes) {
        bytes = [UInt8](repeating: 0, count: totalBytes)
        missing = Set(PayloadPiece.pieceOffsets(of: totalBytes, in: pieceBytes))
    }

    /// The size of the complete payload in bytes.
    package var totalBytes: Int { bytes.count }

    /// Adds a piece to the payload.
    ///
    /// A duplicate is ignored, and so is a piece that does not fit this payload.
    package mutating func add(_ piece: PayloadPiece) {
        let end = piece.offset + piece.data.count
        guard piece.totalBytes == bytes.count, end <= bytes.count,
            missing.remove(piece.offset) != nil
        else { return }
        bytes.replaceSubrange(piece.offset..<end, with: piece.data)
    }

    /// The complete payload.
    ///
    /// It is `nil` while any piece is missing.
    package var payload: [UInt8]? { missing.isEmpty ? bytes : nil }
}
