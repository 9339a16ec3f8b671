internal import Raft
internal import RaftServer
internal import RaftStore
internal import RaftWire

/// Reassembles store requests that arrive in datagrams, and keeps their responses for clients that
/// retry.
///
/// Clients such as `raftctl` split a long request into pieces, and fetch a long response piece by
/// piece. When a request is complete, `handleDatagram` gives it a ticket and returns it to
/// `StoreRequestHandler`, which later hands in the result with `completeRequest` or
/// `failRequest`.
///
/// Every datagram carries the number of its request, so a repeated datagram does not execute the
/// request again. A request is forgotten 5 s after its last datagram, or earlier if its space is
/// needed. If the client then starts over, the store itself recognizes a transaction that it has
/// already applied.
struct StoreDatagramHandler: Hashable, Sendable {
    /// The maximum number of requests that are tracked at the same time.
    static let maximumRequests = 256
    /// The maximum total size of all tracked requests and responses, in bytes.
    static let maximumBytes = 16 << 20

    /// How long a request is remembered after its last datagram.
    static let retention = Duration.seconds(5)

    /// How long a multi-datagram response is protected from eviction after the client's last
    /// datagram.
    ///
    /// After that time, the response may be evicted to make space for other requests.
    fileprivate static let minimumRetention = Duration.seconds(1)

    /// What the caller must do after a datagram has been handled.
    enum Action: Hashable {
        /// Send this reply to the client.
        case reply(StoreReply)
        /// Execute this complete request, and hand in its result under this ticket.
        case execute(StoreRequest, ticket: UInt64)
    }

    /// A client's request that is being received, is being executed, or has been answered.
    fileprivate struct TrackedRequest: Hashable {
        let number: UInt64
        var lastDatagramTime: Instant
        var state: RequestProgress
        /// The source of the latest datagram, which gets the response because the client's earlier
        /// port may be closed.
        var client: ReplyRecipient

        enum RequestProgress: Hashable {
            case incomplete(PayloadAssembler)
            case executing(StoreRequest, ticket: UInt64)
            case answered([UInt8])
            /// The leadership ended during the request, so it is unknown whether a change took
            /// effect.
            case undecided
        }
    }

    /// The tracked requests, ordered by the time of their last datagram, with the oldest first.
    private var requests: [TrackedRequest] = []
    private var lastTicket: UInt64 = 0

    /// The time at which the oldest request expires, or `nil` if there are no requests.
    var deadline: Instant? { requests.first.map { $0.lastDatagramTime + Self.retention } }

    /// Forgets the requests whose clients have been silent for longer than `retention`.
    mutating func removeExpiredRequests(at now: Instant) {
        while let deadline, deadline <= now { requests.removeFirst() }
    }

    /// Handles a datagram that carries a piece of a request or asks for a piece of its response.
    ///
    /// If `refusal` is not `nil`, it is the reply to any new request. Requests that are already
    /// being tracked are still served.
    mutating func handleDatagram(
        _ datagram: StoreDatagram, from client: ReplyRecipient,
        rejectingNewRequestsWith refusal: StoreReply?,
        at now: Instant
    ) -> Action {
        var request: TrackedRequest
        if let known = requests.firstIndex(where: { $0.number == datagram.requestID }) {
            request = requests.remove(at: known)
        } else {
            // A request is remembered for longer than its client repeats it, so this request is
            // new.
            guard case .request(let piece) = datagram.operation else {
                return .reply(.unknownRequest)
            }
            if let refusal { return .reply(refusal) }
            guard piece.totalBytes <= Applier.longestCommand else {
                return .reply(
                    .response(PayloadPiece(of: StoreResponse.notUnderstood.encoded, at: 0)))
            }
            guard makeRoom(for: piece.totalBytes, at: now) else { return .reply(.busy) }
            request = TrackedRequest(
                number: datagram.requestID, lastDatagramTime: now,
                state: .incomplete(PayloadAssembler(totalBytes: piece.totalBytes)), client: client)
        }
        request.lastDatagramTime = now
        request.client = client
        defer { requests.append(request) }
        return advanceRequest(&request, with: datagram.operation)
    }

