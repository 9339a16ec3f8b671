internal import RaftText

// The character classes and basic rules of HTTP's grammar.

extension UInt8 {
    static let tab = UInt8(ascii: "\t")
    static let lineFeed = UInt8(ascii: "\n")
    static let carriageReturn = UInt8(ascii: "\r")
    static let space = UInt8(ascii: " ")
    static let colon = UInt8(ascii: ":")

    /// Whether the byte may appear in a token such as a method or a header name ("tchar" in RFC
    /// 9110, §5.6.2).
    fileprivate var isTokenByte: Bool {
        isLetterOrDigit || self == UInt8(ascii: "-") || "!#$%&'*+.^_`|~".utf8.contains(self)
    }

    /// Whether the byte may appear in a host name or an IPv4 address.
    fileprivate var isHostByte: Bool { isLetterOrDigit || ".-_~%!$&'()*+,;=".utf8.contains(self) }
}

extension ArraySlice<UInt8> {
    /// The bytes with all ASCII letters converted to lowercase.
    var lowercased: ArraySlice<UInt8> { map(\.lowercased)[...] }

    var isToken: Bool { !isEmpty && allSatisfy { $0.isTokenByte } }

    /// Returns whether the bytes equal the given lowercase ASCII word, ignoring case.
    func equalsIgnoringCase(_ word: String) -> Bool {
        count == word.utf8.count && elementsEqual(word.utf8) { $0.lowercased == $1 }
    }

    /// Parses a host with an optional port, as it appears in the `Host` header or in an absolute
    /// URL (RFC 9110, §7.2).
    func parseAuthority() throws(Status) -> Authority {
        let isLiteral = first == UInt8(ascii: "[")
        let inner = dropFirst(isLiteral ? 1 : 0).prefix { byte in
            byte == .colon ? isLiteral : byte.isHostByte
        }
        var port = self[inner.endIndex...]
        if isLiteral {
            guard port.popFirst() == UInt8(ascii: "]"), !inner.isEmpty else { throw .badRequest }
        }
        let isPortNumber = port.first == .colon && port.dropFirst().allSatisfy(\.isDigit)
        guard port.isEmpty || isPortNumber else { throw .badRequest }
        let host = String(decoding: self[..<port.startIndex].lowercased, as: UTF8.self)
        return Authority(host: host, port: UInt16(port.dropFirst().text))
    }
}
