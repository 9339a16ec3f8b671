internal import Raft

/// A message between the daemon and its guard, as one line of text.
package protocol GuardLine: Sendable {
    /// The line, without its line feed.
    var line: String { get }

    /// Parses a line without its line feed; `nil` if it makes no sense.
    init?(line: Substring)
}

extension GuardLine {
    /// The bytes to write: the line and its line feed.
    package var bytes: [UInt8] { Array(line.utf8) + [GuardLines<Self>.lineFeed] }
}

/// Reads lines from a stream that may cut them anywhere.
///
/// An incomplete line is ignored, because its writer died before the end. So is a line that makes
/// no sense.
package struct GuardLines<Line: GuardLine>: Sendable {
    private var unread: [UInt8] = []

    static var lineFeed: UInt8 { UInt8(ascii: "\n") }

    package init() {}

    /// Adds the next bytes of the stream, and returns the messages of all lines that they complete.
    package mutating func take(_ bytes: some Collection<UInt8>) -> [Line] {
        unread += bytes
        guard let end = unread.lastIndex(of: Self.lineFeed) else { return [] }
        let lines = unread[..<end].split(separator: Self.lineFeed)
        unread.removeSubrange(...end)
        return lines.compactMap { Line(line: Substring(decoding: $0, as: UTF8.self)) }
    }
}

/// The words of a line, in order.
struct Words {
    private var rest: ArraySlice<Substring>

    init(_ line: Substring) { rest = line.split(separator: " ")[...] }

    var isAtEnd: Bool { rest.isEmpty }

    /// The next word, which stays in place.
    var peek: Substring? { rest.first }

    mutating func next() -> Substring? { rest.popFirst() }

    mutating func number() -> UInt64? { next().flatMap { UInt64($0) } }

    mutating func small() -> UInt32? { next().flatMap { UInt32($0) } }

    mutating func instant() -> Instant? { number().map { Instant(microseconds: $0) } }

    /// Reads the next word as bytes.
    mutating func bytes() -> [UInt8]? {
        guard let word = next(), word.first == "x" else { return nil }
        var digits = word.dropFirst()
        guard digits.count.isMultiple(of: 2),
            digits.allSatisfy({ "0123456789abcdef".contains($0) })
        else { return nil }
        var bytes: [UInt8] = []
        while let byte = UInt8(digits.prefix(2), radix: 16) {
            bytes.append(byte)
            digits.removeFirst(2)
        }
        return bytes
    }

    /// Reads the next word as text.
    mutating func text() -> String? { bytes().map { String(decoding: $0, as: UTF8.self) } }
}

extension [UInt8] {
    /// The bytes as a word: a letter, and two digits for each byte.
    ///
    /// Because of the letter, an empty array is a word as well.
    var hexadecimal: String {
        "x" + map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }
}
