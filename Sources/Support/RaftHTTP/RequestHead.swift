internal import RaftText

/// The parsed request line and header fields of an HTTP request.
struct RequestHead {
    let request: Request
    let framing: ContentParser.Framing

    /// Whether the client waits for `100 Continue` before it sends the body (RFC 9110, §10.1.1).
    let expectsContinue: Bool

    init(_ lines: [ArraySlice<UInt8>], _ limits: Limits) throws(Status) {
        let line = try RequestLine(lines[0])
        var fields = HeaderFields()
        for field in lines.dropFirst() { try fields.parseLine(field) }
        try fields.validateHost(isHTTP11: line.isHTTP11)
        let method = try line.method(among: limits.methods)
        let authority = line.authority ?? fields.authority
        var request = Request(
            method, path: line.path, host: authority?.host,
            keepsAlive: fields.keepsAlive ?? line.isHTTP11)
        request.port = authority?.port
        request.query = line.query
        request.ifMatch = fields.values["if-match"]
        request.ifNoneMatch = fields.values["if-none-match"]
        request.contentRange = fields.values["content-range"]
        request.contentEncoding = fields.values["content-encoding"]
        request.origin = fields.values["origin"]
        request.authorization = fields.values["authorization"]
        self.request = request
        framing = try fields.framing(limits)
        expectsContinue = fields.expectsContinue && line.isHTTP11
    }

    /// Returns the path in a request line, or `nil` if the line is invalid.
    static func path(in line: ArraySlice<UInt8>) -> String? { try? RequestLine(line).path }
}

/// The first line of a request, which has the form "method SP request-target SP HTTP-version" (RFC
/// 9112, §3).
private struct RequestLine {
    let path: String

    /// The query string, which follows the first question mark.
    ///
    /// It is `nil` if the target has no question mark.
    let query: String?

    /// The host in the request target, or `nil` unless the target is an absolute URL.
    ///
    /// For such a target, "a server MUST ignore the received Host header field (if any) and instead
    /// use the host information of the request-target" (RFC 9112, §3.2.2).
    let authority: Authority?

    let isHTTP11: Bool

    private let method: String

    init(_ line: ArraySlice<UInt8>) throws(Status) {
        guard let first = line.firstIndex(of: .space), line[..<first].isToken,
            let second = line[(first + 1)...].firstIndex(of: .space)
        else { throw .badRequest }
        isHTTP11 = try Self.isHTTP11(line[(second + 1)...])
        method = line[..<first].text
        let target = try Self.parseTarget(
            line[(first + 1)..<second], allowsAsterisk: method == "OPTIONS")
        authority = target.authority
        path = target.path
        query = target.query
    }

    /// Returns the request's method, or throws if the method is not among those allowed.
    ///
    /// A method that "is unrecognized or not implemented" gets status 501. A method that is known
    /// "but not allowed for the target resource" gets status 405 (RFC 9110, §9.1).
    func method(among allowed: [Request.Method]) throws(Status) -> Request.Method {
        let known = Request.Method(rawValue: method)
        if let known, allowed.contains(known) { return known }
        let isStandard = known != nil || ["CONNECT", "TRACE", "PATCH"].contains(method)
        throw isStandard ? .methodNotAllowed : .notImplemented
    }

    /// Returns whether a version is HTTP/1.1 or a later 1.x version, which is processed in the same
    /// way (RFC 9110, §2.5).
    private static func isHTTP11(_ version: ArraySlice<UInt8>) throws(Status) -> Bool {
        let version = Array(version)
        guard version.count == 8, version.starts(with: "HTTP/".utf8), version[5].isDigit,
            version[6] == UInt8(ascii: "."), version[7].isDigit
        else { throw .badRequest }
        guard version[5] == UInt8(ascii: "1") else { throw .versionNotSupported }
        return version[7] != UInt8(ascii: "0")
    }

    /// Splits a request target into its host, path and query.
    ///
    /// The target is either a path or an absolute URL. The absolute form is meant for proxies, but
    /// "a server MUST accept" it (RFC 9112, §3.2.2). If `allowsAsterisk` is true, the target may
    /// also be `*`, which means the server as a whole.
    private static func parseTarget(
        _ target: ArraySlice<UInt8>, allowsAsterisk: Bool
    ) throws(Status) -> (authority: Authority?, path: String, query: String?) {
        if allowsAsterisk, target.elementsEqual("*".utf8) { return (nil, "*", nil) }
        guard target.allSatisfy({ (0x21...0x7E).contains($0) && $0 != UInt8(ascii: "#") })
        else { throw .badRequest }
        var rest = target
        var authority = Authority?.none
        let scheme = "http://".utf8
        if target.starts(with: scheme) {
            let bytes = target.dropFirst(scheme.count).prefix { $0 != UInt8(ascii: "/") }
            authority = try bytes.parseAuthority()
            // "An 'http' URI with an empty host identifier" is invalid (RFC 9110, §4.2.1).
            guard authority?.host.isEmpty == false else { throw .badRequest }
            rest = target[bytes.endIndex...]
        }
        guard rest.first == UInt8(ascii: "/") else { throw .badRequest }
        let path = rest.prefix { $0 != UInt8(ascii: "?") }
        let query = rest.dropFirst(path.count)
        return (authority, path.text, query.isEmpty ? nil : query.dropFirst().text)
    }
}

