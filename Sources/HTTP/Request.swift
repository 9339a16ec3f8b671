/// A valid request.
package struct Request: Hashable, Sendable {
    /// The methods that a server can support; the first three change nothing.
    package enum Method: String, Hashable, Sendable, CaseIterable {
        /// Reads what is at the path.
        case get = "GET"
        /// Reads only the head of the response to GET.
        case head = "HEAD"
        /// Reads the status of the response to GET, and the allowed methods; HAProxy's default
        /// health check.
        case options = "OPTIONS"
        /// Replaces what is at the path by the content.
        case put = "PUT"
        /// Lets the path process the content.
        case post = "POST"
        /// Removes what is at the path.
        case delete = "DELETE"
    }

    package let method: Method

    /// The path, as it was sent, without the query; `*` if OPTIONS asks about the server itself.
    package let path: String

    /// The part after the first question mark, as it was sent; `nil` if there is none.
    package var query: String?

    /// The value of `If-Match`, `nil` if there is none.
    package var ifMatch: String?

    /// The value of `If-None-Match`, `nil` if there is none.
    package var ifNoneMatch: String?

    package var content: [UInt8] = []

    /// The host in the request, in lower case and without its port, an IPv6 address in its
    /// brackets; `nil` if there is none, which HTTP/1.0 allows.
    package let host: String?

    /// Whether the connection is to be kept for another request.
    package let keepsAlive: Bool

    package init(
        _ method: Method = .get, path: String, host: String? = nil, keepsAlive: Bool = true
    ) {
        self.method = method
        self.path = path
        self.host = host
        self.keepsAlive = keepsAlive
    }
}

/// "uri-host [ ":" port ]", as it stands in `Host` and in a target in absolute-form (RFC 9110,
/// §7.2).
struct Authority {
    /// The host in lower case, an IPv6 address in its brackets; empty if there is none.
    let host: String

    init(_ text: ArraySlice<UInt8>) throws(Status) {
        let isLiteral = text.first == UInt8(ascii: "[")
        let inner = text.dropFirst(isLiteral ? 1 : 0).prefix { $0.isHostByte(inLiteral: isLiteral) }
        var port = text[inner.endIndex...]
        if isLiteral {
            guard port.popFirst() == UInt8(ascii: "]"), !inner.isEmpty else {
                throw .badRequest
            }
        }
        guard port.isEmpty || port.first == .colon && port.dropFirst().allSatisfy(\.isDigit) else {
            throw .badRequest
        }
        host = String(decoding: text[..<port.startIndex].lowercased, as: UTF8.self)
    }
}

extension UInt8 {
    static let colon = UInt8(ascii: ":")

    /// Whether it is an ASCII digit.
    var isDigit: Bool { UInt8(ascii: "0")...UInt8(ascii: "9") ~= self }

    /// Whether it may stand in a name or an IPv4 address; in the brackets of an IPv6 address, a
    /// colon may too.
    fileprivate func isHostByte(inLiteral isLiteral: Bool) -> Bool {
        isLetterOrDigit || ".-_~%!$&'()*+,;=".utf8.contains(self) || isLiteral && self == .colon
    }
}
