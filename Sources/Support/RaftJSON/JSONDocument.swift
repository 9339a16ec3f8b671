/// A validated JSON text, together with an index of the values in it.
///
/// ``JSONParser`` creates a document in a single pass, in which it records where each key and value
/// begins and ends. A value is decoded only when the caller asks for it, so reading a datagram
/// needs hardly any allocations.
///
/// The caller navigates with ``ValueIndex``. It starts at the root, descends with ``field(_:of:)``
/// and ``elements(of:)``, and reads a value with an accessor such as ``number(at:)``. An accessor
/// returns `nil` if the value has a different type, and ``path(to:)`` names the value for an error
/// message.
///
/// Use ``JSONValue`` instead if a complete tree is more convenient and speed does not matter.
package struct JSONDocument: Sendable {
    /// A reference to one of the values in a JSON document.
    package struct ValueIndex: Hashable, Sendable {
        fileprivate let index: Int

        /// The document's top-level value.
        package static var root: ValueIndex { ValueIndex(index: 0) }
    }

    /// The location of a key or a value in the JSON text.
    ///
    /// The tokens are stored in the order of the text. An array or an object is followed by its
    /// contents, with each key before its value.
    struct Token {
        enum Kind {
            case null, trueLiteral, falseLiteral, number, list, object
            /// A string of printable ASCII without escapes, whose bytes can be used directly.
            case plainString
            /// A string with escapes or other characters that have to be decoded.
            case encodedString
        }

        let kind: Kind

        /// The range of the token's bytes in the text, including any brackets or quotation marks.
        var range: Range<Int> { Int(start)..<Int(end) }

        var length: Int { Int(end &- start) }

        /// The range of the bytes between a string's quotation marks.
        var content: Range<Int> { (Int(start) + 1)..<(Int(end) - 1) }

        /// The index of the first token after this value and everything nested in it.
        var next: Int { Int(following) }

        // With 32-bit fields, the tokens of a typical datagram are small enough for the allocator's
        // fast path.
        private let start: UInt32
        private let end: UInt32
        private let following: UInt32

        init(_ kind: Kind, from start: Int, to end: Int, next: Int) {
            self.kind = kind
            self.start = UInt32(start)
            self.end = UInt32(end)
            following = UInt32(next)
        }
    }

    let bytes: [UInt8]
    let tokens: [Token]

    package func isNull(_ value: ValueIndex) -> Bool { tokens[value.index].kind == .null }

    package func isObject(_ value: ValueIndex) -> Bool { tokens[value.index].kind == .object }

    /// Returns the value of an object's first field with the given name.
    ///
    /// The result is `nil` if there is no such field, or if the value is not an object.
    package func field(_ name: String, of object: ValueIndex) -> ValueIndex? {
        guard isObject(object) else { return nil }
        var letters = name
        return letters.withUTF8 { letters in
            let tokens = tokens.span
            let text = bytes.span
            var key = object.index + 1
            let end = tokens[object.index].next
            while key < end {
                let token = tokens[key]
                let isMatch =
                    token.kind == .plainString
                    ? unsafe token.length == letters.count &+ 2
                        && text.matches(letters.span, at: token.content.lowerBound)
                    : decodedKeyEquals(name, token)
                if isMatch { return ValueIndex(index: key + 1) }
                key = tokens[key &+ 1].next
            }
            return nil
        }
    }

    @inline(never)
    private func decodedKeyEquals(_ name: String, _ token: Token) -> Bool {
        decodedString(of: token).utf8.elementsEqual(name.utf8)
    }

    /// Returns the elements of an array, or `nil` if the value is not an array.
    package func elements(of list: ValueIndex) -> [ValueIndex]? {
        tokens[list.index].kind == .list ? childValues(of: list) : nil
    }

    private func childValues(of container: ValueIndex) -> [ValueIndex] {
        var values: [ValueIndex] = []
        var index = container.index + 1
        while index < tokens[container.index].next {
            if isObject(container) { index += 1 }
            values.append(ValueIndex(index: index))
            index = tokens[index].next
        }
        return values
    }

    /// Returns the path from the top-level value to the given value, such as `args.entries[0]`.
    package func path(to target: ValueIndex) -> String {
        var path = ""
        var outer = ValueIndex.root
        while outer != target {
            let contents = childValues(of: outer)
            guard let number = contents.lastIndex(where: { $0.index <= target.index }) else {
                break
            }
            let inner = contents[number]
            path +=
                isObject(outer)
                ? (path.isEmpty ? "" : ".") + decodedString(of: tokens[inner.index - 1])
                : "[\(number)]"
            outer = inner
        }
        return path
    }
}

// Accessors that decode individual values.
extension JSONDocument {
    /// Returns a value as a Boolean, or `nil` if the value is neither `true` nor `false`.
    package func bool(at position: ValueIndex) -> Bool? {
        switch tokens[position.index].kind {
        case .trueLiteral: true
        case .falseLiteral: false
        case _: nil
        }
    }

    /// Returns a value as an unsigned integer, or `nil` if the value is not an integer that fits in
    /// `UInt64`.
    package func number(at position: ValueIndex) -> UInt64? {
        let token = tokens[position.index]
        guard token.kind == .number else { return nil }
        var number: UInt64 = 0
        for index in token.range {
            let digit = bytes[index] &- UInt8(ascii: "0")
            // Nineteen digits cannot overflow.
            guard digit < 10, index - token.range.lowerBound < 19 else {
                return UInt64(bytes.text(in: token.range))
            }
            number = number &* 10 &+ UInt64(digit)
        }
        return number
    }

    /// Returns a value as a string, or `nil` if the value is not a string.
    package func text(at position: ValueIndex) -> String? {
        let token = tokens[position.index]
        return token.kind == .plainString || token.kind == .encodedString
            ? decodedString(of: token) : nil
    }

    /// Returns the bytes that a Base64 string encodes, or `nil` if the value is not such a string.
    package func base64DecodedBytes(at position: ValueIndex) -> [UInt8]? {
        let token = tokens[position.index]
        guard token.kind == .plainString else {
            return text(at: position).flatMap(Base64.decode(_:))
        }
        return Base64.decode(bytes.span.extracting(token.content))
    }

    /// Decodes a value and everything nested in it.
    func value(at position: ValueIndex) -> JSONValue {
        let token = tokens[position.index]
        return switch token.kind {
        case .null: .null
        case .trueLiteral, .falseLiteral: .bool(token.kind == .trueLiteral)
        case .number: .number(bytes.text(in: token.range))
        case .plainString, .encodedString: .string(decodedString(of: token))
        case .list: .list(childValues(of: position).map(value))
        case .object:
            .object(
                childValues(of: position).map {
                    JSONValue.Member(
                        key: decodedString(of: tokens[$0.index - 1]), value: value(at: $0))
                })
        }
    }

    private func decodedString(of token: Token) -> String {
        token.kind == .plainString
            ? bytes.text(in: token.content)
            : JSONParser.decodeString(at: token.range.lowerBound, in: bytes)
    }
}

extension [UInt8] {
    fileprivate func text(in range: Range<Int>) -> String {
        unsafe withUnsafeBytes { all in
            unsafe String(decoding: UnsafeRawBufferPointer(rebasing: all[range]), as: UTF8.self)
        }
    }
}
