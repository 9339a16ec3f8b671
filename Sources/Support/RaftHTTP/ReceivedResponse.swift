/// A response as a client reads it; `Content-Length` says where it ends.
package struct ReceivedResponse: Hashable, Sendable {
    /// The status; 0 if the first line has none.
    package let status: Int

    /// The value of `ETag`, without its quotation marks; `nil` if there is none.
    package private(set) var tag: String?

    package let body: [UInt8]

    /// The size limits of the head and of the body, in bytes.
    ///
    /// The body has room for a full store in JSON, even if every byte is escaped.
    private static let (headBytes, bodyBytes) = (1 << 16, 32 << 20)

    /// Parses the response at the start of these bytes; `nil` if it is not complete.
    ///
    /// A response that is too long, or says that it is, has the status 0 and no body.
    package init?(_ bytes: [UInt8]) {
        var head = bytes.prefix(Self.headBytes)
        let first = head.popLine()?.split(separator: .space).dropFirst().first
        var length = UInt?(0)
        var line = head.popLine()
        while let field = line, !field.isEmpty {
            if let value = field.value(of: "content-length:") { length = UInt(value.text) }
            if let value = field.value(of: "etag:") { tag = value.text.filter { $0 != "\"" } }
            line = head.popLine()
        }
        guard line != nil || bytes.count >= Self.headBytes else { return nil }
        guard line != nil, let length, length <= Self.bodyBytes else {
            status = 0
            body = []
            return
        }
        guard bytes.count - head.startIndex >= length else { return nil }
        status = first.flatMap { Int($0.text) } ?? 0
        body = Array(bytes[head.startIndex...].prefix(Int(length)))
    }
}

extension ArraySlice<UInt8> {
    var text: String { String(decoding: self, as: UTF8.self) }

    /// Takes the first line, without its end; `nil` if it is not complete.
    fileprivate mutating func popLine() -> ArraySlice<UInt8>? {
        guard let end = firstIndex(of: .lineFeed) else { return nil }
        defer { self = self[(end + 1)...] }
        return self[..<end].dropLast()
    }

    /// The rest of this line, if it begins with the name in any case.
    fileprivate func value(of name: String) -> ArraySlice<UInt8>? {
        guard starts(with: name.utf8, by: { $0.lowercased == $1 }) else { return nil }
        return dropFirst(name.utf8.count).trimmed
    }
}
