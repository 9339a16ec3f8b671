internal import RaftCommandLine
internal import RaftJSON

/// Explains to the author of a file why it is not valid JSON.
///
/// The parser also reads datagrams, and reports only the place. This type knows the mistakes that
/// people make.
struct JSONMistake {
    let file: String
    let bytes: [UInt8]
    let problem: JSONProblem

    /// The replacement for a key.
    private static let key = "a key"

    var error: ConfigurationError {
        wrongFile ?? wrongCharacter ?? wrongHabit ?? error(at: offset, expected: problem.expected)
    }

    private var offset: Int { problem.offset }

    private func error(at offset: Int, expected: String) -> ConfigurationError {
        ConfigurationError(
            file: file, key: place(of: offset), expected: expected, found: found(at: offset))
    }

    private func error(at offset: Int, advice: String) -> ConfigurationError {
        ConfigurationError(file: file, key: place(of: offset), found: advice)
    }

    /// The file is of another kind.
    private var wrongFile: ConfigurationError? {
        guard let start = bytes.firstIndex(where: { !$0.isSpace }) else {
            return ConfigurationError(file: file, found: "the file is empty")
        }
        let lines = bytes[start...].split { $0 == UInt8(ascii: "\n") }
        let line = lines.first { $0.first != UInt8(ascii: "#") } ?? []
        guard !String(decoding: line, as: UTF8.self).isKey else {
            return ConfigurationError(
                file: file, expected: "the configuration of a cluster", found: "a file with keys")
        }
        guard bytes[start] != UInt8(ascii: "{"), !isComment(at: start) else { return nil }
        return error(at: start, expected: "{, because the file must be JSON")
    }

    /// A character that looks right in an editor but is not.
    private var wrongCharacter: ConfigurationError? {
        if let invalid = bytes[offset...].firstInvalidUTF8,
            invalid == offset || problem.expected == "text in UTF-8"
        {
            return error(
                at: invalid, advice: "this character is not in UTF-8: save the file as UTF-8")
        }
        guard let character = character(at: offset), "'`‘’‚‛“”„‟«»".contains(character) else {
            return nil
        }
        return error(at: offset, expected: #"a straight quotation mark (")"#)
    }

    /// The syntax is that of another language.
    private var wrongHabit: ConfigurationError? {
        if isComment(at: offset) {
            return error(
                at: offset, advice: #"JSON has no comments; write "_comment": "..." instead"#)
        }
        guard offset < bytes.count, found(at: offset) != Self.key,
            let last = bytes[..<offset].lastIndex(where: { !$0.isSpace })
        else { return nil }
        switch (bytes[last], bytes[offset]) {
        case (UInt8(ascii: ","), UInt8(ascii: "]")), (UInt8(ascii: ","), UInt8(ascii: "}")):
            return error(
                at: last, advice: "remove the comma before \(Unicode.Scalar(bytes[offset]))")
        case (UInt8(ascii: "0"), UInt8(ascii: "0")...UInt8(ascii: "9")) where last == offset - 1:
            return error(at: last, expected: "a number without a zero in front")
        case _: return nil
        }
    }

    private func isComment(at offset: Int) -> Bool {
        ["//", "/*", "#"].contains { bytes[offset...].starts(with: $0.utf8) }
    }

    /// The line and the column of an offset, both starting at 1, as editors count them.
    private func place(of offset: Int) -> String {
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
    private func found(at offset: Int) -> String {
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
        var parser = UTF8.ForwardParser()
        var iterator = makeIterator()
        var place = startIndex
        while true {
            switch parser.parseScalar(from: &iterator) {
            case .valid(let encoded): place += encoded.count
            case .error: return place
            case .emptyInput: return nil
            }
        }
    }
}
