/// An HTTP response that a server sends.
package struct Response: Hashable, Sendable {
    package let status: Status

    package let type: MediaType

    package let body: [UInt8]

    /// The value for the `ETag` header without its quotation marks, or `nil` to omit the header.
    package var tag: String?

    /// Additional header lines, such as `Raft-Stale: true`.
    package var fields: [String] = []

    /// The value for the `Content-Security-Policy` header, which limits what a web page may do.
    package let contentSecurityPolicy: String

    package enum MediaType: String, Hashable, Sendable {
        case html = "text/html; charset=utf-8"
        case json = "application/json"
        case text = "text/plain; charset=utf-8"
        case bytes = "application/octet-stream"
        /// The Prometheus text exposition format.
        case metrics = "text/plain; version=0.0.4; charset=utf-8"
        /// A stream of server-sent events.
        case events = "text/event-stream"
    }

    /// A content security policy that allows nothing, for every response other than a web page.
    package static let strictPolicy = "default-src 'none'; frame-ancestors 'none'"

    package init(
        _ status: Status, _ type: MediaType, _ body: String,
        contentSecurityPolicy: String = strictPolicy
    ) {
        self.init(status, type, Array(body.utf8), contentSecurityPolicy: contentSecurityPolicy)
    }

    package init(
        _ status: Status, _ type: MediaType, _ body: [UInt8],
        contentSecurityPolicy: String = strictPolicy
    ) {
        self.status = status
        self.type = type
        self.body = body
        self.contentSecurityPolicy = contentSecurityPolicy
    }

    package init(_ status: Status) {
        self.init(status, .text, status.hasContent ? status.text + "\n" : "")
    }

    /// Encodes the status line and the headers for a request with the given method.
    ///
    /// If an `Allow` header is needed, it lists `methods`.
    func encodeHead(
        for method: Request.Method, allowing methods: [Request.Method], keepsAlive: Bool,
        date: String?
    ) -> [UInt8] {
        let isOptions = method == .options
        // "A server MUST NOT send a Content-Length header field in any response with a status code
        // of … 204" (RFC 9110, §8.6).
        var fields = status.hasContent ? ["Content-Length: \(isOptions ? 0 : body.count)"] : []
        if isOptions || status == .methodNotAllowed {
            fields.append("Allow: " + methods.map(\.rawValue).joined(separator: ", "))
        }
        return encodeHead(date: date, keepsAlive: keepsAlive, fields: fields + self.fields)
    }

    /// Encodes the status line, the standard headers, the given header lines and the final empty
    /// line.
    func encodeHead(date: String?, keepsAlive: Bool, fields: [String]) -> [UInt8] {
        var head: [UInt8] = []
        head.reserveCapacity(512)
        head.addLine("HTTP/1.1 ", status.text)
        if let date { head.addLine("Date: ", date) }
        if status.hasContent { head.addLine("Content-Type: ", type.rawValue) }
        if let tag { head.addLine("ETag: ", "\"\(tag)\"") }
        for field in fields { head.addLine("", field) }
        head.addLine("Connection: ", keepsAlive ? "keep-alive" : "close")
        head.addLine("Cache-Control: no-store")
        // These headers keep other websites from embedding or misusing the content.
        if status.hasContent {
            head.addLine("Content-Security-Policy: ", contentSecurityPolicy)
            head.addLine("X-Content-Type-Options: nosniff")
            head.addLine("Referrer-Policy: no-referrer")
            head.addLine("Cross-Origin-Resource-Policy: same-origin")
        }
        // Without this header, nginx would buffer the events.
        if type == .events { head.addLine("X-Accel-Buffering: no") }
        if status == .serviceUnavailable { head.addLine("Retry-After: 1") }
        if status == .unsupportedMediaType { head.addLine("Accept-Encoding: identity") }
        head.addLine("")
        return head
    }
}

extension [UInt8] {
    fileprivate mutating func addLine(_ name: StaticString, _ value: String = "") {
        var value = value
        name.withUTF8Buffer { unsafe append(contentsOf: $0) }
        value.withUTF8 { unsafe append(contentsOf: $0) }
        append(.carriageReturn)
        append(.lineFeed)
    }
}

extension Status {
    /// The status code and its reason phrase, such as `200 OK`.
    var text: String { String(rawValue) + " " + reason }
}

/// A server-sent event for a browser's `EventSource` (HTML Living Standard, §9.2).
package enum ServerSentEvent: Hashable, Sendable {
    /// A named event with its data.
    case event(String, data: String)

    /// A comment line, which clients ignore and which keeps the connection alive.
    case comment

    /// The encoded event, in which each line of the data has its own `data:` field.
    package var bytes: [UInt8] {
        switch self {
        case .comment: Array(":\n\n".utf8)
        case .event(let name, let data):
            Array(("event: \(name)\n" + Self.dataLines(for: data) + "\n").utf8)
        }
    }

    private static func dataLines(for data: String) -> String {
        data.split(omittingEmptySubsequences: false) { $0 == "\n" || $0 == "\r" || $0 == "\r\n" }
            .map { "data: \($0)\n" }.joined()
    }
}
