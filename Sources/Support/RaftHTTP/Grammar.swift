// The characters and words of HTTP's grammar.

extension UInt8 {
    static let tab = UInt8(ascii: "\t")
    static let lineFeed = UInt8(ascii: "\n")
    static let carriageReturn = UInt8(ascii: "\r")
    static let space = UInt8(ascii: " ")
    static let colon = UInt8(ascii: ":")

    var isDigit: Bool { UInt8(ascii: "0")...UInt8(ascii: "9") ~= self }

    var isLetterOrDigit: Bool { isDigit || UInt8(ascii: "a")...UInt8(ascii: "z") ~= lowercased }

    var lowercased: UInt8 {
        UInt8(ascii: "A")...UInt8(ascii: "Z") ~= self ? self | 0x20 : self
    }

    /// "tchar" (RFC 9110, §5.6.2).
    fileprivate var isTokenByte: Bool {
        isLetterOrDigit || self == UInt8(ascii: "-") || "!#$%&'*+.^_`|~".utf8.contains(self)
    }

    /// Whether it may stand in a name or an IPv4 address.
    fileprivate var isHostByte: Bool { isLetterOrDigit || ".-_~%!$&'()*+,;=".utf8.contains(self) }
}

extension ArraySlice<UInt8> {
    /// The bytes with the letters of ASCII in lower case.
    var lowercased: ArraySlice<UInt8> { map(\.lowercased)[...] }

    var isToken: Bool { !isEmpty && allSatisfy { $0.isTokenByte } }

    /// Whether the bytes are this word of lower-case ASCII, in any case.
    func spells(_ word: String) -> Bool {
        count == word.utf8.count && elementsEqual(word.utf8) { $0.lowercased == $1 }
    }

    /// The bytes without white space around them.
    var trimmed: ArraySlice<UInt8> {
        var rest = drop { $0 == .space || $0 == .tab }
        while let last = rest.last, last == .space || last == .tab { rest.removeLast() }
        return rest
    }

    /// Parses "uri-host [ ":" port ]", as in `Host` and in absolute-form (RFC 9110, §7.2).
    ///
    /// - Returns: The host in lower case, an IPv6 address in its brackets; empty if there is none.
    func host() throws(Status) -> String {
        let isLiteral = first == UInt8(ascii: "[")
        let inner = dropFirst(isLiteral ? 1 : 0).prefix {
            $0.isHostByte || isLiteral && $0 == .colon
        }
        var port = self[inner.endIndex...]
        if isLiteral {
            guard port.popFirst() == UInt8(ascii: "]"), !inner.isEmpty else { throw .badRequest }
        }
        guard port.isEmpty || port.first == .colon && port.dropFirst().allSatisfy(\.isDigit) else {
            throw .badRequest
        }
        return String(decoding: self[..<port.startIndex].lowercased, as: UTF8.self)
    }
}