/// Collects the request headers that this server needs, and ignores all others.
private struct HeaderFields {
    /// Whether the `Connection` header asks to keep the connection open.
    ///
    /// It is `nil` if the request does not say.
    private(set) var keepsAlive: Bool?

    private(set) var authority: Authority?

    /// The header values to copy into the `Request`, keyed by lowercase header name.
    private(set) var values: [String: String] = [:]

    private(set) var expectsContinue = false

    private var hostFieldCount = 0

    /// The value of each `Content-Length` field in the request.
    private var contentLengths: [String] = []

    /// The value of each `Transfer-Encoding` field in the request.
    private var transferEncodings: [String] = []

    /// Parses a header line of the form "field-name ":" OWS field-value OWS" (RFC 9112, §5).
    ///
    /// A line that continues the previous value is rejected, and so is a space before the colon.
    mutating func parseLine(_ line: ArraySlice<UInt8>) throws(Status) {
        guard let colon = line.firstIndex(of: .colon), line[..<colon].isToken else {
            throw .badRequest
        }
        let value = line[(colon + 1)...].trimmed
        let hasControlCharacter = value.contains { byte in
            let isControl = byte < .space || byte == 0x7F
            return isControl && byte != .tab
        }
        guard !hasControlCharacter else { throw .badRequest }
        guard let name = Self.knownNames.first(where: line[..<colon].equalsIgnoringCase) else {
            return
        }
        try addField(named: name, value: value.text)
    }

    private static let knownNames = [
        "host", "content-length", "connection", "transfer-encoding", "if-match", "if-none-match",
        "content-range", "content-encoding", "expect", "origin", "authorization",
    ]

    private mutating func addField(named name: String, value: String) throws(Status) {
        switch name {
        case "host":
            authority = try ArraySlice(value.utf8).parseAuthority()
            hostFieldCount += 1
        case "connection":
            for option in value.lowercased().split(separator: ",") {
                switch option.filter({ $0 != " " && $0 != "\t" }) {
                case "close": keepsAlive = false
                case "keep-alive": keepsAlive = keepsAlive ?? true
                default: continue
                }
            }
        case "content-length": contentLengths.append(value)
        case "transfer-encoding": transferEncodings.append(value.lowercased())
        case "expect": expectsContinue = value.lowercased() == "100-continue"
        default:
            // Several lines with the same field name form one comma-separated list (RFC 9110,
            // §5.3).
            values[name] = values[name].map { "\($0), \(value)" } ?? value
        }
    }

    /// Checks that the request has the right number of `Host` fields.
    ///
    /// "A server MUST respond with a 400 … to any HTTP/1.1 request message that lacks a Host header
    /// field and to any request message that contains more than one" (RFC 9112, §3.2).
    func validateHost(isHTTP11: Bool) throws(Status) {
        let isValid = isHTTP11 ? hostFieldCount == 1 : hostFieldCount <= 1
        guard isValid else { throw .badRequest }
    }

    /// Determines how the request marks the end of its body.
    ///
    /// The request is rejected with status 400 if its length is ambiguous, and with 501 if the
    /// server gets "a transfer coding it does not understand" (RFC 9112, §6.1 and §6.3).
    func framing(_ limits: Limits) throws(Status) -> ContentParser.Framing {
        let isUnambiguous = contentLengths.count + transferEncodings.count <= 1
        guard isUnambiguous,
            contentLengths.allSatisfy({ !$0.isEmpty && $0.utf8.allSatisfy(\.isDigit) })
        else { throw .badRequest }
        guard transferEncodings.allSatisfy({ $0 == "chunked" }) else { throw .notImplemented }
        guard transferEncodings.isEmpty || limits.contentBytes > 0 else { throw .contentTooLarge }
        if !transferEncodings.isEmpty { return .chunks }
        let length = contentLengths.first.map { Int($0) ?? .max } ?? 0
        guard length <= limits.contentBytes else { throw .contentTooLarge }
        return .length(length)
    }
}
