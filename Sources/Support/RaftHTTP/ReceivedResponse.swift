/// A response as a client reads it; `Content-Length` says where it ends.
package struct ReceivedResponse: Hashable, Sendable {
    /// The status; 0 if the first line has none.
    package let status: Int

    /// The value of `ETag`, without its quotation marks; `nil` if there is none.
    package private(set) var tag: String?

    package let body: [UInt8]

    /// Parses the response at the start of these bytes; `nil` if it is not complete.
    package init?(_ bytes: [UInt8]) {
        var rest = bytes[...]
        guard let first = rest.popLine() else { return nil }
        status = first.split(separator: .space).dropFirst().first.flatMap { Int($0.text) } ?? 0
        var length: UInt = 0
        while true {
            guard let line = rest.popLine() else { return nil }
            if line.isEmpty { break }
            if let value = line.value(of: "content-length:") { length = UInt(value.text) ?? 0 }
            if let value = line.value(of: "etag:") { tag = value.text.filter { $0 != "\"" } }
        }
        guard rest.count >= length else { return nil }
        body = Array(rest.prefix(Int(length)))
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
