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

    private let limits: Limits
    private var buffer: [UInt8] = []
    private var refusal: Refusal?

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

    /// Whether the request that is being read, or was rejected, is a HEAD, as far as it has
    /// arrived.
    var isHead: Bool {
        refusal.map(\.isHead) ?? pending.map { $0.request.method == .head } ?? begins("HEAD ")
    }

    private func begins(_ text: String) -> Bool {
        buffer[(lines.first?.lowerBound ?? lineStart)...].starts(with: text.utf8)
    }

    /// Whether enough of the next requests has arrived, while an earlier one is being answered.
    var isFull: Bool { buffer.count > limits.headBytes }

    /// How many bytes of requests it holds.
    var heldBytes: Int { buffer.count + (pending?.content.heldBytes ?? 0) }

    /// Drops everything, and reads nothing more.
    mutating func giveUp() {
        refusal = Refusal(.serviceUnavailable, isHead: isHead)
        (buffer, pending) = ([], nil)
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
        do throws(Refusal) {
            if pending != nil { return try takeContent() }
            while try takeLine() {
                guard let last = lines.last, last.isEmpty else { continue }
                if lines.count == 1 {
                    // "A server … SHOULD ignore at least one empty line … prior to the
                    // request-line" (RFC 9112, §2.2).
                    guard last.lowerBound == 0 else { throw Refusal(.badRequest) }
                    lines = []
                    continue
                }
                try takeHead()
                return try takeContent()
            }
            return .incomplete
        } catch {
            refusal = Refusal(error.status, isHead: isHead)
            (buffer, pending) = ([], nil)
            return .refused(error.status)
        }
    }

    /// Takes a line; false if none is complete (only CR LF ends a line).
    private mutating func takeLine() throws(Refusal) -> Bool {
        while searched < buffer.count {
            let byte = buffer[searched]
            searched += 1
            // "A server that receives a request-target longer than any URI it wishes to parse MUST
            // respond with a 414" (RFC 9112, §3).
            guard searched <= limits.headBytes else {
                throw Refusal(lines.isEmpty ? .uriTooLong : .headerFieldsTooLarge)
            }
            guard byte == .lineFeed else { continue }
            let end = searched - 2
            guard end >= lineStart, buffer[end] == .carriageReturn else {
                throw Refusal(.badRequest)
            }
            lines.append(lineStart..<end)
            lineStart = searched
            guard lines.count <= limits.fields + 2 else { throw Refusal(.headerFieldsTooLarge) }
            return true
        }
        return false
    }

    private mutating func takeHead() throws(Refusal) {
        let head = Head(lines.dropLast().map { buffer[$0] })
        let (request, framing, awaitsConsent) = try head.request(limits)
        buffer.removeFirst(searched)
        (searched, lineStart, lines) = (0, 0, [])
        self.awaitsConsent = awaitsConsent && buffer.isEmpty && framing != .length(0)
        pending = (request, ContentParser(framing, atMost: limits.contentBytes))
    }

    private mutating func takeContent() throws(Refusal) -> Outcome {
        guard var (request, content) = pending.take() else { return .incomplete }
        let (count, isComplete) = try content.take(buffer[...])
        buffer.removeFirst(count)
        guard isComplete else {
            pending = (request, content)
            return .incomplete
        }
        request.content = content.content
        return .request(request)
    }
}

/// Why a request is rejected.
struct Refusal: Error {
    let status: Status

    /// Whether the request was a HEAD, whose response has no body.
    let isHead: Bool

    init(_ status: Status, isHead: Bool = false) {
        self.status = status
        self.isHead = isHead
    }
}
