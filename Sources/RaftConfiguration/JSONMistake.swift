internal import CommandLine
internal import JSON

/// Explains to the author of a file why it is not valid JSON.
///
/// The parser also reads datagrams, and reports only the place. This type knows the mistakes that
/// people make.
struct JSONMistake {
    /// The line and the column; `nil` for the whole file.
    let place: String?

    /// The text that should be there; `nil` if `found` says what to do.
    let expected: String?

    /// The text that is there, or what to do about it.
    let found: String

    /// Explains an error of the parser.
    init(_ problem: JSONProblem, in text: [UInt8]) {
        let text = JSONText(bytes: text, offset: problem.offset, expected: problem.expected)
        let mistake = text.wrongFile ?? text.wrongCharacter ?? text.wrongHabit
        place = mistake.map { $0.offset.map(text.place) } ?? text.place(of: problem.offset)
        expected = mistake.map(\.expected) ?? problem.expected
        found = mistake?.found ?? text.found(at: problem.offset)
    }
}

/// A text, and the offset of its JSON syntax error.
private struct JSONText {
    let bytes: [UInt8]
    let offset: Int
    /// The element that the parser expected there.
    let expected: String

    /// The replacement for a key.
    private static let key = "a key"

    /// A mistake at an offset; `nil` is the whole file.
    typealias Mistake = (offset: Int?, expected: String?, found: String)

    /// The file is of another kind.
    var wrongFile: Mistake? {
        guard let start = bytes.firstIndex(where: { !$0.isSpace }) else {
            return (nil, nil, "the file is empty")
        }
        let lines = bytes[start...].split { $0 == UInt8(ascii: "\n") }
        let line = lines.first { $0.first != UInt8(ascii: "#") } ?? []
        guard !String(decoding: line, as: UTF8.self).isKey else {
            return (nil, "the configuration of a cluster", "a file with keys")
        }
        guard bytes[start] != UInt8(ascii: "{"), !isComment(at: start) else { return nil }
        return (start, "{, because the file must be JSON", found(at: start))
    }

    /// A character that looks right in an editor but is not.
    var wrongCharacter: Mistake? {
        if let invalid = bytes[offset...].firstInvalidUTF8,
            invalid == offset || expected == "text in UTF-8"
        {
            return (invalid, nil, "this character is not in UTF-8: save the file as UTF-8")
        }
        guard let character = character(at: offset), "'`‘’‚‛“”„‟«»".contains(character) else {
            return nil
        }
        return (offset, #"a straight quotation mark (")"#, found(at: offset))
    }

    /// The syntax is that of another language.
    var wrongHabit: Mistake? {
        if isComment(at: offset) {
            return (offset, nil, #"JSON has no comments; write "_comment": "..." instead"#)
        }
        guard offset < bytes.count, found(at: offset) != Self.key,
            let last = bytes[..<offset].lastIndex(where: { !$0.isSpace })
        else { return nil }
        switch (bytes[last], bytes[offset]) {
        case (UInt8(ascii: ","), UInt8(ascii: "]")), (UInt8(ascii: ","), UInt8(ascii: "}")):
            return (last, nil, "remove the comma before \(Unicode.Scalar(bytes[offset]))")
        case (UInt8(ascii: "0"), UInt8(ascii: "0")...UInt8(ascii: "9")) where last == offset - 1:
            return (last, "a number without a zero in front", found(at: last))
        case _: return nil
        }
    }

    private func isComment(at offset: Int) -> Bool {
        ["//", "/*", "#"].contains { bytes[offset...].starts(with: $0.utf8) }
    }
}

extension JSONText {
    /// The line and the column of an offset, both starting at 1, as editors count them.
    func place(of offset: Int) -> String {
        let ends = bytes.indices.prefix(offset).filter { index in
            // CRLF counts as one line ending.
            bytes[index] == UInt8(ascii: "\n")
                || bytes[index] == UInt8(ascii: "\r")
                    && bytes[(index + 1)...].first != UInt8(ascii: "\n")
        }
        let line = bytes[(ends.last.map { $0 + 1 } ?? 0)..<offset]
        return "line \(ends.count + 1), column \(String(decoding: line, as: UTF8.self).count + 1)"
    }

    /// The word or the character at an offset, and its name if it is not on every keyboard.
    ///
    /// The parser may stop at a letter in the middle of a secret key. So the whole word is checked
    /// before any part of it is printed.
    func found(at offset: Int) -> String {
        guard let character = character(at: offset) else { return "the end of the file" }
        guard !character.isNewline else { return "the end of the line" }
        let start = bytes[..<offset].lastIndex { !$0.isWord }.map { $0 + 1 } ?? 0
        guard !String(decoding: bytes[start...].prefix(while: \.isWord), as: UTF8.self).isKey else {
            return Self.key
        }
        let word = String(decoding: bytes[offset...].prefix(while: \.isWord), as: UTF8.self)
        guard word.isEmpty else { return String(word.prefix(20)).quoted }
        let name = character.unicodeScalars.first?.inWords.map { ", \($0)" } ?? ""
        return String(character).quoted + name
    }

    private func character(at offset: Int) -> Character? {
        String(decoding: bytes[offset...].prefix(32), as: UTF8.self).first
    }
}

extension UInt8 {
    fileprivate var isSpace: Bool { " \t\r\n".utf8.contains(self) }
    fileprivate var isWord: Bool { isLetter || isDigit }
}

extension ArraySlice<UInt8> {
    /// The index of the first bytes that are not UTF-8.
    fileprivate var firstInvalidUTF8: Int? {
        var (parser, iterator, place) = (UTF8.ForwardParser(), makeIterator(), startIndex)
        while true {
            switch parser.parseScalar(from: &iterator) {
            case .valid(let encoded): place += encoded.count
            case .error: return place
            case .emptyInput: return nil
            }
        }
    }
}

/// A mistake in a configuration, in one line.
package struct ConfigurationError: Error, Hashable, Sendable {
    /// The file, as the user named it.
    package let file: String

    /// The place in the file; `nil` for the whole file.
    ///
    /// It is a key such as `peers[1].address`, or a line and a column if the JSON is invalid.
    package let key: String?

    /// The text that should be there; `nil` if the file cannot be read.
    package let expected: String?

    /// The text that is there.
    package let found: String
}

extension ConfigurationError: CustomStringConvertible {
    /// The file, the key, what was expected and what was found, in one line.
    package var description: String {
        let name = file.printable
        let place = key.map { "\(name): \($0)" } ?? name
        return expected.map { "\(place): expected \($0), found \(found)" } ?? "\(place): \(found)"
    }
}

extension ConfigurationError {
    /// The error for a file that is not valid JSON.
    init(file: String, _ problem: JSONProblem, in json: [UInt8]) {
        let mistake = JSONMistake(problem, in: json)
        self.init(
            file: file, key: mistake.place, expected: mistake.expected, found: mistake.found)
    }
}
