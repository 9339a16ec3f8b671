internal import Raft

/// One connection, as a value: its requests, its responses and its deadlines.
struct Connection: Sendable {
    enum Phase: Hashable, Sendable {
        /// It waits for the rest of a request, or for the next one.
        case reading
        /// Its request waits for a response.
        case waiting(Request)
        /// The client still has to take the response; if `closes`, the connection then ends.
        case sending(closes: Bool, from: Instant)
        /// It sends events until it is closed.
        case streaming(from: Instant)
        /// Everything is sent; what the client still sends is read and ignored.
        case ending(from: Instant)
        case closed
    }

    let client: Client

    /// The value of `Date` in the next response; `nil` if there is no clock.
    var date: String?

    private(set) var phase = Phase.reading
    private var parser: RequestParser
    private var limits: Limits { parser.limits }

    /// The bytes to send next.
    private(set) var output: ArraySlice<UInt8> = []

    /// A long body that follows the output.
    ///
    /// It is not copied. So it is in memory once, however many clients ask for it and read nothing.
    private var body: ArraySlice<UInt8> = []

    /// When the client was last active: it began a request, or took some bytes.
    private(set) var since: Instant

    /// The number of bytes that the connection still reads and discards before it closes.
    private var endingBytes: Int

    /// Whether the request that is being read has begun.
    private var hasBegun = false

    /// Whether the client will send nothing more.
    private var hasEnded = false

    init(of client: Client, _ limits: Limits, at now: Instant) {
        self.client = client
        parser = RequestParser(limits)
        endingBytes = limits.endingBytes
        since = now
    }

    /// When to close it, if nothing happens before.
    var deadline: Instant? {
        switch phase {
        case .reading: since + (hasBegun ? limits.requestTime : limits.idleTime)
        case .sending(_, let begin):
            min(since + limits.sendingTime, begin + limits.responseTime)
        case .streaming: output.isEmpty ? nil : since + limits.sendingTime
        case .ending(let begin): begin + limits.endingTime
        case .waiting, .closed: nil
        }
    }

    /// The facts by which a server finds a connection.
    struct Traits {
        var deadline: Instant?
        var isWaiting = false
        var isStreaming = false
    }

    var traits: Traits {
        var traits = Traits()
        traits.deadline = deadline
        traits.isStreaming = streamingSince != nil
        if case .waiting = phase { traits.isWaiting = true }
        return traits
    }

    /// Eviction order: finished connections first; streams and requests that are being answered
    /// last.
    var worth: Int {
        switch phase {
        case .ending, .closed: 0
        case .reading, .sending: 1
        case .waiting, .streaming: 2
        }
    }

    /// Whether everything is sent, so that it is closed as soon as the client has seen that.
    var isEnding: Bool {
        if case .ending = phase { true } else { false }
    }

    /// The request that waits for a response, if any.
    var request: Request? { if case .waiting(let request) = phase { request } else { nil } }

    /// When it began to send events; `nil` if it sends none.
    var streamingSince: Instant? {
        guard case .streaming(let begin) = phase else { return nil }
        return begin
    }

    // MARK: Receiving

    /// Whether to read more; a client that does not wait for responses has to wait for this.
    var wantsBytes: Bool {
        switch phase {
        case .waiting, .sending(closes: false, from: _): !hasEnded && !parser.isFull
        case .reading, .sending(closes: true, from: _), .streaming, .ending, .closed: !hasEnded
        }
    }

    mutating func receive(_ bytes: [UInt8], at now: Instant) {
        switch phase {
        case .reading:
            parser.append(bytes)
            read(at: now)
        case .waiting, .sending(closes: false, from: _):
            guard !parser.isFull else { return phase = .closed }
            parser.append(bytes)
        case .ending:
            endingBytes -= bytes.count
            if endingBytes < 0 { phase = .closed }
        case .sending(closes: true, from: _), .streaming, .closed: break
        }
    }

