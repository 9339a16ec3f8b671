/// Cuts a text into lines as its bytes arrive, and keeps only the line that is not complete.
///
/// The text may be in UTF-8 or UTF-16. A line may end with LF, CR LF, or CR alone.
struct LineReader {
    /// A line that is not blank.
    struct Line: Hashable {
        /// Its number; the first line is 1.
        var number = 1

        /// Its text in UTF-8, which may be invalid, without a byte-order mark.
        var bytes: [UInt8] = []

        /// Whether a line end follows.
        var isEnded = true
    }

    enum Failure: Error, Hashable {
        case longLine(number: Int)
        case utf32
        case compressed
    }

    private enum Encoding { case utf8, littleEndian, bigEndian }

    /// The longest line, in bytes: the longest key and value take 0.4 MiB if each byte is escaped.
    static let longestLine = 1 << 20

    /// The encoding; `nil` until the first four bytes have arrived.
    private var encoding: Encoding?

    /// The bytes that cannot be decoded without the next ones.
    private var undecoded: [UInt8] = []

    private var line = Line()
    private var isAfterReturn = false

    /// Takes the next bytes, or `nil` at the end, and returns the lines that are complete.
    mutating func take(_ bytes: [UInt8]?) throws(Failure) -> [Line] {
        undecoded += bytes ?? []
        guard encoding != nil || undecoded.count >= 4 || bytes == nil else { return [] }
        if encoding == nil { encoding = try Self.encoding(of: Array(undecoded.prefix(4))) }
        var lines = try split(decode(isLast: bytes == nil))
        line.isEnded = bytes != nil
        if bytes == nil { endLine(into: &lines) }
        return lines
    }

    /// JSON begins with ASCII, so in UTF-16 one of the first two bytes is zero, even without a mark.
    private static func encoding(of start: [UInt8]) throws(Failure) -> Encoding {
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

    /// Takes the bytes that can be decoded, as UTF-8; invalid UTF-16 becomes invalid UTF-8.
    private mutating func decode(isLast: Bool) -> [UInt8] {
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
            case .emptyInput: return isLast && !undecoded.isEmpty ? text + [0xFF] : text
            }
        }
    }

    private mutating func split(_ text: [UInt8]) throws(Failure) -> [Line] {
        var lines: [Line] = []
        var start = 0
        while start < text.count {
            var end = start
            while end < text.count, text[end] != 0x0A, text[end] != 0x0D { end += 1 }
            if end > start {
                line.bytes += text[start..<end]
                isAfterReturn = false
                guard line.bytes.count <= Self.longestLine else {
                    throw .longLine(number: line.number)
                }
            }
            guard end < text.count else { break }
            if !line.bytes.isEmpty { endLine(into: &lines) }
            // Takes the line ends that follow in one step, because there may be millions.
            var number = line.number
            var isReturn = isAfterReturn
            while end < text.count, text[end] == 0x0A || text[end] == 0x0D {
                if !isReturn || text[end] == 0x0D { number += 1 }
                isReturn = text[end] == 0x0D
                end = end + 1
            }
            line.number = number
            isAfterReturn = isReturn
            start = end
        }
        return lines
    }

    /// Any line may begin with a mark, because files may have been joined.
    private mutating func endLine(into lines: inout [Line]) {
        if line.bytes.starts(with: "\u{FEFF}".utf8) { line.bytes.removeFirst(3) }
        if line.bytes.contains(where: { $0 != 0x20 && $0 != 0x09 }) { lines.append(line) }
        line.bytes.removeAll(keepingCapacity: true)
    }
}
