/// The lines of a request before the empty one.
struct Head {
    let request: Request
    let framing: ContentParser.Framing

    /// Whether the client sends the content only when it is told to go on (RFC 9110, §10.1.1).
    let awaitsConsent: Bool

    init(_ lines: [ArraySlice<UInt8>], _ limits: Limits) throws(Status) {
        let line = try RequestLine(lines[0])
        var fields = Fields()
        for field in lines.dropFirst() { try fields.take(field) }
        try fields.check(isHTTP11: line.isHTTP11)
        let method = try line.method(among: limits.methods)
        var request = Request(
            method, path: line.path, host: line.host ?? fields.host,
            keepsAlive: fields.keepsAlive ?? line.isHTTP11)
        request.query = line.query
        request.ifMatch = fields.values["if-match"]
        request.ifNoneMatch = fields.values["if-none-match"]
        request.contentRange = fields.values["content-range"]
        request.contentEncoding = fields.values["content-encoding"]
        self.request = request
        framing = try fields.framing(limits)
        awaitsConsent = fields.expectsContinue && line.isHTTP11
    }

    /// The path in the first line of a request; `nil` if that line is invalid.
    static func path(in line: ArraySlice<UInt8>) -> String? { try? RequestLine(line).path }
}

/// "method SP request-target SP HTTP-version" (RFC 9112, §3).
private struct RequestLine {
    let path: String

    /// The part after the first question mark.
    let query: String?

    /// The host of a target in absolute-form: "a server MUST ignore the received Host header field
    /// (if any) and instead use the host information of the request-target" (RFC 9112, §3.2.2).
    let host: String?

    let isHTTP11: Bool

    private let method: String

    init(_ line: ArraySlice<UInt8>) throws(Status) {
        guard let first = line.firstIndex(of: .space), line[..<first].isToken,
            let second = line[(first + 1)...].firstIndex(of: .space)
        else { throw .badRequest }
        isHTTP11 = try Self.isHTTP11(line[(second + 1)...])
        method = line[..<first].text
        (host, path, query) = try Self.parts(
            of: line[(first + 1)..<second], isAboutServer: method == "OPTIONS")
    }

    /// The method, if it is one of these.
    ///
    /// One that "is unrecognized or not implemented" gets 501, one that is known "but not allowed
    /// for the target resource" 405 (RFC 9110, §9.1).
    func method(among allowed: [Request.Method]) throws(Status) -> Request.Method {
        let known = Request.Method(rawValue: method)
        if let known, allowed.contains(known) { return known }
        let isStandard = known != nil || ["CONNECT", "TRACE", "PATCH"].contains(method)
        throw isStandard ? .methodNotAllowed : .notImplemented
    }

    /// Whether this is HTTP/1.1, or a later version with the same first digit, which is processed
    /// like it (RFC 9110, §2.5).
    private static func isHTTP11(_ version: ArraySlice<UInt8>) throws(Status) -> Bool {
        let version = Array(version)
        guard version.count == 8, version.starts(with: "HTTP/".utf8), version[5].isDigit,
            version[6] == UInt8(ascii: "."), version[7].isDigit
        else { throw .badRequest }
        guard version[5] == UInt8(ascii: "1") else { throw .versionNotSupported }
        return version[7] != UInt8(ascii: "0")
    }

    /// Parses a target in origin-form, or in the absolute-form for proxies, which "a server MUST
    /// accept" (RFC 9112, §3.2.2).
    ///
    /// The target `*` is valid only for a method that may ask about the server itself.
    private static func parts(
        of target: ArraySlice<UInt8>, isAboutServer: Bool
    ) throws(Status) -> (host: String?, path: String, query: String?) {
        if isAboutServer, target.elementsEqual("*".utf8) { return (nil, "*", nil) }
        guard target.allSatisfy({ (0x21...0x7E).contains($0) && $0 != UInt8(ascii: "#") })
        else { throw .badRequest }
        var rest = target
        var host = String?.none
        let scheme = "http://".utf8
        if target.starts(with: scheme) {
            let authority = target.dropFirst(scheme.count).prefix { $0 != UInt8(ascii: "/") }
            host = try authority.host()
            // "An 'http' URI with an empty host identifier" is none (RFC 9110, §4.2.1).
            guard host?.isEmpty == false else { throw .badRequest }
            rest = target[authority.endIndex...]
        }
        guard rest.first == UInt8(ascii: "/") else { throw .badRequest }
        let path = rest.prefix { $0 != UInt8(ascii: "?") }
        let query = rest.dropFirst(path.count)
        return (host, path.text, query.isEmpty ? nil : query.dropFirst().text)
    }
}

