// The classes of ASCII characters. Those of `Character` cover all of Unicode, and are much slower.
extension UInt8 {
    @inlinable package var isDigit: Bool { self &- UInt8(ascii: "0") < 10 }

    @inlinable package var isLetterOrDigit: Bool { isDigit || lowercased &- UInt8(ascii: "a") < 26 }

    /// Whether the byte is a space or a tab.
    @inlinable package var isBlank: Bool { self == UInt8(ascii: " ") || self == UInt8(ascii: "\t") }

    /// Whether the byte is white space in JSON (RFC 8259, §2).
    @inlinable package var isWhitespace: Bool { isBlank || isLineEnding }

    @inlinable var isLineEnding: Bool { self == UInt8(ascii: "\n") || self == UInt8(ascii: "\r") }

    @inlinable package var lowercased: UInt8 { self &- UInt8(ascii: "A") < 26 ? self | 0x20 : self }
}

extension ArraySlice<UInt8> {
    /// The bytes without leading and trailing spaces and tabs.
    package var trimmed: ArraySlice<UInt8> {
        var rest = drop(while: \.isBlank)
        while rest.last?.isBlank == true { rest.removeLast() }
        return rest
    }
}

extension [UInt8] {
    /// Replaces every occurrence of one ASCII character with another.
    package mutating func replaceEach(_ old: Unicode.Scalar, with new: Unicode.Scalar) {
        let oldByte = UInt8(ascii: old)
        let difference = UInt8(ascii: new) &- oldByte
        var bytes = mutableSpan
        // The compiler uses vector instructions only if every byte is written.
        for index in bytes.indices { bytes[index] &+= bytes[index] == oldByte ? difference : 0 }
    }
}
