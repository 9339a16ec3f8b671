internal import CRaftBytes

extension String {
    /// The text as a JSON string, so that a line that quotes it stays one line.
    package var quoted: String {
        var bytes: [UInt8] = []
        bytes.append(quoted: self)
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Whether no character needs an escape.
    var standsForItself: Bool {
        var text = self
        return text.withUTF8 { unsafe $0.allSatisfy { $0.standsForItself } }
    }

    /// The text with escapes for all characters that break a line, control a terminal or are
    /// invisible.
    package var visible: String {
        var bytes: [UInt8] = []
        for scalar in unicodeScalars { bytes.append(visible: scalar) }
        return String(decoding: bytes, as: UTF8.self)
    }
}

extension [UInt8] {
    /// Adds a text as a JSON string.
    mutating func append(quoted text: String) {
        append(UInt8(ascii: "\""))
        for scalar in text.unicodeScalars {
            if scalar == "\"" || scalar == "\\" { append(UInt8(ascii: "\\")) }
            append(visible: scalar)
        }
        append(UInt8(ascii: "\""))
    }

    /// Adds a scalar in a form that is valid in a JSON string and harmless on a terminal.
    fileprivate mutating func append(visible scalar: Unicode.Scalar) {
        switch scalar {
        case " "..."~": append(UInt8(ascii: scalar))
        case "\n": self += "\\n".utf8
        case "\t": self += "\\t".utf8
        case "\r": self += "\\r".utf8
        case _ where scalar.isVisible: self += scalar.utf8
        case _:
            for unit in scalar.utf16 {
                let digits = String(unit, radix: 16)
                self += "\\u\(String(repeating: "0", count: 4 - digits.count))\(digits)".utf8
            }
        }
    }
}

extension Span<UInt8> {
    /// Where the characters end that stand for themselves: most texts have no others.
    @inline(__always)
    func endOfPlainText(from start: Int) -> Int {
        var end = unsafe extracting(start...).withUnsafeBufferPointer {
            unsafe start + cbytes_skip_plain_text($0.baseAddress, $0.count)
        }
        while end < count, self[end].standsForItself { end += 1 }
        return end
    }
}

extension UInt8 {
    /// Whether it is a character on every keyboard that needs no escape.
    var standsForItself: Bool {
        UInt8(ascii: " ")...UInt8(ascii: "~") ~= self && self != UInt8(ascii: "\"")
            && self != UInt8(ascii: "\\")
    }
}

extension Unicode.Scalar {
    /// Whether people can see it; an unusual space does not count, because it looks like the common
    /// one.
    fileprivate var isVisible: Bool {
        switch properties.generalCategory {
        case .control, .format, .privateUse, .surrogate, .unassigned, .spaceSeparator,
            .lineSeparator, .paragraphSeparator:
            false
        case _: !properties.isDefaultIgnorableCodePoint && self != "\u{2800}"
        }
    }

    /// The character in words, such as `a no-break space`; `nil` for those on every keyboard.
    package var inWords: String? {
        guard !isASCII, let name = properties.name?.lowercased() else { return nil }
        return ("aeiou".contains { $0 == name.first } ? "an " : "a ") + name
    }
}
