internal import RaftText

/// An incremental parser for the body of a request, which either has a known length or is chunked
/// (RFC 9112, §6 and §7).
struct ContentParser: Sendable {
    /// The way in which a request marks the end of its body.
    enum Framing: Hashable, Sendable {
        /// The body has exactly this many bytes.
        case length(Int)
        /// The body consists of chunks that are each preceded by their size, and ends with an empty
        /// chunk.
        case chunks
    }

    /// The part of the body that the parser expects next.
    private enum ExpectedInput {
        case sizeOfChunk
        /// The given number of data bytes.
        ///
        /// If they belong to a chunk, a line ending follows them.
        case bytes(Int, isChunk: Bool)
        case endOfChunk
        /// The trailer fields after the last chunk, which are ignored.
        case trailer
        case complete
    }

    /// The size limit in bytes for a chunk's size line.
    ///
    /// The same limit applies to all trailer fields together.
    static let maximumLineBytes = 1_024

    /// The part of the body that has been decoded so far.
    private(set) var content: [UInt8] = []

    private let limit: Int
    private var state: ExpectedInput
    private var line: [UInt8] = []
    private var trailerBytes = 0

    /// The number of bytes that the parser is buffering.
    var bufferedBytes: Int { content.count + line.count }

    init(_ framing: Framing, atMost limit: Int) {
        self.limit = limit
        state =
            switch framing {
            case .length(let length): .bytes(length, isChunk: false)
            case .chunks: .sizeOfChunk
            }
    }

    /// Consumes as many of the given bytes as belong to the body.
    ///
    /// - Returns: The number of bytes consumed, and whether the body is now complete.
    mutating func consumeBodyBytes(
        _ bytes: ArraySlice<UInt8>
    ) throws(Status) -> (count: Int, isComplete: Bool) {
        var rest = bytes
        while true {
            switch state {
            case .complete: return (bytes.count - rest.count, true)
            case .bytes(let count, let isChunk):
                let piece = rest.prefix(count)
                content += piece
                rest = rest.dropFirst(piece.count)
                guard piece.count == count else {
                    state = .bytes(count - piece.count, isChunk: isChunk)
                    return (bytes.count, false)
                }
                state = isChunk ? .endOfChunk : .complete
            case .sizeOfChunk, .endOfChunk, .trailer:
                guard let line = try readLine(from: &rest) else { return (bytes.count, false) }
                try handleLine(line)
            }
        }
    }

    /// Consumes bytes up to the end of a line, and returns the line without its CR LF.
    ///
    /// The result is `nil` if the line is not complete yet. A bare LF is an error.
    private mutating func readLine(
        from rest: inout ArraySlice<UInt8>
    ) throws(Status) -> ArraySlice<UInt8>? {
        while let byte = rest.popFirst() {
            line.append(byte)
            guard line.count <= Self.maximumLineBytes else { throw .badRequest }
            guard byte == .lineFeed else { continue }
            let ended = line
            line = []
            guard ended.dropLast().last == .carriageReturn else { throw .badRequest }
            return ended.dropLast(2)
        }
        return nil
    }

    private mutating func handleLine(_ line: ArraySlice<UInt8>) throws(Status) {
        switch state {
        case .sizeOfChunk:
            // "A recipient MUST ignore unrecognized chunk extensions" (RFC 9112, §7.1.1).
            let digits = line.prefix { $0 != UInt8(ascii: ";") }
            let text = String(decoding: digits, as: UTF8.self)
            guard (1...8).contains(digits.count), digits.allSatisfy(\.isLetterOrDigit),
                let size = Int(text, radix: 16)
            else { throw .badRequest }
            guard content.count + size <= limit else { throw .contentTooLarge }
            state = size == 0 ? .trailer : .bytes(size, isChunk: true)
        case .endOfChunk:
            guard line.isEmpty else { throw .badRequest }
            state = .sizeOfChunk
        case .trailer:
            trailerBytes += line.count
            guard trailerBytes <= Self.maximumLineBytes else { throw .headerFieldsTooLarge }
            if line.isEmpty { state = .complete }
        case .bytes, .complete: break
        }
    }
}