    /// Adds a datagram's content to a tracked request, and returns what the caller must do next.
    private mutating func advanceRequest(
        _ request: inout TrackedRequest, with part: StoreDatagram.PieceOperation
    ) -> Action {
        switch (request.state, part) {
        case (.incomplete(var pieces), .request(let piece)):
            // While the state still refers to the pieces, adding one would copy all of them.
            request.state = .undecided
            pieces.add(piece)
            request.state = .incomplete(pieces)
            guard let payload = pieces.payload else { return .reply(.incomplete) }
            guard let decoded = StoreRequest(payload) else {
                request.state = .answered(StoreResponse.notUnderstood.encoded)
                return advanceRequest(&request, with: part)
            }
            lastTicket += 1
            request.state = .executing(decoded, ticket: lastTicket)
            return .execute(decoded, ticket: lastTicket)
        case (.incomplete, .response): return .reply(.incomplete)
        case (.executing, _): return .reply(.pending)
        case (.answered(let response), .request):
            return .reply(.response(PayloadPiece(of: response, at: 0)))
        case (.answered(let response), .response(let from)):
            guard from < response.count else { return .reply(.unknownRequest) }
            return .reply(.response(PayloadPiece(of: response, at: from)))
        case (.undecided, _): return .reply(.undecided)
        }
    }

    /// Returns the request that is being executed under this ticket, or `nil` if it has been
    /// forgotten.
    func request(withTicket ticket: UInt64) -> StoreRequest? {
        guard let index = index(ofTicket: ticket),
            case .executing(let request, _) = requests[index].state
        else { return nil }
        return request
    }

    /// Returns whether a request may wait for its key to change, and still leave room for writers.
    ///
    /// Otherwise, its client is told at once that the key is unchanged, and so it polls.
    func hasRoomToWait(at now: Instant) -> Bool {
        requests.count { !$0.isEvictable(at: now) } <= Self.maximumRequests / 2
    }

    /// Stores the encoded response to a request, and returns the reply to send to the waiting
    /// client.
    ///
    /// The reply carries the first piece of the response, or is `busy` if there is no space for a
    /// long response. Returns `nil` if the request has been forgotten.
    mutating func completeRequest(
        with bytes: [UInt8], ticket: UInt64, at now: Instant
    ) -> (client: ReplyRecipient, report: StoreReply)? {
        // The outcome of a change fits into one piece, so its client always learns it.
        guard bytes.count <= Limits.pieceBytes || makeRoom(for: bytes.count, at: now) else {
            return failRequest(ticket, with: .busy)
        }
        guard let index = index(ofTicket: ticket) else { return nil }
        requests[index].state = .answered(bytes)
        return (requests[index].client, .response(PayloadPiece(of: bytes, at: 0)))
    }

    /// Marks a request as failed, and returns the error reply to send to its client.
    ///
    /// Returns `nil` if the request has been forgotten.
    mutating func failRequest(
        _ ticket: UInt64, with reply: StoreReply
    ) -> (client: ReplyRecipient, report: StoreReply)? {
        guard let index = index(ofTicket: ticket) else { return nil }
        let client = requests[index].client
        if reply == .undecided {
            requests[index].state = .undecided
        } else {
            requests.remove(at: index)
        }
        return (client, reply)
    }

    private func index(ofTicket ticket: UInt64) -> Int? {
        requests.firstIndex { if case .executing(_, ticket) = $0.state { true } else { false } }
    }

    /// Evicts finished requests until there is space for this many more bytes, and returns whether
    /// that succeeded.
    private mutating func makeRoom(for bytes: Int, at now: Instant) -> Bool {
        var held = requests.reduce(bytes) { $0 + $1.bytes }
        while requests.count >= Self.maximumRequests || held > Self.maximumBytes {
            guard let index = requests.firstIndex(where: { $0.isEvictable(at: now) }) else {
                return false
            }
            held -= requests.remove(at: index).bytes
        }
        return true
    }
}

extension StoreDatagramHandler.TrackedRequest {
    /// The number of bytes that this request counts against the handler's memory limit.
    fileprivate var bytes: Int {
        switch state {
        case .incomplete(let pieces): pieces.totalBytes
        case .answered(let response): response.count
        case .executing, .undecided: 0
        }
    }

    /// Returns whether this request may be forgotten to make space for others.
    ///
    /// A finished request may be forgotten once its client has most likely received the whole
    /// response.
    fileprivate func isEvictable(at now: Instant) -> Bool {
        switch state {
        case .incomplete, .executing: false
        case .answered(let response):
            response.count <= Limits.pieceBytes
                || lastDatagramTime + StoreDatagramHandler.minimumRetention <= now
        case .undecided: true
        }
    }
}