/// The fields of a request that this server uses.
private struct Fields {
    /// Whether `Connection` asks to keep the connection; `nil` if it does not say.
    private(set) var keepsAlive: Bool?

    private(set) var host: String?

    /// The values of the fields that a request passes on, by their names.
    private(set) var values: [String: String] = [:]

    private(set) var expectsContinue = false

    private var hosts = 0

    /// The values of `Content-Length` and of `Transfer-Encoding`.
    private var (lengths, codings): ([String], [String]) = ([], [])

    /// "field-name ":" OWS field-value OWS" (RFC 9112, §5); a line that continues the previous
    /// value is rejected, and so is a space before the colon.
    mutating func take(_ line: ArraySlice<UInt8>) throws(Status) {
        guard let colon = line.firstIndex(of: .colon), line[..<colon].isToken else {
            throw .badRequest
        }
        let value = line[(colon + 1)...].trimmed
        guard value.allSatisfy({ $0 == .tab || $0 >= .space && $0 != 0x7F }) else {
            throw .badRequest
        }
        guard let name = Self.names.first(where: line[..<colon].spells) else { return }
        try take(name, value.text)
    }

    private static let names = [
        "host", "content-length", "connection", "transfer-encoding", "if-match", "if-none-match",
        "content-range", "content-encoding", "expect",
    ]

    private mutating func take(_ name: String, _ value: String) throws(Status) {
        switch name {
        case "host":
            host = try ArraySlice(value.utf8).host()
            hosts += 1
        case "connection":
            for option in value.lowercased().split(separator: ",") {
                switch option.filter({ $0 != " " && $0 != "\t" }) {
                case "close": keepsAlive = false
                case "keep-alive": keepsAlive = keepsAlive ?? true
                default: continue
                }
            }
        case "content-length": lengths.append(value)
        case "transfer-encoding": codings.append(value.lowercased())
        case "if-match", "if-none-match", "content-range", "content-encoding":
            // Several lines of one field are one list (RFC 9110, §5.3).
            values[name] = values[name].map { "\($0), \(value)" } ?? value
        case "expect": expectsContinue = value.lowercased() == "100-continue"
        default: return
        }
    }

    /// "A server MUST respond with a 400 … to any HTTP/1.1 request message that lacks a Host header
    /// field and to any request message that contains more than one" (RFC 9112, §3.2).
    func check(isHTTP11: Bool) throws(Status) {
        guard hosts == 1 || hosts == 0 && !isHTTP11 else { throw .badRequest }
    }

    /// How the end of the content is found.
    ///
    /// The status is 400 if the length is unclear, and 501 for "a transfer coding it does not
    /// understand" (RFC 9112, §6.1 and §6.3).
    func framing(_ limits: Limits) throws(Status) -> ContentParser.Framing {
        let isClear = lengths.count + codings.count <= 1
        guard isClear, lengths.allSatisfy({ !$0.isEmpty && $0.utf8.allSatisfy(\.isDigit) }) else {
            throw .badRequest
        }
        guard codings.allSatisfy({ $0 == "chunked" }) else { throw .notImplemented }
        guard codings.isEmpty || limits.contentBytes > 0 else { throw .contentTooLarge }
        if !codings.isEmpty { return .chunks }
        let length = lengths.first.map { Int($0) ?? .max } ?? 0
        guard length <= limits.contentBytes else { throw .contentTooLarge }
        return .length(length)
    }
}
