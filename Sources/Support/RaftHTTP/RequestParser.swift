/// An incremental parser for the HTTP requests on one connection (RFC 9112).
///
/// The parser is strict, and rejects anything that could be interpreted in two ways. After an error
/// it parses nothing more, because it cannot know where the next request begins. It never traps,
/// whatever the input.
package struct RequestParser: Sendable {
    /// The result of an attempt to read a request.
    package enum ParseResult: Hashable, Sendable {
        /// More bytes are needed to complete the request.
        case incomplete
        /// A complete request was parsed.
        ///
        /// Any bytes after it are kept for the next request.
        case request(Request)
        /// The request is rejected with this status, and the connection has to be closed.
        case refused(Status)
    }

    let limits: Limits
    private var buffer: [UInt8] = []
    /// The error that stopped the parser, together with what was known about the rejected request.
    ///
    /// It is `nil` if there has been no error.
    private var refusal: (status: Status, method: Request.Method?, path: String?)?

    /// How far the buffer has been scanned for the end of the line that begins at `lineStart`.
    private var scanPosition = 0
    private var lineStart = 0
    private var lines: [Range<Int>] = []

    /// The request whose head has been parsed and whose body is still being read, or `nil` if there
    /// is none.
    private var pending: (request: Request, content: ContentParser)?

    /// Whether the client is waiting for `100 Continue` before it sends the body.
    private var expectsContinue = false

    package init(_ limits: Limits = Limits()) { self.limits = limits }

    /// Whether any bytes of the next request have arrived.
    package var hasPartialRequest: Bool { !buffer.isEmpty || pending != nil }

    /// The method of the request that is being parsed or was rejected.
    ///
    /// It is `nil` if the method is not known.
    var method: Request.Method? {
        if let refusal { return refusal.method }
        if let pending { return pending.request.method }
        let start = buffer[(lines.first?.lowerBound ?? lineStart)...]
        return Request.Method.allCases.first { start.starts(with: "\($0.rawValue) ".utf8) }
    }

    /// The path of the request that is being parsed or was rejected.
    ///
    /// It is `nil` if the path is not known.
    var path: String? {
        if let refusal { return refusal.path }
        return pending?.request.path ?? lines.first.flatMap { RequestHead.path(in: buffer[$0]) }
    }

    /// Whether the buffer is full of pipelined requests.
    ///
    /// The server should then stop reading until it has responded to the current request.
    var isFull: Bool { buffer.count > limits.headBytes }

    /// The number of request bytes that the parser is buffering.
    var bufferedBytes: Int { buffer.count + (pending?.content.bufferedBytes ?? 0) }

    /// Rejects the current request, discards the buffered input, and ignores all further input.
    mutating func refuse(with status: Status) {
        refusal = (status, method, path)
        buffer = []
        pending = nil
    }

    /// Returns whether the server should send `100 Continue` now.
    ///
    /// The result is true at most once for each request.
    mutating func takePending100Continue() -> Bool {
        defer { expectsContinue = false }
        return expectsContinue && refusal == nil
    }

    /// Adds received bytes to the buffer, unless a request has been rejected.
    package mutating func append(_ bytes: [UInt8]) {
        if refusal == nil { buffer += bytes }
    }

    /// Parses the next request from the buffered bytes.
    package mutating func next() -> ParseResult {
        if let refusal { return .refused(refusal.status) }
        do throws(Status) {
            if pending != nil { return try parseContent() }
            while try scanLine() {
                guard let last = lines.last, last.isEmpty else { continue }
                if lines.count == 1 {
                    // "A server … SHOULD ignore at least one empty line … prior to the
                    // request-line" (RFC 9112, §2.2).
                    guard last.lowerBound == 0 else { throw .badRequest }
                    lines = []
                    continue
                }
                try parseHead()
                return try parseContent()
            }
            return .incomplete
        } catch {
            refuse(with: error)
            return .refused(error)
        }
    }

    /// Scans for the end of the next line, and returns whether a complete line was found.
    ///
    /// A line must end with CR LF.
    private mutating func scanLine() throws(Status) -> Bool {
        while scanPosition < buffer.count {
            let byte = buffer[scanPosition]
            scanPosition += 1
            // "A server that receives a request-target longer than any URI it wishes to parse MUST
            // respond with a 414" (RFC 9112, §3).
            guard scanPosition <= limits.headBytes else {
                throw lines.isEmpty ? .uriTooLong : .headerFieldsTooLarge
            }
            guard byte == .lineFeed else { continue }
            let end = scanPosition - 2
            guard end >= lineStart, buffer[end] == .carriageReturn else {
                throw .badRequest
            }
            lines.append(lineStart..<end)
            lineStart = scanPosition
            guard lines.count <= limits.maximumHeaderFields + 2 else { throw .headerFieldsTooLarge }
            return true
        }
        return false
    }

    private mutating func parseHead() throws(Status) {
        let head = try RequestHead(lines.dropLast().map { buffer[$0] }, limits)
        buffer.removeFirst(scanPosition)
        scanPosition = 0
        lineStart = 0
        lines.removeAll(keepingCapacity: true)
        expectsContinue = head.expectsContinue && buffer.isEmpty && head.framing != .length(0)
        pending = (head.request, ContentParser(head.framing, atMost: limits.contentBytes))
    }

    private mutating func parseContent() throws(Status) -> ParseResult {
        guard let taken = try pending?.content.consumeBodyBytes(buffer[...]) else {
            return .incomplete
        }
        buffer.removeFirst(taken.count)
        guard taken.isComplete, var whole = pending.take() else { return .incomplete }
        whole.request.content = whole.content.content
        return .request(whole.request)
    }
}
