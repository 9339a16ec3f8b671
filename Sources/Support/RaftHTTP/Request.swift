/// A valid request.
package struct Request: Hashable, Sendable {
    /// The methods that a server can support; the first three change nothing.
    package enum Method: String, Hashable, Sendable, CaseIterable {
        case get = "GET"
        case head = "HEAD"
        /// Reads the status of the response to GET, and the allowed methods; HAProxy's default
        /// health check.
        case options = "OPTIONS"
        case put = "PUT"
        case post = "POST"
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

    /// The value of `Content-Range`, `nil` if there is none.
    package var contentRange: String?

    /// The value of `Content-Encoding`, `nil` if there is none.
    package var contentEncoding: String?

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

extension Request.Method {
    /// The bytes of a request to a socket on this machine, with these additional fields.
    package func request(_ target: String, fields: [String] = [], content: [UInt8] = []) -> [UInt8]
    {
        let lines =
            ["\(rawValue) \(target) HTTP/1.1", "Host: raft", "Content-Length: \(content.count)"]
            + fields
        return Array((lines.joined(separator: "\r\n") + "\r\n\r\n").utf8) + content
    }
}
