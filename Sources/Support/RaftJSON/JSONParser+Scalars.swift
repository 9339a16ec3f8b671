internal import RaftText

extension JSONParser {
    /// Skips a number, which has the form `-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?`.
    mutating func skipNumber() throws(JSONSyntaxError) {
        advance(over: "-")
        if !advance(over: "0") { try skipDigits() }
        if advance(over: ".") { try skipDigits() }
        if advance(over: "e") || advance(over: "E") {
            if !advance(over: "+") { advance(over: "-") }
            try skipDigits()
        }
    }

    private mutating func skipDigits() throws(JSONSyntaxError) {
        var end = position
        while end < bytes.count, bytes[end].isDigit { end += 1 }
        guard end > position else { throw syntaxError(expected: "a digit") }
        position = end
    }
}

extension JSONParser {
    /// Validates and skips a string, and returns whether it is plain or has to be decoded.
    @inline(__always)
    mutating func skipString() throws(JSONSyntaxError) -> JSONDocument.Token.Kind {
        let end = bytes.span.endOfPlainText(from: position + 1)
        guard end < bytes.count, bytes[end] == UInt8(ascii: "\"") else {
            _ = try parseString()
            return .encodedString
        }
        position = end + 1
        return .plainString
    }

    mutating func parseString() throws(JSONSyntaxError) -> String {
        let start = position
        position += 1
        var content: [UInt8] = []
        while !advance(over: "\"") {
            guard currentByte >= UInt8(ascii: " ") else {
                throw syntaxError(expected: "a quotation mark at the end of the text")
            }
            if advance(over: "\\") {
                UTF8.encode(try parseEscape()) { content.append($0) }
            } else {
                let end = bytes.span.endOfLiteralText(from: position)
                content += bytes[position..<end]
                position = end
            }
        }
        if let text = String(validating: content, as: UTF8.self) { return text }
        position = start
        throw syntaxError(expected: "text in UTF-8", kind: .invalidUTF8)
    }

    /// Parses an escape sequence whose backslash has already been consumed.
    private mutating func parseEscape() throws(JSONSyntaxError) -> Unicode.Scalar {
        let character: Unicode.Scalar
        switch currentByte {
        case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"):
            character = Unicode.Scalar(currentByte)
        case UInt8(ascii: "b"): character = "\u{8}"
        case UInt8(ascii: "f"): character = "\u{C}"
        case UInt8(ascii: "n"): character = "\n"
        case UInt8(ascii: "r"): character = "\r"
        case UInt8(ascii: "t"): character = "\t"
        case UInt8(ascii: "u"):
            position += 1
            return try parseCodePoint()
        case _: throw syntaxError(expected: "an escape that JSON knows", kind: .unknownEscape)
        }
        position += 1
        return character
    }

    /// Parses the four hexadecimal digits of a `\u` escape.
    ///
    /// If they are the first half of a surrogate pair, the following escape is parsed too.
    private mutating func parseCodePoint() throws(JSONSyntaxError) -> Unicode.Scalar {
        let first = try parseCodeUnit()
        if let scalar = Unicode.Scalar(first) { return scalar }
        guard UTF16.isLeadSurrogate(first), advance(over: "\\"), advance(over: "u"),
            case let second = try parseCodeUnit(), UTF16.isTrailSurrogate(second),
            let scalar = Unicode.Scalar(
                0x1_0000 + (UInt32(first) & 0x3FF) << 10 + UInt32(second) & 0x3FF)
        else { throw syntaxError(expected: "a whole character before this") }
        return scalar
    }

    private mutating func parseCodeUnit() throws(JSONSyntaxError) -> UInt16 {
        var unit: UInt16 = 0
        for index in position..<(position + 4) {
            guard index < bytes.count, let value = bytes[index].hexadecimalValue else {
                throw syntaxError(expected: "four hexadecimal digits", kind: .invalidUnicodeEscape)
            }
            unit = unit << 4 | UInt16(value)
        }
        position += 4
        return unit
    }
}
