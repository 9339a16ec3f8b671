internal import RaftText

extension String {
    /// The text as a quoted JSON string, with line breaks escaped so that it stays on one line.
    package var quoted: String {
        var bytes: [UInt8] = []
        bytes.append(quoted: self)
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Whether the text is printable ASCII that needs no escapes in a JSON string.
    var isPlainJSONText: Bool {
        var text = self
        return text.withUTF8 { unsafe $0.allSatisfy { $0.isPlainJSONText } }
    }

    /// The text with escapes for all characters that would break a line, control a terminal or be
    /// invisible.
    package var withInvisibleCharactersEscaped: String {
        var bytes: [UInt8] = []
        for scalar in unicodeScalars { bytes.append(escapingIfInvisible: scalar) }
        return String(decoding: bytes, as: UTF8.self)
    }
}

extension [UInt8] {
    /// Appends a text as a quoted JSON string.
    mutating func append(quoted text: String) {
        append(UInt8(ascii: "\""))
        for scalar in text.unicodeScalars {
            if scalar == "\"" || scalar == "\\" { append(UInt8(ascii: "\\")) }
            append(escapingIfInvisible: scalar)
        }
        append(UInt8(ascii: "\""))
    }

    /// Appends a Unicode scalar, escaped if necessary so that it is valid in a JSON string and
    /// harmless on a terminal.
    fileprivate mutating func append(escapingIfInvisible scalar: Unicode.Scalar) {
        switch scalar {
        case " "..."~": append(UInt8(ascii: scalar))
        case "\n": self += "\\n".utf8
        case "\t": self += "\\t".utf8
        case "\r": self += "\\r".utf8
        case _ where scalar.isVisible: self += scalar.utf8
        case _:
            for unit in scalar.utf16 { self += "\\u\(Hexadecimal.text(of: unit))".utf8 }
        }
    }
}

extension Span<UInt8> {
    /// Skips plain text, beginning at `start`, and returns the index of the first byte after it.
    ///
    /// Plain text is printable ASCII other than quotation marks and backslashes. Most JSON strings
    /// contain nothing else.
    @inline(__always)
    func endOfPlainText(from start: Int) -> Int {
        var end = start
        while end + 8 <= count {
            let marks = word(at: end).marksOfSpecialBytes
            guard marks == 0 else { return end + marks.trailingZeroBitCount / 8 }
            end += 8
        }
        while end < count, self[end].isPlainJSONText { end += 1 }
        return end
    }
}

extension UInt64 {
    /// Tests eight bytes at once, and sets the highest bit of the first that is not plain text.
    ///
    /// Each term sets that bit by an overflow. The carry may also mark bytes after the first.
    @inline(__always)
    fileprivate var marksOfSpecialBytes: UInt64 {
        func each(_ byte: UInt8) -> UInt64 { 0x0101_0101_0101_0101 &* UInt64(byte) }
        let unprintable = self | (self &+ each(1)) | (self &- each(UInt8(ascii: " ")))
        let quotes = (self ^ each(UInt8(ascii: "\""))) &- each(1)
        let backslashes = (self ^ each(UInt8(ascii: "\\"))) &- each(1)
        return (unprintable | quotes | backslashes) & each(0x80)
    }
}

extension UInt8 {
    /// Whether the byte is a printable ASCII character that needs no escape in a JSON string.
    var isPlainJSONText: Bool {
        UInt8(ascii: " ")...UInt8(ascii: "~") ~= self && self != UInt8(ascii: "\"")
            && self != UInt8(ascii: "\\")
    }
}

extension Unicode.Scalar {
    /// Whether the character leaves a visible mark when it is printed.
    ///
    /// An unusual space counts as invisible, because it cannot be distinguished from an ordinary
    /// space.
    fileprivate var isVisible: Bool {
        switch properties.generalCategory {
        case .control, .format, .privateUse, .surrogate, .unassigned, .spaceSeparator,
            .lineSeparator, .paragraphSeparator:
            false
        case _: !properties.isDefaultIgnorableCodePoint && self != "\u{2800}"
        }
    }

    /// The character's Unicode name with an article, such as `a no-break space`.
    ///
    /// It is `nil` for an ASCII character, or for a character without a name.
    package var nameWithArticle: String? {
        guard !isASCII, let name = properties.name?.lowercased() else { return nil }
        return ("aeiou".contains { $0 == name.first } ? "an " : "a ") + name
    }
}
