internal import RaftText

/// An HTTP response as a client parses it.
///
/// The body's length must be given by `Content-Length`.
package struct ReceivedResponse: Hashable, Sendable {
    /// The status code, or 0 if the response has no valid status line or is too long.
    package let status: Int

    /// The value of the `ETag` header without its quotation marks, or `nil` if there is none.
    package private(set) var tag: String?

    package let body: [UInt8]

    /// The maximum size in bytes of the status line and the header fields together.
    private static let headBytes = 1 << 16

    /// The maximum size of the body in bytes.
    ///
    /// This is enough for a full key-value store in JSON, even if every byte is escaped.
    private static let bodyBytes = 32 << 20

    /// Parses the response at the start of the given bytes, or returns `nil` if the response is not
    /// complete yet.
    ///
    /// A response that is too long, or announces a body that is too long, gets status 0 and an
    /// empty body.
    package init?(_ bytes: [UInt8]) {
        var head = bytes.prefix(Self.headBytes)
        let first = head.popLine()?.split(separator: .space).dropFirst().first
        var length = UInt?(0)
        var line = head.popLine()
        while let field = line, !field.isEmpty {
            if let value = field.headerValue(named: "content-length:") { length = UInt(value.text) }
            if let value = field.headerValue(named: "etag:") {
                tag = value.text.filter { $0 != "\"" }
            }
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

    /// Removes the first line and returns it without its line ending, or returns `nil` if the line
    /// is not complete.
    fileprivate mutating func popLine() -> ArraySlice<UInt8>? {
        guard let end = firstIndex(of: .lineFeed) else { return nil }
        defer { self = self[(end + 1)...] }
        return self[..<end].dropLast()
    }

    /// Returns the value in this header line, or `nil` if the line does not begin with the given
    /// name.
    ///
    /// Case is ignored.
    fileprivate func headerValue(named name: String) -> ArraySlice<UInt8>? {
        guard starts(with: name.utf8, by: { $0.lowercased == $1 }) else { return nil }
        return dropFirst(name.utf8.count).trimmed
    }
}
