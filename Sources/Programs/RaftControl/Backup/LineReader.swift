/// Splits text into lines as its bytes arrive, buffering only the current incomplete line.
///
/// The text may be in UTF-8 or UTF-16. A line may end with LF, CR LF, or CR alone. Blank lines are
/// skipped.
struct LineReader {
    /// One non-blank line of the input.
    struct Line: Hashable {
        /// The line number, counted from 1.
        var number = 1

        /// The line's text in UTF-8, without a byte-order mark or line terminator.
        ///
        /// The bytes are not validated.
        var bytes: [UInt8] = []

        /// Whether the line ends with a line terminator, which the last line of a file may lack.
        var hasTerminator = true
    }

    /// A reason why the input cannot be split into lines.
    enum ReadError: Error, Hashable {
        /// The line with this number is longer than `maximumLineLength`.
        case lineTooLong(number: Int)
        /// The input is in UTF-32, which is not supported.
        case utf32
        /// The input begins with the signature of a gzip, zstd, xz, bzip2 or zip file.
        case compressed
    }

    /// The encoding of the input, which is UTF-8 or one of the two byte orders of UTF-16.
    private enum Encoding { case utf8, littleEndian, bigEndian }

    /// The maximum length of a line in bytes.
    ///
    /// The longest key and value together take 0.4 MiB if every byte is escaped.
    static let maximumLineLength = 1 << 20

    /// The detected encoding of the input.
    ///
    /// It is `nil` until the first four bytes have arrived.
    private var encoding: Encoding?

    /// The bytes that cannot be decoded until more input arrives.
    private var undecoded: [UInt8] = []

    /// The line that is currently being read.
    private var currentLine = Line()
    /// Whether the last byte was a CR, so that an LF at the start of the next chunk does not count
    /// as another line.
    private var isAfterCarriageReturn = false

    /// Consumes the next chunk of input, and returns the lines that it completes.
    ///
    /// Pass `nil` at the end of the input.
    mutating func consume(_ bytes: [UInt8]?) throws(ReadError) -> [Line] {
        undecoded += bytes ?? []
        guard encoding != nil || undecoded.count >= 4 || bytes == nil else { return [] }
        if encoding == nil { encoding = try Self.detectEncoding(of: Array(undecoded.prefix(4))) }
        var lines = try splitIntoLines(decodeBufferedBytes(isLast: bytes == nil))
        currentLine.hasTerminator = bytes != nil
        if bytes == nil { endLine(into: &lines) }
        return lines
    }

    /// Detects the encoding from the first four bytes of the input.
    ///
    /// JSON begins with an ASCII character, so in UTF-16 one of the first two bytes is zero even if
    /// there is no byte-order mark.
    private static func detectEncoding(of start: [UInt8]) throws(ReadError) -> Encoding {
        let signatures: [[UInt8]] = [
            [0x1F, 0x8B], [0x28, 0xB5, 0x2F, 0xFD], [0xFD, 0x37, 0x7A, 0x58], Array("BZh".utf8),
            Array("PK\u{3}\u{4}".utf8),
        ]
        guard !signatures.contains(where: { start.starts(with: $0) }) else { throw .compressed }
        guard start.count == 4 else { return start == [0xFF, 0xFE] ? .littleEndian : .utf8 }
        switch (start[0], start[1], start[2], start[3]) {
        case (1..., _, 0, 0), (0, 0, _, 1...): throw .utf32
        case (0xFF, 0xFE, _, _), (1..., 0, _, _): return .littleEndian
        case (0xFE, 0xFF, _, _), (0, 1..., _, _): return .bigEndian
        case _: return .utf8
        }
    }

    /// Removes as many buffered bytes as can be decoded, and returns them as UTF-8.
    ///
    /// Invalid UTF-16 becomes invalid UTF-8, so that the parser reports it.
    private mutating func decodeBufferedBytes(isLast: Bool) -> [UInt8] {
        guard encoding != .utf8 else {
            defer { undecoded = [] }
            return undecoded
        }
        let bytes = undecoded
        let high = encoding == .bigEndian ? 0 : 1
        var units = stride(from: 0, to: bytes.count - 1, by: 2).map {
            UInt16(bytes[$0 + high]) << 8 | UInt16(bytes[$0 + 1 - high])
        }
        if !isLast, let last = units.last, UTF16.isLeadSurrogate(last) { units.removeLast() }
        undecoded.removeFirst(2 * units.count)
        var text: [UInt8] = []
        var decoder = UTF16()
        var rest = units.makeIterator()
        while true {
            switch decoder.decode(&rest) {
            case .scalarValue(let scalar): UTF8.encode(scalar) { text.append($0) }
            case .error: text.append(0xFF)
            case .emptyInput:
                let endsWithOddByte = isLast && !undecoded.isEmpty
                return endsWithOddByte ? text + [0xFF] : text
            }
        }
    }

    /// Appends UTF-8 text to the current line, and returns the lines that the text completes.
    private mutating func splitIntoLines(_ text: [UInt8]) throws(ReadError) -> [Line] {
        var lines: [Line] = []
        var start = 0
        while start < text.count {
            var end = start
            while end < text.count, text[end] != 0x0A, text[end] != 0x0D { end += 1 }
            if end > start {
                currentLine.bytes += text[start..<end]
                isAfterCarriageReturn = false
                guard currentLine.bytes.count <= Self.maximumLineLength else {
                    throw .lineTooLong(number: currentLine.number)
                }
            }
            guard end < text.count else { break }
            if !currentLine.bytes.isEmpty { endLine(into: &lines) }
            // Skip all consecutive line terminators in one tight loop, because there may be
            // millions.
            var number = currentLine.number
            var isReturn = isAfterCarriageReturn
            while end < text.count, text[end] == 0x0A || text[end] == 0x0D {
                if !isReturn || text[end] == 0x0D { number += 1 }
                isReturn = text[end] == 0x0D
                end = end + 1
            }
            currentLine.number = number
            isAfterCarriageReturn = isReturn
            start = end
        }
        return lines
    }

    /// Appends the current line to `lines` unless it is blank, and starts a new one.
    ///
    /// A byte-order mark is removed from every line, not just the first, because several files may
    /// have been concatenated.
    private mutating func endLine(into lines: inout [Line]) {
        if currentLine.bytes.starts(with: "\u{FEFF}".utf8) { currentLine.bytes.removeFirst(3) }
        if currentLine.bytes.contains(where: { $0 != 0x20 && $0 != 0x09 }) {
            lines.append(currentLine)
        }
        currentLine.bytes.removeAll(keepingCapacity: true)
    }
}
