/// A valid JSON text, and where its values are.
///
/// A value is decoded only when it is asked for, so a datagram costs hardly any allocation.
package struct JSONDocument: Sendable {
    /// A value of a document: its number, in the order of the text.
    package struct Place: Hashable, Sendable {
        fileprivate let index: Int

        /// The outermost value.
        package static var root: Place { Place(index: 0) }
    }

    /// A value, or a key; the contents of a list or an object follow it, each key before its value.
    struct Token {
        enum Kind {
            case null, yes, no, number, list, object
            /// A string whose characters all stand for themselves.
            case plainString
            case otherString
        }

        let kind: Kind

        /// Its bytes, with brackets or quotation marks.
        var range: Range<Int> { Int(start)..<Int(end) }

        var length: Int { Int(end &- start) }

        /// The bytes between its quotation marks.
        var content: Range<Int> { (Int(start) + 1)..<(Int(end) - 1) }

        /// The first token after it and its contents.
        var next: Int { Int(following) }

        // Short numbers keep the tokens of a datagram on the allocator's quickest path.
        private let start, end, following: UInt32

        init(_ kind: Kind, from start: Int, to end: Int, next: Int) {
            self.kind = kind
            self.start = UInt32(start)
            self.end = UInt32(end)
            following = UInt32(next)
        }
    }

    let bytes: [UInt8]
    let tokens: [Token]

    package func isNull(_ place: Place) -> Bool { tokens[place.index].kind == .null }

    package func isObject(_ place: Place) -> Bool { tokens[place.index].kind == .object }

    /// The first field with this name; `nil` if there is none, or if this is no object.
    package func field(_ name: String, of object: Place) -> Place? {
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
                        && text.has(letters, at: token.content.lowerBound)
                    : spells(name, token)
                if isMatch { return Place(index: key + 1) }
                key = tokens[key &+ 1].next
            }
            return nil
        }
    }

    @inline(never)
    private func spells(_ name: String, _ token: Token) -> Bool {
        string(token).utf8.elementsEqual(name.utf8)
    }

    /// The elements; `nil` if this is no list.
    package func elements(of list: Place) -> [Place]? {
        tokens[list.index].kind == .list ? contents(of: list) : nil
    }

    private func contents(of place: Place) -> [Place] {
        var places: [Place] = []
        var index = place.index + 1
        while index < tokens[place.index].next {
            if isObject(place) { index += 1 }
            places.append(Place(index: index))
            index = tokens[index].next
        }
        return places
    }

    /// The way from the outermost value to this one, such as `args.entries[0]`.
    package func path(to place: Place) -> String {
        var path = ""
        var outer = Place.root
        while outer != place {
            let contents = contents(of: outer)
            guard let number = contents.lastIndex(where: { $0.index <= place.index }) else { break }
            let inner = contents[number]
            path +=
                isObject(outer)
                ? (path.isEmpty ? "" : ".") + string(tokens[inner.index - 1]) : "[\(number)]"
            outer = inner
        }
        return path
    }
}

// Values.
extension JSONDocument {
    /// The flag; `nil` if this is neither `true` nor `false`.
    package func flag(at place: Place) -> Bool? {
        switch tokens[place.index].kind {
        case .yes: true
        case .no: false
        case _: nil
        }
    }

    /// The whole number; `nil` if this is none, or a negative one.
    package func number(at place: Place) -> UInt64? {
        let token = tokens[place.index]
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

    /// The text; `nil` if this is no string.
    package func text(at place: Place) -> String? {
        let token = tokens[place.index]
        return token.kind == .plainString || token.kind == .otherString ? string(token) : nil
    }

    /// The bytes that a string has in Base64; `nil` if this is no such string.
    package func bytes(at place: Place) -> [UInt8]? {
        let token = tokens[place.index]
        guard token.kind == .plainString else { return text(at: place).flatMap(Base64.bytes(of:)) }
        return Base64.bytes(of: bytes.span.extracting(token.content))
    }

    /// The value with all its contents.
    func value(at place: Place) -> JSONValue {
        let token = tokens[place.index]
        return switch token.kind {
        case .null: .null
        case .yes, .no: .bool(token.kind == .yes)
        case .number: .number(bytes.text(in: token.range))
        case .plainString, .otherString: .string(string(token))
        case .list: .list(contents(of: place).map(value))
        case .object:
            .object(
                contents(of: place).map {
                    JSONValue.Member(key: string(tokens[$0.index - 1]), value: value(at: $0))
                })
        }
    }

    private func string(_ token: Token) -> String {
        token.kind == .plainString
            ? bytes.text(in: token.content)
            : JSONParser.string(at: token.range.lowerBound, of: bytes)
    }
}

extension [UInt8] {
    fileprivate func text(in range: Range<Int>) -> String {
        unsafe withUnsafeBytes { all in
            unsafe String(decoding: UnsafeRawBufferPointer(rebasing: all[range]), as: UTF8.self)
        }
    }
}
