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

    let bytes: [UInt8]
    var position = 0

    /// Parses a value; never traps, whatever the input.
    ///
    /// - Throws: the first error.
    package static func value(of bytes: [UInt8]) throws(JSONProblem) -> JSONValue {
        var parser = JSONParser(bytes: bytes)
        let value = try parser.value(depth: 0)
        parser.skipSpace()
        guard parser.position == bytes.count else { throw parser.problem("the end of the file") }
        return value
    }

    private init(bytes: [UInt8]) { self.bytes = bytes }
}

extension JSONParser {
    private mutating func value(depth: Int) throws(JSONProblem) -> JSONValue {
        skipSpace()
        guard depth <= Self.greatestDepth else { throw problem("no deeper nesting") }
        switch next {
        case UInt8(ascii: "{"): return .object(try members(depth: depth))
        case UInt8(ascii: "["): return .list(try elements(depth: depth))
        case UInt8(ascii: "\""): return .string(try string())
        case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"):
            return .number(try number())
        case _: return try word()
        }
    }

    private mutating func members(depth: Int) throws(JSONProblem) -> [JSONValue.Member] {
        var members: [JSONValue.Member] = []
        members.reserveCapacity(depth < 2 ? 10 : 3)  // as in most datagrams
        try sequence(closedBy: "}") { parser throws(JSONProblem) in
            guard parser.next == UInt8(ascii: "\"") else {
                throw parser.problem("a key in quotation marks")
            }
            let key = try parser.string()
            guard parser.skip(":") else { throw parser.problem("a colon") }
            members.append(.init(key: key, value: try parser.value(depth: depth + 1)))
        }
        return members
    }

    private mutating func elements(depth: Int) throws(JSONProblem) -> [JSONValue] {
        var elements: [JSONValue] = []
        try sequence(closedBy: "]") { parser throws(JSONProblem) in
            elements.append(try parser.value(depth: depth + 1))
        }
        return elements
    }

    /// Parses the elements between two brackets, separated by commas.
    private mutating func sequence(
        closedBy bracket: Unicode.Scalar, _ element: (inout JSONParser) throws(JSONProblem) -> Void
    ) throws(JSONProblem) {
        position += 1
        if skip(bracket) { return }
        repeat {
            skipSpace()
            try element(&self)
        } while skip(",")
        guard skip(bracket) else { throw problem("a comma or \(bracket)") }
    }

    private mutating func word() throws(JSONProblem) -> JSONValue {
        if advance(overWord: "true") { return .bool(true) }
        if advance(overWord: "false") { return .bool(false) }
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

    private mutating func skipSpace() {
        while true {
            switch next {
            case UInt8(ascii: " "), UInt8(ascii: "\n"), UInt8(ascii: "\r"), UInt8(ascii: "\t"):
                position += 1
            case _: return
            }
        }
    }

    /// Skips this character if it is the next one.
    @discardableResult
    mutating func advance(over character: Unicode.Scalar) -> Bool {
        guard next == UInt8(ascii: character) else { return false }
        position += 1
        return true
    }

    /// Skips white space, and then this character if it is the next one.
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

/// A JSON value as it is written: objects keep the order of their keys and every duplicate, and
/// numbers keep their spelling, so that an error can quote them.
package enum JSONValue: Hashable, Sendable {
    case null
    case bool(Bool)
    case number(String)
    case string(String)
    case list([JSONValue])
    case object([Member])

    /// A key and its value.
    package struct Member: Hashable, Sendable {
        /// The key, its escapes resolved.
        package let key: String

        package let value: JSONValue
    }

    /// The first field with this name; `nil` if there is none, or if this is no object.
    package subscript(name: String) -> JSONValue? {
        guard case .object(let members) = self else { return nil }
        return members.first { $0.key == name }?.value
    }

    /// The text; `nil` if this is no string.
    package var text: String? { if case .string(let text) = self { text } else { nil } }

    /// The whole number; `nil` if this is none, or a negative one.
    package var number: UInt64? { if case .number(let text) = self { UInt64(text) } else { nil } }
}

extension JSONValue: CustomStringConvertible {
    /// The value in JSON, on one line.
    package var description: String {
        switch self {
        case .null: "null"
        case .bool(let isTrue): isTrue ? "true" : "false"
        case .number(let spelling): spelling
        case .string(let text): text.quoted
        case .list(let values): "[\(values.map(\.description).joined(separator: ", "))]"
        case .object(let members):
            "{\(members.map { "\($0.key.quoted): \($0.value)" }.joined(separator: ", "))}"
        }
    }
}
