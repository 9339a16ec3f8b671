internal import RaftCommandLine
internal import RaftJSON
internal import RaftText

/// Turns a JSON syntax error in the cluster file into a message that helps the file's author.
///
/// The JSON parser also reads datagrams, and reports little more than the position of an error.
/// This type recognizes the errors that people typically make, such as comments, trailing commas
/// and curly quotation marks.
struct JSONErrorExplainer {
    let file: String
    let bytes: [UInt8]
    let problem: JSONSyntaxError

    /// The words that an error message shows in place of text that looks like a secret key.
    private static let redactedKey = "a key"

    var error: ConfigurationError {
        wrongFileTypeError ?? wrongCharacterError ?? nonJSONSyntaxError
            ?? error(at: offset, expected: problem.expected)
    }

    private var offset: Int { problem.offset }

    private func error(at offset: Int, expected: String) -> ConfigurationError {
        ConfigurationError(
            file: file, key: lineAndColumn(of: offset), expected: expected,
            found: describeText(at: offset))
    }

    private func error(at offset: Int, advice: String) -> ConfigurationError {
        ConfigurationError(file: file, key: lineAndColumn(of: offset), found: advice)
    }

    /// The error for a file that is empty, is a key file, or is not a JSON object at all.
    ///
    /// It is `nil` for any other file.
    private var wrongFileTypeError: ConfigurationError? {
        guard let start = bytes.firstIndex(where: { !$0.isWhitespace }) else {
            return ConfigurationError(file: file, found: "the file is empty")
        }
        let lines = bytes[start...].split { $0 == UInt8(ascii: "\n") }
        let line = lines.first { $0.first != UInt8(ascii: "#") } ?? []
        guard !String(decoding: line, as: UTF8.self).looksLikeSecretKey else {
            return ConfigurationError(
                file: file, expected: "the configuration of a cluster", found: "a file with keys")
        }
        guard bytes[start] != UInt8(ascii: "{"), !isComment(at: start) else { return nil }
        return error(at: start, expected: "{, because the file must be JSON")
    }

    /// The error for a wrong character that is hard to spot in an editor, such as a curly quotation
    /// mark or a byte that is not UTF-8.
    ///
    /// It is `nil` if the parser stopped for another reason.
    private var wrongCharacterError: ConfigurationError? {
        if let invalid = bytes[offset...].firstInvalidUTF8,
            invalid == offset || problem.kind == .invalidUTF8
        {
            return error(
                at: invalid, advice: "this character is not in UTF-8: save the file as UTF-8")
        }
        guard let character = character(at: offset), "'`‘’‚‛“”„‟«»".contains(character) else {
            return nil
        }
        return error(at: offset, expected: #"a straight quotation mark (")"#)
    }

    /// The error for syntax that other languages allow: a comment, a trailing comma or a leading
    /// zero.
    ///
    /// It is `nil` if the parser stopped for another reason.
    private var nonJSONSyntaxError: ConfigurationError? {
        if isComment(at: offset) {
            return error(
                at: offset, advice: #"JSON has no comments; write "_comment": "..." instead"#)
        }
        guard offset < bytes.count, describeText(at: offset) != Self.redactedKey,
            let last = bytes[..<offset].lastIndex(where: { !$0.isWhitespace })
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

    /// Returns the line and the column of a byte offset, both counted from 1 as in an editor.
    private func lineAndColumn(of offset: Int) -> String {
        let ends = bytes.indices.prefix(offset).filter { index in
            // CRLF counts as one line ending.
            if bytes[index] == UInt8(ascii: "\n") { return true }
            guard bytes[index] == UInt8(ascii: "\r") else { return false }
            return bytes[(index + 1)...].first != UInt8(ascii: "\n")
        }
        let line = bytes[(ends.last.map { $0 + 1 } ?? 0)..<offset]
        return "line \(ends.count + 1), column \(String(decoding: line, as: UTF8.self).count + 1)"
    }

    /// Describes the word or character at an offset, for use in an error message.
    ///
    /// An unusual character is also given by name.
    ///
    /// A secret key must never be printed, and the offset may be in the middle of one. So the whole
    /// surrounding word is checked first, and is redacted if it looks like a key.
    private func describeText(at offset: Int) -> String {
        guard let character = character(at: offset) else { return "the end of the file" }
        guard !character.isNewline else { return "the end of the line" }
        let start = bytes[..<offset].lastIndex { !$0.isLetterOrDigit }.map { $0 + 1 } ?? 0
        guard
            !String(decoding: bytes[start...].prefix(while: \.isLetterOrDigit), as: UTF8.self)
                .looksLikeSecretKey
        else {
            return Self.redactedKey
        }
        let word = String(
            decoding: bytes[offset...].prefix(while: \.isLetterOrDigit), as: UTF8.self)
        guard word.isEmpty else { return String(word.prefix(20)).quoted }
        let name = character.unicodeScalars.first?.nameWithArticle.map { ", \($0)" } ?? ""
        return String(character).quoted + name
    }

    private func character(at offset: Int) -> Character? {
        String(decoding: bytes[offset...].prefix(32), as: UTF8.self).first
    }
}
