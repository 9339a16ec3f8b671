/// Reads the content of a request: a given number of bytes, or chunks (RFC 9112, §6 and §7).
struct ContentParser: Sendable {
    /// How the end of the content is found.
    enum Framing: Hashable, Sendable {
        /// The content has this many bytes.
        case length(Int)
        /// The content consists of chunks, each after its length; the last one is empty.
        case chunks
    }

    /// The part that comes next.
    private enum Part {
        case sizeOfChunk
        /// This many bytes; after those of a chunk, there is a line end.
        case bytes(Int, isChunk: Bool)
        case endOfChunk
        /// Fields after the last chunk, which are ignored.
        case trailer
        case nothing
    }

    /// The longest line between two chunks, in bytes.
    private static let lineBytes = 1_024

    /// The content so far.
    private(set) var content: [UInt8] = []

    private let limit: Int
    private var part: Part
    private var line: [UInt8] = []
    private var trailerBytes = 0

    /// How many bytes it holds.
    var heldBytes: Int { content.count + line.count }

    init(_ framing: Framing, atMost limit: Int) {
        self.limit = limit
        part =
            switch framing {
            case .length(let length): .bytes(length, isChunk: false)
            case .chunks: .sizeOfChunk
            }
    }

    /// Takes the bytes that belong to the content.
    ///
    /// - Returns: How many bytes were taken, and whether the content is complete.
    mutating func take(
        _ bytes: ArraySlice<UInt8>
    ) throws(Status) -> (count: Int, isComplete: Bool) {
        var rest = bytes
        while true {
            switch part {
            case .nothing: return (bytes.count - rest.count, true)
            case .bytes(let count, let isChunk):
                let piece = rest.prefix(count)
                content += piece
                rest = rest.dropFirst(piece.count)
                guard piece.count == count else {
                    part = .bytes(count - piece.count, isChunk: isChunk)
                    return (bytes.count, false)
                }
                part = isChunk ? .endOfChunk : .nothing
            case .sizeOfChunk, .endOfChunk, .trailer:
                guard let line = try takeLine(&rest) else { return (bytes.count, false) }
                try end(line)
            }
        }
    }

    /// Takes a line without its end; `nil` if it is not complete (only CR LF ends a line).
    private mutating func takeLine(
        _ rest: inout ArraySlice<UInt8>
    ) throws(Status) -> ArraySlice<UInt8>? {
        while let byte = rest.popFirst() {
            line.append(byte)
            guard line.count <= Self.lineBytes else { throw .badRequest }
            guard byte == .lineFeed else { continue }
            let ended = line
            line = []
            guard ended.dropLast().last == .carriageReturn else { throw .badRequest }
            return ended.dropLast(2)
        }
        return nil
    }

    private mutating func end(_ line: ArraySlice<UInt8>) throws(Status) {
        switch part {
        case .sizeOfChunk:
            // "A recipient MUST ignore unrecognized chunk extensions" (RFC 9112, §7.1.1).
            let digits = line.prefix { $0 != UInt8(ascii: ";") }
            let text = String(decoding: digits, as: UTF8.self)
            guard (1...8).contains(digits.count), digits.allSatisfy(\.isLetterOrDigit),
                let size = Int(text, radix: 16)
            else { throw .badRequest }
            guard content.count + size <= limit else { throw .contentTooLarge }
            part = size == 0 ? .trailer : .bytes(size, isChunk: true)
        case .endOfChunk:
            guard line.isEmpty else { throw .badRequest }
            part = .sizeOfChunk
        case .trailer:
            trailerBytes += line.count
            guard trailerBytes <= Self.lineBytes else { throw .headerFieldsTooLarge }
            if line.isEmpty { part = .nothing }
        case .bytes, .nothing: break
        }
    }
}
