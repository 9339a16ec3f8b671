/// A syntax error in a JSON text, together with its position.
package struct JSONSyntaxError: Error, Hashable, Sendable {
    /// The byte offset of the error from the start of the text.
    package let offset: Int

    /// A description of what the parser expected at the error's position, such as `a colon`.
    package let expected: String

    /// The kind of the error, or `nil` if it is not one that callers explain in their own words.
    package let kind: Kind?

    package enum Kind: Hashable, Sendable {
        case invalidUTF8, unknownEscape, invalidUnicodeEscape, trailingText
    }
}

/// A strict JSON parser (RFC 8259) that reports the position of a syntax error.
///
/// The JSON parser that ships with Swift does not report the position. It also accepts `1.0` as an
/// integer, allows a comma before a closing bracket, and hides duplicate keys. Linking it would
/// cost every process 4 MB of memory.
///
/// There are two entry points. For a configuration file, ``parseValue(_:)`` builds a ``JSONValue``
/// tree. For a datagram, ``parseDocument(_:)`` only validates and indexes the text, and the
/// resulting ``JSONDocument`` decodes values on demand. To produce JSON, use ``JSONWriter``.
package struct JSONParser {
    /// The maximum nesting depth of arrays and objects.
    ///
    /// It is far more than a configuration file or a datagram needs, but small enough not to
    /// overflow the stack.
    private static let maximumDepth = 32

    /// The number of tokens to reserve space for, which is enough for a datagram with two log
    /// entries.
    private static let initialTokenCapacity = 56

    let bytes: [UInt8]
    var position = 0
    private var tokens: [JSONDocument.Token] = []

    /// Parses a JSON text into a tree of values, without trapping on any input.
    ///
    /// - Throws: The first syntax error in the text.
    package static func parseValue(_ bytes: [UInt8]) throws(JSONSyntaxError) -> JSONValue {
        try parseDocument(bytes).value(at: .root)
    }

    /// Validates a JSON text and indexes its values, without trapping on any input.
    ///
    /// - Throws: The first syntax error in the text.
    package static func parseDocument(_ bytes: [UInt8]) throws(JSONSyntaxError) -> JSONDocument {
        var parser = JSONParser(bytes: bytes)
        guard bytes.count <= UInt32.max else {
            throw parser.syntaxError(expected: "a shorter text")
        }
        parser.tokens.reserveCapacity(initialTokenCapacity)
        try parser.scanValue(depth: 0)
        parser.skipSpace()
        guard parser.position == bytes.count else {
            throw parser.syntaxError(expected: "the end of the file", kind: .trailingText)
        }
        return JSONDocument(bytes: bytes, tokens: parser.tokens)
    }

    /// Decodes the string that begins at the given position in a text that has already been
    /// validated.
    static func decodeString(at position: Int, in bytes: [UInt8]) -> String {
        var parser = JSONParser(bytes: bytes)
        parser.position = position
        return (try? parser.parseString()) ?? ""
    }

    private init(bytes: [UInt8]) { self.bytes = bytes }
}

extension JSONParser {
    private mutating func scanValue(depth: Int) throws(JSONSyntaxError) {
        skipSpace()
        guard depth <= Self.maximumDepth else {
            throw syntaxError(expected: "a nesting of at most \(Self.maximumDepth) levels")
        }
        let start = position
        switch currentByte {
        case UInt8(ascii: "{"): try scanObject(depth: depth)
        case UInt8(ascii: "["): try scanArray(depth: depth)
        case UInt8(ascii: "\""): appendToken(try skipString(), from: start)
        case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"):
            try skipNumber()
            appendToken(.number, from: start)
        case _: appendToken(try scanLiteral(), from: start)
        }
    }

    /// Appends a token that ends at the current position.
    @inline(__always)
    private mutating func appendToken(_ kind: JSONDocument.Token.Kind, from start: Int) {
        tokens.append(.init(kind, from: start, to: position, next: tokens.count + 1))
    }

    private mutating func scanObject(depth: Int) throws(JSONSyntaxError) {
        try scanContainer(.object, closedBy: "}") { parser throws(JSONSyntaxError) in
            guard parser.currentByte == UInt8(ascii: "\"") else {
                throw parser.syntaxError(expected: "a key in quotation marks")
            }
            let start = parser.position
            parser.appendToken(try parser.skipString(), from: start)
            guard parser.skipSpaceAndConsume(":") else {
                throw parser.syntaxError(expected: "a colon")
            }
            try parser.scanValue(depth: depth + 1)
        }
    }

    private mutating func scanArray(depth: Int) throws(JSONSyntaxError) {
        try scanContainer(.list, closedBy: "]") { parser throws(JSONSyntaxError) in
            try parser.scanValue(depth: depth + 1)
        }
    }

    /// Parses the comma-separated contents of an array or an object, including its brackets.
    @inline(__always)
    private mutating func scanContainer(
        _ kind: JSONDocument.Token.Kind, closedBy bracket: Unicode.Scalar,
        _ element: (inout JSONParser) throws(JSONSyntaxError) -> Void
    ) throws(JSONSyntaxError) {
        let index = tokens.count
        let start = position
        appendToken(kind, from: start)
        defer { tokens[index] = .init(kind, from: start, to: position, next: tokens.count) }
        position += 1
        if skipSpaceAndConsume(bracket) { return }
        repeat {
            skipSpace()
            try element(&self)
        } while skipSpaceAndConsume(",")
        guard skipSpaceAndConsume(bracket) else {
            throw syntaxError(expected: "a comma or \(bracket)")
        }
    }

    private mutating func scanLiteral() throws(JSONSyntaxError) -> JSONDocument.Token.Kind {
        if advance(overWord: "true") { return .trueLiteral }
        if advance(overWord: "false") { return .falseLiteral }
        if advance(overWord: "null") { return .null }
        throw syntaxError(expected: "a JSON value")
    }

    private mutating func advance(overWord word: String) -> Bool {
        let letters = word.utf8
        guard bytes[position...].starts(with: letters) else { return false }
        position += letters.count
        return true
    }
}

extension JSONParser {
    /// The byte at the current position.
    ///
    /// At the end of the text it is zero, which is never valid in JSON.
    var currentByte: UInt8 { position < bytes.count ? bytes[position] : 0 }

    @inline(__always)
    private mutating func skipSpace() {
        while currentByte <= UInt8(ascii: " ") {
            switch currentByte {
            case UInt8(ascii: " "), UInt8(ascii: "\n"), UInt8(ascii: "\r"), UInt8(ascii: "\t"):
                position += 1
            case _: return
            }
        }
    }

    /// Consumes the given character if it comes next, and returns whether it did.
    @discardableResult
    @inline(__always)
    mutating func advance(over character: Unicode.Scalar) -> Bool {
        guard currentByte == UInt8(ascii: character) else { return false }
        position += 1
        return true
    }

    /// Skips any whitespace, and then consumes the given character if it comes next.
    @inline(__always)
    private mutating func skipSpaceAndConsume(_ character: Unicode.Scalar) -> Bool {
        skipSpace()
        return advance(over: character)
    }

    /// Creates a syntax error at the current position.
    ///
    /// This has to be cheap, because anybody can send invalid datagrams.
    func syntaxError(expected: String, kind: JSONSyntaxError.Kind? = nil) -> JSONSyntaxError {
        JSONSyntaxError(offset: position, expected: expected, kind: kind)
    }
}
