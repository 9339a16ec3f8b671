/// Reads requests from the bytes of one connection, as they come in (RFC 9112).
///
/// It is strict: it rejects everything that could be understood in two ways. After a rejection it
/// reads nothing more, because it is unclear where the next request begins. Never traps, whatever
/// the input.
package struct RequestParser: Sendable {
    /// The result of an attempt to read a request.
    package enum Outcome: Hashable, Sendable {
        /// The request is not complete.
        case incomplete
        /// A request; the bytes after it are kept for later.
        case request(Request)
        /// The request is rejected with this status, and the connection has to be closed.
        case refused(Status)
    }

    let limits: Limits
    private var buffer: [UInt8] = []
    private var refusal: (status: Status, method: Request.Method?, path: String?)?

    /// How far the buffer was searched for the end of the line that begins at `lineStart`.
    private var searched = 0
    private var lineStart = 0
    private var lines: [Range<Int>] = []

    /// A request whose content is being read.
    private var pending: (request: Request, content: ContentParser)?

    /// Whether the client waits for `100 Continue` before it sends the content.
    private var awaitsConsent = false

    package init(_ limits: Limits = Limits()) { self.limits = limits }

    /// Whether a request has begun.
    package var hasBegun: Bool { !buffer.isEmpty || pending != nil }

    /// The method of the request that is being read, or was rejected; `nil` if it is not known.
    var method: Request.Method? {
        if let refusal { return refusal.method }
        if let pending { return pending.request.method }
        let start = buffer[(lines.first?.lowerBound ?? lineStart)...]
        return Request.Method.allCases.first { start.starts(with: "\($0.rawValue) ".utf8) }
    }

    /// The path of that request; `nil` if it is not known.
    var path: String? {
        if let refusal { return refusal.path }
        return pending?.request.path ?? lines.first.flatMap { Head.path(in: buffer[$0]) }
    }

    /// Whether enough of the next requests has arrived, while an earlier one is being answered.
    var isFull: Bool { buffer.count > limits.headBytes }

    /// How many bytes of requests it holds.
    var heldBytes: Int { buffer.count + (pending?.content.heldBytes ?? 0) }

    /// Drops everything, and reads nothing more.
    mutating func refuse(with status: Status) {
        refusal = (status, method, path)
        buffer = []
        pending = nil
    }

    /// Whether to send `100 Continue`; true only once.
    mutating func takeConsent() -> Bool {
        defer { awaitsConsent = false }
        return awaitsConsent && refusal == nil
    }

    /// Adds bytes; after a rejection, they are dropped.
    package mutating func append(_ bytes: [UInt8]) {
        if refusal == nil { buffer += bytes }
    }

    /// The next request, if it is complete.
    package mutating func next() -> Outcome {
        if let refusal { return .refused(refusal.status) }
        do throws(Status) {
            if pending != nil { return try takeContent() }
            while try takeLine() {
                guard let last = lines.last, last.isEmpty else { continue }
                if lines.count == 1 {
                    // "A server … SHOULD ignore at least one empty line … prior to the
                    // request-line" (RFC 9112, §2.2).
                    guard last.lowerBound == 0 else { throw .badRequest }
                    lines = []
                    continue
                }
                try takeHead()
                return try takeContent()
            }
            return .incomplete
        } catch {
            refuse(with: error)
            return .refused(error)
        }
    }

    /// Takes a line; false if none is complete (only CR LF ends a line).
    private mutating func takeLine() throws(Status) -> Bool {
        while searched < buffer.count {
            let byte = buffer[searched]
            searched += 1
            // "A server that receives a request-target longer than any URI it wishes to parse MUST
            // respond with a 414" (RFC 9112, §3).
            guard searched <= limits.headBytes else {
                throw lines.isEmpty ? .uriTooLong : .headerFieldsTooLarge
            }
            guard byte == .lineFeed else { continue }
            let end = searched - 2
            guard end >= lineStart, buffer[end] == .carriageReturn else {
                throw .badRequest
            }
            lines.append(lineStart..<end)
            lineStart = searched
            guard lines.count <= limits.fields + 2 else { throw .headerFieldsTooLarge }
            return true
        }
        return false
    }

    private mutating func takeHead() throws(Status) {
        let head = try Head(lines.dropLast().map { buffer[$0] }, limits)
        buffer.removeFirst(searched)
        searched = 0
        lineStart = 0
        lines.removeAll(keepingCapacity: true)
        awaitsConsent = head.awaitsConsent && buffer.isEmpty && head.framing != .length(0)
        pending = (head.request, ContentParser(head.framing, atMost: limits.contentBytes))
    }

    private mutating func takeContent() throws(Status) -> Outcome {
        guard let taken = try pending?.content.take(buffer[...]) else { return .incomplete }
        buffer.removeFirst(taken.count)
        guard taken.isComplete, var whole = pending.take() else { return .incomplete }
        whole.request.content = whole.content.content
        return .request(whole.request)
    }
}
