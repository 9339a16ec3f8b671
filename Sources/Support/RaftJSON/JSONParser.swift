/// An error in a JSON text, and its place.
package struct JSONProblem: Error, Hashable, Sendable {
    /// The number of bytes before it.
    package let offset: Int

    /// The element that should be there.
    package let expected: String
}

/// A strict parser for JSON (RFC 8259) that reports the place of an error.
///
/// The toolchain's own parser does not report it. That parser also accepts `1.0` as a whole number
/// and a comma before a closing bracket, hides duplicate keys, and costs every process that links
/// it 4 MB of memory.
package struct JSONParser {
    /// The deepest nesting of lists and objects: much more than a configuration or a datagram
    /// needs, and little enough for the stack.
    private static let greatestDepth = 32

    /// The keys and values of a datagram with two entries.
    private static let usualTokens = 56

    let bytes: [UInt8]
    var position = 0
    private var tokens: [JSONDocument.Token] = []

    /// Parses a value; never traps, whatever the input.
    ///
    /// - Throws: the first error.
    package static func value(of bytes: [UInt8]) throws(JSONProblem) -> JSONValue {
        try document(of: bytes).value(at: .root)
    }

    /// Checks a text, and finds its values; never traps, whatever the input.
    ///
    /// - Throws: the first error.
    package static func document(of bytes: [UInt8]) throws(JSONProblem) -> JSONDocument {
        var parser = JSONParser(bytes: bytes)
        guard bytes.count <= UInt32.max else { throw parser.problem("a shorter text") }
        parser.tokens.reserveCapacity(usualTokens)
        try parser.value(depth: 0)
        parser.skipSpace()
        guard parser.position == bytes.count else { throw parser.problem("the end of the file") }
        return JSONDocument(bytes: bytes, tokens: parser.tokens)
    }

    /// The string that begins at this position of a valid text.
    static func string(at position: Int, of bytes: [UInt8]) -> String {
        var parser = JSONParser(bytes: bytes)
        parser.position = position
        return (try? parser.string()) ?? ""
    }

    private init(bytes: [UInt8]) { self.bytes = bytes }
}

extension JSONParser {
    private mutating func value(depth: Int) throws(JSONProblem) {
        skipSpace()
        guard depth <= Self.greatestDepth else { throw problem("no deeper nesting") }
        let start = position
        switch next {
        case UInt8(ascii: "{"): try members(depth: depth)
        case UInt8(ascii: "["): try elements(depth: depth)
        case UInt8(ascii: "\""): note(try skipString(), from: start)
        case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"):
            try skipNumber()
            note(.number, from: start)
        case _: note(try word(), from: start)
        }
    }

    /// Notes a token that ends at the current place.
    @inline(__always)
    private mutating func note(_ kind: JSONDocument.Token.Kind, from start: Int) {
        tokens.append(.init(kind, from: start, to: position, next: tokens.count + 1))
    }

    private mutating func members(depth: Int) throws(JSONProblem) {
        try sequence(.object, closedBy: "}") { parser throws(JSONProblem) in
            guard parser.next == UInt8(ascii: "\"") else {
                throw parser.problem("a key in quotation marks")
            }
            let start = parser.position
            parser.note(try parser.skipString(), from: start)
            guard parser.skip(":") else { throw parser.problem("a colon") }
            try parser.value(depth: depth + 1)
        }
    }

    private mutating func elements(depth: Int) throws(JSONProblem) {
        try sequence(.list, closedBy: "]") { parser throws(JSONProblem) in
            try parser.value(depth: depth + 1)
        }
    }

    /// Parses the elements between two brackets, separated by commas.
    @inline(__always)
    private mutating func sequence(
        _ kind: JSONDocument.Token.Kind, closedBy bracket: Unicode.Scalar,
        _ element: (inout JSONParser) throws(JSONProblem) -> Void
    ) throws(JSONProblem) {
        let index = tokens.count
        let start = position
        note(kind, from: start)
        defer { tokens[index] = .init(kind, from: start, to: position, next: tokens.count) }
        position += 1
        if skip(bracket) { return }
        repeat {
            skipSpace()
            try element(&self)
        } while skip(",")
        guard skip(bracket) else { throw problem("a comma or \(bracket)") }
    }

    private mutating func word() throws(JSONProblem) -> JSONDocument.Token.Kind {
        if advance(overWord: "true") { return .yes }
        if advance(overWord: "false") { return .no }
        if advance(overWord: "null") { return .null }
        throw problem("a JSON value")
    }

    private mutating func advance(overWord word: String) -> Bool {
        let letters = word.utf8
        guard bytes[position...].starts(with: letters) else { return false }
        position += letters.count
        return true
    }
}

extension JSONParser {
    /// The current byte; at the end it is zero, which is never valid in JSON.
    var next: UInt8 { position < bytes.count ? bytes[position] : 0 }

    @inline(__always)
    private mutating func skipSpace() {
        while next <= UInt8(ascii: " ") {
            switch next {
            case UInt8(ascii: " "), UInt8(ascii: "\n"), UInt8(ascii: "\r"), UInt8(ascii: "\t"):
                position += 1
            case _: return
            }
        }
    }

    /// Skips this character if it is the next one.
    @discardableResult
    @inline(__always)
    mutating func advance(over character: Unicode.Scalar) -> Bool {
        guard next == UInt8(ascii: character) else { return false }
        position += 1
        return true
    }

    /// Skips white space, and then this character if it is the next one.
    @inline(__always)
    private mutating func skip(_ character: Unicode.Scalar) -> Bool {
        skipSpace()
        return advance(over: character)
    }

    /// The error at the current place; it costs little, because strangers can send invalid
    /// datagrams.
    func problem(_ expected: String) -> JSONProblem {
        JSONProblem(offset: position, expected: expected)
    }
}
