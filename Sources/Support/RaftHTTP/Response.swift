/// The response to a request.
package struct Response: Hashable, Sendable {
    package let status: Status

    package let type: MediaType

    package let body: [UInt8]

    /// The value of `ETag`, without its quotation marks; `nil` if there is none.
    package var tag: String?

    /// Further fields of the head, such as `Raft-Stale: true`.
    package var fields: [String] = []

    /// The value of `Content-Security-Policy`, which limits what a page may do.
    package let policy: String

    package enum MediaType: String, Hashable, Sendable {
        case html = "text/html; charset=utf-8"
        case json = "application/json"
        case text = "text/plain; charset=utf-8"
        case bytes = "application/octet-stream"
        /// The text format of Prometheus.
        case metrics = "text/plain; version=0.0.4; charset=utf-8"
        /// Server-Sent Events.
        case events = "text/event-stream"
    }

    /// The policy for everything that is no page: it allows nothing.
    package static let strictPolicy = "default-src 'none'; frame-ancestors 'none'"

    package init(
        _ status: Status, _ type: MediaType, _ body: String, policy: String = strictPolicy
    ) {
        self.init(status, type, Array(body.utf8), policy: policy)
    }

    package init(
        _ status: Status, _ type: MediaType, _ body: [UInt8], policy: String = strictPolicy
    ) {
        self.status = status
        self.type = type
        self.body = body
        self.policy = policy
    }

    package init(_ status: Status) {
        self.init(status, .text, "\(status.rawValue) \(status.reason)\n")
    }

    /// The head of the response to a request with this method, where `methods` are allowed.
    func head(
        for method: Request.Method, of methods: [Request.Method], keepsAlive: Bool, date: String?
    ) -> [UInt8] {
        let isOptions = method == .options
        // "A server MUST NOT send a Content-Length header field in any response with a status code
        // of … 204" (RFC 9110, §8.6).
        var fields = status.hasContent ? ["Content-Length: \(isOptions ? 0 : body.count)"] : []
        if isOptions || status == .methodNotAllowed {
            fields.append("Allow: " + methods.map(\.rawValue).joined(separator: ", "))
        }
        return head(date, keepsAlive: keepsAlive, fields + self.fields)
    }

    /// The status line, the common fields and these, and the empty line.
    func head(_ date: String?, keepsAlive: Bool, _ fields: [String]) -> [UInt8] {
        var head = ""
        head.reserveCapacity(512)
        func line(_ name: String, _ value: String = "") {
            head += name
            head += value
            head += "\r\n"
        }
        line("HTTP/1.1 \(status.rawValue) ", status.reason)
        if let date { line("Date: ", date) }
        if status.hasContent { line("Content-Type: ", type.rawValue) }
        if let tag { line("ETag: ", "\"\(tag)\"") }
        for field in fields { line(field) }
        line("Connection: ", keepsAlive ? "keep-alive" : "close")
        line("Cache-Control: no-store")
        line("Content-Security-Policy: ", policy)
        line("X-Content-Type-Options: nosniff")
        line("Referrer-Policy: no-referrer")
        line("Cross-Origin-Resource-Policy: same-origin")
        // Otherwise nginx would buffer the events.
        if type == .events { line("X-Accel-Buffering: no") }
        if status == .serviceUnavailable { line("Retry-After: 1") }
        if status == .unsupportedMediaType { line("Accept-Encoding: identity") }
        line("")
        return Array(head.utf8)
    }
}

/// An event for a browser's `EventSource` (HTML Living Standard, §9.2).
package enum ServerSentEvent: Hashable, Sendable {
    /// A named event with its data.
    case event(String, data: String)

    /// A line that clients ignore.
    case comment

    /// The bytes of the event; each line of its data is a field of its own.
    package var bytes: [UInt8] {
        switch self {
        case .comment: Array(":\n\n".utf8)
        case .event(let name, let data):
            Array(("event: \(name)\n" + Self.fields(of: data) + "\n").utf8)
        }
    }

    private static func fields(of data: String) -> String {
        data.split(omittingEmptySubsequences: false) { $0 == "\n" || $0 == "\r" || $0 == "\r\n" }
            .map { "data: \($0)\n" }.joined()
    }
}
