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
        self.init(status, .text, status.hasContent ? status.text + "\n" : "")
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
        var head: [UInt8] = []
        head.reserveCapacity(512)
        head.addLine("HTTP/1.1 ", status.text)
        if let date { head.addLine("Date: ", date) }
        if status.hasContent { head.addLine("Content-Type: ", type.rawValue) }
        if let tag { head.addLine("ETag: ", "\"\(tag)\"") }
        for field in fields { head.addLine("", field) }
        head.addLine("Connection: ", keepsAlive ? "keep-alive" : "close")
        head.addLine("Cache-Control: no-store")
        // These fields protect content from other pages.
        if status.hasContent {
            head.addLine("Content-Security-Policy: ", policy)
            head.addLine("X-Content-Type-Options: nosniff")
            head.addLine("Referrer-Policy: no-referrer")
            head.addLine("Cross-Origin-Resource-Policy: same-origin")
        }
        // Otherwise nginx would buffer the events.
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
    /// The number and the reason, such as `200 OK`.
    fileprivate var text: String { String(rawValue) + " " + reason }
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
