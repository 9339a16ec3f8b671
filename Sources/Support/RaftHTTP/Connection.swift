internal import Raft

/// The state machine of a single HTTP connection, which holds its buffers and deadlines but does no
/// I/O.
///
/// A connection handles one request at a time. Pipelined requests stay in the parser's buffer until
/// the previous response has been sent.
struct Connection: Sendable {
    /// What the connection is currently doing.
    ///
    /// Each `from` value is the time at which the phase began.
    enum Phase: Hashable, Sendable {
        /// The connection is waiting for a request, or for the rest of one.
        case reading
        /// A complete request is waiting for the server's response.
        case waiting(Request)
        /// A response is being sent.
        ///
        /// If `closes` is true, the connection is closed afterwards.
        case sending(closes: Bool, from: Instant)
        /// The connection carries server-sent events until it is closed.
        case streaming(from: Instant)
        /// The last response has been sent, and any further input is read and discarded.
        ///
        /// Closing the socket right away could reset the connection before the client has read the
        /// response.
        case lingering(from: Instant)
        case closed
    }

    let client: ClientIdentity

    /// The value for the `Date` header of the next response.
    ///
    /// It is `nil` if the server has no wall clock.
    var date: String?

    private(set) var phase = Phase.reading
    private var parser: RequestParser
    private var limits: Limits { parser.limits }

    /// The bytes to write to the socket next.
    private(set) var output: ArraySlice<UInt8> = []

    /// A large response body, which is sent after `output`.
    ///
    /// The body is shared instead of being copied into `output`. It is therefore in memory only
    /// once, even if many clients request it and then read nothing.
    private var pendingBody: ArraySlice<UInt8> = []

    /// When the connection last made progress, for example by starting a request or sending some
    /// bytes.
    private(set) var lastActivityTime: Instant

    /// How many more input bytes may be discarded after the last response.
    ///
    /// The connection closes when this allowance is used up.
    private var remainingLingerBytes: Int

    /// Whether the first bytes of the next request have arrived.
    private var hasPartialRequest = false

    /// Whether the client has closed its sending side of the connection.
    private var hasInputEnded = false

    init(of client: ClientIdentity, _ limits: Limits, at now: Instant) {
        self.client = client
        parser = RequestParser(limits)
        remainingLingerBytes = limits.lingerBytes
        lastActivityTime = now
    }

    /// When the connection times out unless it makes progress first.
    ///
    /// It is `nil` if no timeout applies in the current phase.
    var deadline: Instant? {
        switch phase {
        case .reading:
            lastActivityTime + (hasPartialRequest ? limits.requestTimeout : limits.idleTimeout)
        case .sending(_, let begin):
            min(lastActivityTime + limits.stalledSendTimeout, begin + limits.responseTimeout)
        case .streaming: output.isEmpty ? nil : lastActivityTime + limits.stalledSendTimeout
        case .lingering(let begin): begin + limits.lingerTimeout
        case .waiting, .closed: nil
        }
    }

    /// A connection's deadline, and whether it is waiting for a response or streaming events.
    ///
    /// `HTTPServer` keeps an index of these values, so that it does not have to scan every
    /// connection.
    struct SchedulingStatus {
        var deadline: Instant?
        var isWaiting = false
        var isStreaming = false
    }

    var schedulingStatus: SchedulingStatus {
        var traits = SchedulingStatus()
        traits.deadline = deadline
        traits.isStreaming = streamingSince != nil
        if case .waiting = phase { traits.isWaiting = true }
        return traits
    }

    /// How important it is to keep this connection when the server has to evict one.
    ///
    /// Finished connections have the lowest priority. Event streams and requests that are waiting
    /// for a response have the highest.
    var retentionPriority: Int {
        switch phase {
        case .lingering, .closed: 0
        case .reading, .sending: 1
        case .waiting, .streaming: 2
        }
    }

    /// Whether the last response has been sent, and the connection is only waiting for the client
    /// to close its side.
    var isLingering: Bool {
        if case .lingering = phase { true } else { false }
    }

    /// The request that is waiting for a response, or `nil` if there is none.
    var request: Request? { if case .waiting(let request) = phase { request } else { nil } }

    /// When the connection became an event stream, or `nil` if it is not one.
    var streamingSince: Instant? {
        guard case .streaming(let begin) = phase else { return nil }
        return begin
    }

    // MARK: Receiving

    /// Whether the server should read more bytes from the socket.
    ///
    /// Reading stops while the buffer is full of pipelined requests, which slows down a client that
    /// does not wait for its responses.
    var wantsBytes: Bool {
        switch phase {
        case .waiting, .sending(closes: false, from: _): !hasInputEnded && !parser.isFull
        case .reading, .sending(closes: true, from: _), .streaming, .lingering, .closed:
            !hasInputEnded
        }
    }

    mutating func receive(_ bytes: [UInt8], at now: Instant) {
        switch phase {
        case .reading:
            parser.append(bytes)
            parseNextRequest(at: now)
        case .waiting, .sending(closes: false, from: _):
            guard !parser.isFull else { return phase = .closed }
            parser.append(bytes)
        case .lingering:
            remainingLingerBytes -= bytes.count
            if remainingLingerBytes < 0 { phase = .closed }
        case .sending(closes: true, from: _), .streaming, .closed: break
        }
    }