    /// Notes that the client sends nothing more; it still gets the responses to its requests.
    mutating func end() {
        hasEnded = true
        switch phase {
        case .reading, .streaming, .ending: phase = .closed
        case .waiting, .sending, .closed: break
        }
    }

    private mutating func read(at now: Instant) {
        if parser.hasBegun, !hasBegun {
            hasBegun = true
            since = now
        }
        switch parser.next() {
        case .incomplete:
            if parser.takeConsent() { output += "HTTP/1.1 100 Continue\r\n\r\n".utf8 }
            if hasEnded { phase = .closed }
        case .request(let request):
            hasBegun = false
            phase = .waiting(request)
        case .refused(let status): refuse(status, at: now)
        }
    }

    /// Rejects a request that is invalid or incomplete, and then closes the connection.
    private mutating func refuse(_ status: Status, at now: Instant) {
        send(
            limits.refusal(status, parser.method), for: parser.method == .head ? .head : .get,
            of: parser.path, keepsAlive: false)
        phase = .sending(closes: true, from: now)
        since = now
    }

    /// How many bytes of requests it holds.
    var receivedBytes: Int { parser.heldBytes }

    /// How many bytes of responses it holds.
    var unsentBytes: Int { output.count + body.count }

    /// Rejects a request that there is no room for.
    mutating func refuseForRoom(at now: Instant) {
        guard phase == .reading else { return phase = .closed }
        parser.refuse(with: .serviceUnavailable)
        refuse(.serviceUnavailable, at: now)
    }

    /// Rejects an incomplete request, or closes the connection, because the time is up.
    mutating func expire(at now: Instant) {
        if phase == .reading, hasBegun {
            refuse(.requestTimeout, at: now)
        } else {
            phase = .closed
        }
    }

    mutating func evict() { phase = .closed }

    // MARK: Sending

    /// The shortest body that is not copied, in bytes.
    private static let longBody = 1 << 14

    mutating func respond(_ response: Response, at now: Instant) {
        guard let request else { return }
        let keepsAlive = request.keepsAlive && (!hasEnded || parser.hasBegun)
        send(response, for: request.method, of: request.path, keepsAlive: keepsAlive)
        phase = .sending(closes: !keepsAlive, from: now)
        since = now
    }

    /// Queues a response; a short body leaves with its head, in one packet.
    private mutating func send(
        _ response: Response, for method: Request.Method, of path: String?, keepsAlive: Bool
    ) {
        let allowed = path.flatMap(limits.methodsOfPath) ?? limits.methods
        output += response.head(for: method, of: allowed, keepsAlive: keepsAlive, date: date)
        guard method != .head, method != .options, response.status.hasContent else { return }
        if response.body.count < Self.longBody {
            output += response.body
        } else {
            body = response.body[...]
        }
    }

    /// Begins a stream of events, which has no end; a HEAD request gets only the head.
    mutating func beginStream(at now: Instant) {
        guard let request else { return }
        let response = Response(.ok, .events, "")
        guard request.method != .options else { return respond(response, at: now) }
        output += response.head(date, keepsAlive: false, [])
        since = now
        phase = request.method == .get ? .streaming(from: now) : .sending(closes: true, from: now)
    }

    mutating func stream(_ bytes: [UInt8], at now: Instant) {
        guard streamingSince != nil else { return }
        if output.isEmpty { since = now }
        output += bytes
        if output.count > limits.streamBytes { phase = .closed }
    }

    /// Notes that the client has taken this many bytes.
    mutating func noteSent(_ count: Int, at now: Instant) {
        output.removeFirst(count)
        if output.isEmpty {
            output = body
            body = []
        }
        since = now
        guard output.isEmpty, case .sending(let closes, _) = phase else { return }
        phase = !closes ? .reading : hasEnded ? .closed : .ending(from: now)
        if phase == .reading { read(at: now) }
    }
}
