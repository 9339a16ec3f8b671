extension [UInt8] {
    /// The text of a file in UTF-8, without its byte-order mark.
    ///
    /// The file is in UTF-16 if its mark says so, which is how PowerShell saves a command's output.
    /// Otherwise it is UTF-8, which is left to the caller's parser to validate, because that can
    /// name the line. The result is `nil` for invalid UTF-16, and if ``startsWithWideCharacter``.
    package var decodedText: [UInt8]? {
        let isBigEndian = starts(with: [0xFE, 0xFF])
        let isUTF16 = isBigEndian || starts(with: [0xFF, 0xFE])
        let text = (isUTF16 ? decodingUTF16(isBigEndian: isBigEndian) : self)?.withoutByteOrderMark
        return text?.startsWithWideCharacter == true ? nil : text
    }

    private func decodingUTF16(isBigEndian: Bool) -> [UInt8]? {
        guard count.isMultiple(of: 2) else { return nil }
        let units = stride(from: 0, to: count, by: 2).map {
            let unit = UInt16(self[$0]) << 8 | UInt16(self[$0 + 1])
            return isBigEndian ? unit : unit.byteSwapped
        }
        return String(validating: units, as: UTF16.self).map { Array($0.utf8) }
    }

    /// Whether the text begins with the zero bytes that ASCII has in UTF-16 and UTF-32.
    ///
    /// They are valid UTF-8, so without this test, an error could not name the encoding.
    package var startsWithWideCharacter: Bool { prefix(4).contains(0) }

    package var withoutByteOrderMark: [UInt8] {
        starts(with: "\u{FEFF}".utf8) ? Array(dropFirst(3)) : self
    }

    /// The lines of the text without their endings, which may be LF, CR LF, or CR alone.
    package var lines: some Sequence<ArraySlice<UInt8>> {
        sequence(state: self[...]) { rest -> ArraySlice<UInt8>? in
            guard !rest.isEmpty else { return nil }
            let line = rest.prefix { !$0.isLineEnding }
            rest = rest[line.endIndex...]
            rest = rest.dropFirst(rest.starts(with: "\r\n".utf8) ? 2 : 1)
            return line
        }
    }

    /// Removes the lines that end with a line feed from this buffer of a stream, and returns them.
    package mutating func removeCompleteLines() -> [[UInt8]] {
        var lines = split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        self = Array(lines.removeLast())
        return lines.map(Array.init)
    }
}

extension ArraySlice<UInt8> {
    /// The index of the first byte sequence that is not valid UTF-8.
    ///
    /// It is `nil` if all bytes are valid.
    package var firstInvalidUTF8: Int? {
        var parser = UTF8.ForwardParser()
        var iterator = makeIterator()
        var offset = startIndex
        while true {
            switch parser.parseScalar(from: &iterator) {
            case .valid(let encoded): offset += encoded.count
            case .error: return offset
            case .emptyInput: return nil
            }
        }
    }
}