    /// Records that the client has closed its sending side.
    ///
    /// The client still gets the responses to the requests that it has already sent.
    mutating func receiveEndOfInput() {
        hasInputEnded = true
        switch phase {
        case .reading, .streaming, .lingering: phase = .closed
        case .waiting, .sending, .closed: break
        }
    }

    private mutating func parseNextRequest(at now: Instant) {
        if parser.hasPartialRequest, !hasPartialRequest {
            hasPartialRequest = true
            lastActivityTime = now
        }
        switch parser.next() {
        case .incomplete:
            if parser.takePending100Continue() {
                output += "HTTP/1.1 100 Continue\r\n\r\n".utf8
            }
            if hasInputEnded { phase = .closed }
        case .request(let request):
            hasPartialRequest = false
            phase = .waiting(request)
        case .refused(let status): refuse(status, at: now)
        }
    }

    /// Sends an error response to an invalid or incomplete request, and closes the connection
    /// afterwards.
    private mutating func refuse(_ status: Status, at now: Instant) {
        queueResponse(
            limits.errorResponse(status, to: parser.method),
            for: parser.method == .head ? .head : .get,
            of: parser.path, keepsAlive: false)
        phase = .sending(closes: true, from: now)
        lastActivityTime = now
    }

    /// The number of received bytes that the connection is buffering.
    var receivedBytes: Int { parser.bufferedBytes }

    /// The number of response bytes that have not been sent yet.
    var unsentBytes: Int { output.count + pendingBody.count }

    /// Rejects the current request with status 503, because the server's receive buffers are full.
    ///
    /// If the connection is not reading a request, it is simply closed.
    mutating func refuseForLackOfMemory(at now: Instant) {
        guard phase == .reading else { return phase = .closed }
        parser.refuse(with: .serviceUnavailable)
        refuse(.serviceUnavailable, at: now)
    }

    /// Handles a timeout by rejecting a partial request with status 408, or otherwise by closing
    /// the connection.
    mutating func handleTimeout(at now: Instant) {
        if phase == .reading, hasPartialRequest {
            refuse(.requestTimeout, at: now)
        } else {
            phase = .closed
        }
    }

    mutating func evict() { phase = .closed }

    // MARK: Sending

    /// The size in bytes at which a response body counts as large.
    ///
    /// A large body is shared instead of being copied into the output buffer.
    private static let largeBodyBytes = 1 << 14

    mutating func respond(_ response: Response, at now: Instant) {
        guard let request else { return }
        let mayHaveMoreRequests = !hasInputEnded || parser.hasPartialRequest
        let keepsAlive = request.keepsAlive && mayHaveMoreRequests
        queueResponse(response, for: request.method, of: request.path, keepsAlive: keepsAlive)
        phase = .sending(closes: !keepsAlive, from: now)
        lastActivityTime = now
    }

    /// Queues a response for sending.
    ///
    /// A short body is appended to the headers, so that they leave in the same packet.
    private mutating func queueResponse(
        _ response: Response, for method: Request.Method, of path: String?, keepsAlive: Bool
    ) {
        let allowed = path.flatMap(limits.allowedMethodsForPath) ?? limits.methods
        output += response.encodeHead(
            for: method, allowing: allowed, keepsAlive: keepsAlive, date: date)
        guard method != .head, method != .options, response.status.hasContent else { return }
        if response.body.count < Self.largeBodyBytes {
            output += response.body
        } else {
            pendingBody = response.body[...]
        }
    }

    /// Responds to the waiting request with an endless stream of server-sent events.
    ///
    /// A HEAD request gets only the headers.
    mutating func beginStream(at now: Instant) {
        guard let request else { return }
        let response = Response(.ok, .events, "")
        guard request.method != .options else { return respond(response, at: now) }
        output += response.encodeHead(date: date, keepsAlive: false, fields: [])
        lastActivityTime = now
        phase = request.method == .get ? .streaming(from: now) : .sending(closes: true, from: now)
    }

    /// Queues the bytes of an event, and disconnects a client that has fallen too far behind.
    mutating func sendEvent(_ bytes: [UInt8], at now: Instant) {
        guard streamingSince != nil else { return }
        if output.isEmpty { lastActivityTime = now }
        output += bytes
        if output.count > limits.streamBacklogBytes { phase = .closed }
    }

    /// Removes the bytes that were just sent from the output buffer.
    ///
    /// Once the response is complete, the connection moves on to its next phase.
    mutating func didSend(_ count: Int, at now: Instant) {
        output.removeFirst(count)
        if output.isEmpty {
            output = pendingBody
            pendingBody = []
        }
        lastActivityTime = now
        guard output.isEmpty, case .sending(let closes, _) = phase else { return }
        if closes {
            phase = hasInputEnded ? .closed : .lingering(from: now)
        } else {
            phase = .reading
            parseNextRequest(at: now)
        }
    }
}
