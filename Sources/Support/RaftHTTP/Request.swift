/// An HTTP request that has been parsed and validated.
package struct Request: Hashable, Sendable {
    /// The request methods that a server can support.
    ///
    /// GET, HEAD and OPTIONS never change anything.
    package enum Method: String, Hashable, Sendable, CaseIterable {
        case get = "GET"
        case head = "HEAD"
        /// The `OPTIONS` method, which HAProxy uses for its default health check.
        ///
        /// The response lists the allowed methods, and has the same status that a GET request would
        /// get.
        case options = "OPTIONS"
        case put = "PUT"
        case post = "POST"
        case delete = "DELETE"
    }

    package let method: Method

    /// The path exactly as it was sent, without the query string.
    ///
    /// It is `*` if an OPTIONS request refers to the server as a whole.
    package let path: String

    /// The query string exactly as it was sent, without the question mark.
    ///
    /// It is `nil` if there is none.
    package var query: String?

    /// The value of the `If-Match` header, or `nil` if there is none.
    package var ifMatch: String?

    /// The value of the `If-None-Match` header, or `nil` if there is none.
    package var ifNoneMatch: String?

    /// The value of the `Content-Range` header, or `nil` if there is none.
    package var contentRange: String?

    /// The value of the `Content-Encoding` header, or `nil` if there is none.
    package var contentEncoding: String?

    /// The value of the `Origin` header, in which a browser names the site that sent the request.
    ///
    /// It is `nil` if there is none.
    package var origin: String?

    /// The value of the `Authorization` header, or `nil` if there is none.
    package var authorization: String?

    package var content: [UInt8] = []

    /// The host that the request is addressed to, in lowercase and without the port.
    ///
    /// An IPv6 address keeps its brackets. The value is `nil` if the request names no host, which
    /// HTTP/1.0 allows.
    package let host: String?

    /// The port that follows ``host``, or `nil` if the request names none.
    package var port: UInt16?

    /// Whether the connection should stay open for another request.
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
    /// Returns the bytes of an HTTP request with this method, for sending to a local server.
    ///
    /// Each element of `fields` is an additional header line.
    package func encodeRequest(_ target: String, fields: [String] = [], content: [UInt8] = [])
        -> [UInt8]
    {
        let lines =
            ["\(rawValue) \(target) HTTP/1.1", "Host: raft", "Content-Length: \(content.count)"]
            + fields
        return Array((lines.joined(separator: "\r\n") + "\r\n\r\n").utf8) + content
    }
}
