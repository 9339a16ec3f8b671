internal import Raft
internal import RaftText

/// A message between `raftd` and its guard process, which is encoded as one line of text.
package protocol GuardMessage: Sendable {
    /// The message encoded as a line of text, without the trailing line feed.
    var line: String { get }

    /// Reads a message from the first words of a line, or returns `nil` if they are malformed.
    static func parse(from words: inout WordScanner) -> Self?
}

extension GuardMessage {
    /// Parses a line that has no trailing line feed, or returns `nil` if the line is malformed.
    package init?(line: Substring) {
        var words = WordScanner(line)
        guard let message = Self.parse(from: &words), words.isAtEnd else { return nil }
        self = message
    }

    /// The encoded message with its trailing line feed, ready to be written to the other process.
    package var bytes: [UInt8] { Array("\(line)\n".utf8) }
}

/// Reassembles the messages between `raftd` and its guard from a byte stream that may be split at
/// any point.
///
/// Malformed lines are ignored. An incomplete last line, which remains if the writer dies in the
/// middle of a message, is never returned.
package struct GuardMessageReader<Line: GuardMessage>: Sendable {
    private var unread: [UInt8] = []

    package init() {}

    /// Appends the next bytes of the stream, and returns the messages whose lines are now complete.
    package mutating func decode(_ bytes: some Collection<UInt8>) -> [Line] {
        unread += bytes
        let lines = unread.removeCompleteLines().filter { !$0.isEmpty }
        return lines.compactMap { Line(line: Substring(decoding: $0, as: UTF8.self)) }
    }
}

/// Reads the space-separated words of a line one at a time.
package struct WordScanner {
    private var rest: ArraySlice<Substring>

    init(_ line: Substring) { rest = line.split(separator: " ")[...] }

    var isAtEnd: Bool { rest.isEmpty }

    /// The next word, without consuming it.
    ///
    /// The value is `nil` at the end of the line.
    var peek: Substring? { rest.first }

    mutating func next() -> Substring? { rest.popFirst() }

    /// Consumes the next word if it is `word`, and returns whether it was.
    mutating func skip(_ word: Substring) -> Bool { peek == word && next() != nil }

    mutating func readUInt64() -> UInt64? { next().flatMap { UInt64($0) } }

    mutating func readUInt32() -> UInt32? { next().flatMap { UInt32($0) } }

    mutating func readInstant() -> Instant? { readUInt64().map { Instant(microseconds: $0) } }

    /// Reads the next word as hexadecimal bytes with the prefix `x`, or returns `nil` if it has
    /// another form.
    mutating func readBytes() -> [UInt8]? {
        guard let word = next(), word.first == "x" else { return nil }
        let digits = String(word.dropFirst())
        return Hexadecimal.isLowercase(digits) ? Hexadecimal.parseBytes(digits.utf8) : nil
    }

    /// Reads the next word as hexadecimal bytes, and decodes them as UTF-8 text.
    mutating func readText() -> String? { readBytes().map { String(decoding: $0, as: UTF8.self) } }
}

extension [UInt8] {
    /// The bytes encoded as the letter `x` followed by two hexadecimal digits for each byte.
    ///
    /// The prefix ensures that even an empty array is encoded as a word.
    var hexadecimal: String { "x" + Hexadecimal.text(of: self) }
}
