internal import RaftText

extension String {
    /// The text as a quoted JSON string, with line breaks escaped so that it stays on one line.
    package var quoted: String {
        var buffer = TextBuffer()
        buffer.add(quoted: self)
        return String(decoding: buffer.finish(), as: UTF8.self)
    }

    /// The text with escapes for all characters that would break a line, control a terminal or be
    /// invisible.
    package var withInvisibleCharactersEscaped: String {
        var buffer = TextBuffer()
        buffer.add(escaping: self, isQuoted: false)
        return String(decoding: buffer.finish(), as: UTF8.self)
    }
}

extension TextBuffer {
    /// Adds a text as a quoted JSON string.
    mutating func add(quoted text: String) {
        add(byte: UInt8(ascii: "\""))
        add(escaping: text, isQuoted: true)
        add(byte: UInt8(ascii: "\""))
    }

    /// Adds a text, with the escapes that make it harmless on a terminal.
    ///
    /// If `isQuoted` is true, quotation marks and backslashes are escaped too.
    fileprivate mutating func add(escaping text: String, isQuoted: Bool) {
        var text = text
        text.withUTF8 { utf8 in
            let bytes = unsafe utf8.span
            var start = 0
            while true {
                let end = bytes.endOfVisibleText(from: start)
                add(bytes.extracting(start..<end))
                guard end < bytes.count else { return }
                let (scalar, length) = bytes.scalar(at: end)
                add(escapeOf: scalar, isQuoted: isQuoted)
                start = end + length
            }
        }
    }

    private mutating func add(escapeOf scalar: Unicode.Scalar, isQuoted: Bool) {
        switch scalar {
        case "\"", "\\":
            if isQuoted { add(byte: UInt8(ascii: "\\")) }
            add(byte: UInt8(ascii: scalar))
        case "\n": add("\\n")
        case "\t": add("\\t")
        case "\r": add("\\r")
        case _:
            for unit in scalar.utf16 {
                add("\\u")
                add(text: Hexadecimal.text(of: unit))
            }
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
        firstIndex(from: start) { $0.marksOfJSONSyntax | $0.marksOfBytesAboveTilde }
    }

    /// Returns the index of the next quotation mark, backslash or byte below a space, or `count` if
    /// there is none.
    @inline(__always)
    func endOfLiteralText(from start: Int) -> Int {
        firstIndex(from: start) { $0.marksOfJSONSyntax }
    }

    /// Skips plain text and the visible characters of all scripts in valid UTF-8, and returns the
    /// index of the first byte after them.
    fileprivate func endOfVisibleText(from start: Int) -> Int {
        var end = endOfPlainText(from: start)
        while end < count {
            if self[end].isPlainJSONText {
                end = endOfPlainText(from: end)
            } else {
                let (scalar, length) = scalar(at: end)
                guard scalar.isVisibleBeyondASCII else { break }
                end += length
            }
        }
        return end
    }

    /// Decodes the character that begins at this index of valid UTF-8.
    @inline(__always)
    fileprivate func scalar(at index: Int) -> (Unicode.Scalar, length: Int) {
        let first = self[index]
        guard first >= 0x80 else { return (Unicode.Scalar(first), 1) }
        let length = (~first).leadingZeroBitCount
        var value = UInt32(first & (0x7F &>> length))
        for offset in 1..<length { value = value << 6 | UInt32(self[index + offset] & 0x3F) }
        return (Unicode.Scalar(value) ?? "\0", length)
    }

    /// Searches eight bytes at a time for the first byte in which `marks` sets a bit.
    ///
    /// The result is `count` if there is no such byte.
    @inline(__always)
    private func firstIndex(from start: Int, markedBy marks: (UInt64) -> UInt64) -> Int {
        var end = start
        while end + 8 <= count {
            let found = marks(word(at: end))
            guard found == 0 else { return end + found.trailingZeroBitCount / 8 }
            end += 8
        }
        while end < count, marks(UInt64(self[end])) & 0xFF == 0 { end += 1 }
        return end
    }
}

// Each test looks at eight bytes at once, and sets the highest bit of the first byte that it is
// looking for. It does so by an overflow, whose carry may also mark later bytes.
extension UInt64 {
    /// Marks a quotation mark, a backslash or a byte below a space.
    @inline(__always)
    fileprivate var marksOfJSONSyntax: UInt64 {
        let controls = self &- Self.each(UInt8(ascii: " "))
        let quotes = (self ^ Self.each(UInt8(ascii: "\""))) &- Self.each(1)
        let backslashes = (self ^ Self.each(UInt8(ascii: "\\"))) &- Self.each(1)
        return (controls | quotes | backslashes) & ~self & Self.each(0x80)
    }

    /// Marks a delete character, or a byte that is not ASCII.
    @inline(__always)
    fileprivate var marksOfBytesAboveTilde: UInt64 {
        (self | (self &+ Self.each(1))) & Self.each(0x80)
    }

    @inline(__always)
    private static func each(_ byte: UInt8) -> UInt64 { 0x0101_0101_0101_0101 &* UInt64(byte) }
}

extension UInt8 {
    /// Whether the byte is a printable ASCII character that needs no escape in a JSON string.
    var isPlainJSONText: Bool {
        UInt8(ascii: " ")...UInt8(ascii: "~") ~= self && self != UInt8(ascii: "\"")
            && self != UInt8(ascii: "\\")
    }
}

extension Unicode.Scalar {
    /// Whether each of the first characters is visible, which covers the alphabets from Latin to
    /// Tibetan.
    private static let visibilityOfAlphabets = (0..<0x1000 as Range<UInt32>).map {
        Unicode.Scalar($0)?.isVisible == true
    }

    /// Whether the character is visible and not ASCII.
    ///
    /// `isVisible` searches two of Unicode's tables, which is too slow for megabytes of text. So
    /// the common scripts have a shorter way.
    @inline(__always)
    fileprivate var isVisibleBeyondASCII: Bool {
        switch value {
        case 0..<0x80: false
        case 0x80..<0x1000: Self.visibilityOfAlphabets[Int(value)]
        // The letters of Vietnamese, and dashes and quotation marks.
        case 0x1E00...0x1EFF, 0x2010...0x2027: true
        // Chinese, Japanese and Korean, with their punctuation.
        case 0x3001...0x303F, 0x3041...0x3096, 0x30A0...0x30FF, 0x4E00...0x9FFF, 0xAC00...0xD7A3,
            0xFF01...0xFF9F:
            true
        case _: isVisible
        }
    }

    /// Whether the character leaves a visible mark when it is printed.
    ///
    /// An unusual space counts as invisible, because it cannot be distinguished from an ordinary
    /// space.
    var isVisible: Bool {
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
