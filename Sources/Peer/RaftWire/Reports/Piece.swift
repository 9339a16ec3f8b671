/// A piece of a question or an answer that may be too long for one datagram.
///
/// All pieces of a whole have the same size, except the last one.
package struct Piece: Hashable, Sendable {
    /// Its position in the whole, in bytes.
    package var offset: Int

    /// The size of the whole, in bytes.
    package var wholeBytes: Int

    package var data: [UInt8]

    package init(offset: Int, wholeBytes: Int, data: [UInt8]) {
        self.offset = offset
        self.wholeBytes = wholeBytes
        self.data = data
    }

    package init(of whole: [UInt8], at offset: Int, in pieceBytes: Int = Limits.pieceBytes) {
        let data = whole.dropFirst(offset).prefix(pieceBytes)
        self.init(offset: offset, wholeBytes: whole.count, data: Array(data))
    }

    /// The positions of all pieces of a whole of this size.
    package static func offsets(of wholeBytes: Int, in pieceBytes: Int = Limits.pieceBytes) -> [Int]
    {
        Array(stride(from: 0, to: wholeBytes, by: pieceBytes))
    }
}

extension Piece: WireObject {
    init(_ fields: FieldReader) throws(WireError) { try self.init(fields, in: Limits.pieceBytes) }

    init(_ fields: FieldReader, in pieceBytes: Int) throws(WireError) {
        let offset: UInt64 = try fields.number("offset")
        let wholeBytes: UInt64 = try fields.number("bytes")
        let data = try fields.bytes("data")
        guard offset.isMultiple(of: UInt64(pieceBytes)), offset < wholeBytes,
            data.count == min(UInt64(pieceBytes), wholeBytes - offset)
        else { throw fields.malformed("data") }
        self.init(offset: Int(offset), wholeBytes: Int(wholeBytes), data: data)
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(UInt64(offset), "offset")
        try fields.write(UInt64(wholeBytes), "bytes")
        fields.write(base64: data, "data")
    }
}

/// Collects pieces that arrive in any order, and some of them twice.
package struct JoinedPieces: Hashable, Sendable {
    private var bytes: [UInt8]
    private var missing: Set<Int>

    /// Waits for the pieces of a whole of this size.
    package init(wholeBytes: Int, in pieceBytes: Int = Limits.pieceBytes) {
        bytes = [UInt8](repeating: 0, count: wholeBytes)
        missing = Set(Piece.offsets(of: wholeBytes, in: pieceBytes))
    }

    /// The size of the whole, in bytes.
    package var wholeBytes: Int { bytes.count }

    /// Adds a piece; ignores one of something else, and one that is already there.
    package mutating func add(_ piece: Piece) {
        let end = piece.offset + piece.data.count
        guard piece.wholeBytes == bytes.count, end <= bytes.count,
            missing.remove(piece.offset) != nil
        else { return }
        bytes.replaceSubrange(piece.offset..<end, with: piece.data)
    }

    /// All bytes; `nil` while a piece is missing.
    package var whole: [UInt8]? { missing.isEmpty ? bytes : nil }
}
