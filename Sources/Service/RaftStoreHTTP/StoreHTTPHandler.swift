package import RaftHTTP
package import Raft
package import RaftServer
package import RaftService
package import RaftStore

/// The HTTP interface through which the service reads and changes the store during one term of
/// leadership.
///
/// The handler does no I/O. Its caller owns the Unix socket and the clock, and drives it in a loop:
///
/// 1. ``parseWaitingRequests(at:isFromCommand:)`` parses the new HTTP requests, and returns the
///    proposals and reads to pass to `ServiceServer`.
/// 2. ``respondWithStoreResults(_:from:at:)`` turns the server's results into HTTP responses.
/// 3. ``advance(to:)`` handles the requests that have timed out.
/// 4. ``takeAnsweredConnections()`` tells the caller which connections have a response to send.
///
/// Every change carries the handler's term, so the service of a former leader cannot change
/// anything. A standby (a service that has no lease yet) gets a handler without a term. It may only
/// read this peer's possibly stale copy of the store, until its `POST /lead` is granted.
///
/// The store decides whether a change succeeds when it applies the change's log entry. If the
/// leader does not accept the change into its log, the error is "busy", and the client may retry.
/// If the outcome is not known, the error is "unknown".
package struct StoreHTTPHandler: Sendable {
    /// The HTTP server, which holds the state of the client connections.
    package var server = HTTPServer(.store)

    /// The term to which all changes through this handler are restricted.
    ///
    /// It is `nil` for a standby whose request to lead has not been granted yet.
    package internal(set) var term: Term?

    /// The number that identifies the standby's run, or zero if the service was not started as a
    /// standby.
    let run: UInt64
    /// Whether `ServiceServer` has been told that the standby's request to lead is waiting.
    var hasReportedLeadRequest = false

    /// Whether a `POST /lead` request has arrived since the last call of `respondToLeadRequests`.
    var hasNewLeadRequest = false

    /// Whether the client on each connection is a process of the service, keyed by connection
    /// number.
    ///
    /// Only connections that have asked to lead are looked up. The result is cached because the
    /// lookup is slow.
    private var isFromCommandCache: [Int: Bool] = [:]

    /// The requests that have not been answered yet, keyed by connection number.
    var requests: [Int: PendingStoreRequest] = [:]

    /// The connection of each proposed change that has no result yet, keyed by the proposal's
    /// ticket.
    private var connectionsByTicket: [UInt64: Int] = [:]

    private var lastTicket: UInt64 = 0

    /// The store's revision when the handler last checked whether any long poll can be answered.
    private var lastCheckedRevision = LogIndex.zero

    /// The connections that have been given a response since the last call of
    /// ``takeAnsweredConnections()``.
    private var answeredConnections: [Int] = []

    /// The key listings whose clients have disconnected since the last call of
    /// ``parseWaitingRequests(at:isFromCommand:)``.
    private var withdrawnListings: [HTTPKeyListingRequest] = []

    /// How long a request waits for a result from the leader before it fails.
    static let leaderTimeout = Duration.seconds(10)

    /// The maximum number of body bytes to parse in one iteration of the event loop, so that the
    /// JSON parser does not delay heartbeats.
    ///
    /// A single larger request is still parsed as a whole.
    private static let maximumBytesPerIteration = 1 << 17

    /// The number of unsent response bytes above which further key listings are rejected as busy.
    private static let maximumUnsentBytes = 1 << 24

    /// The number of waiting connections above which a short wait for a change ends at once.
    ///
    /// Any further `raftctl get --watch` then polls. If these commands kept all 256 connections,
    /// they would evict those of the writers.
    private static let crowdedConnections = 224

    /// Creates the handler for a service that runs under the lease of this term.
    package init(in term: Term) {
        self.term = term
        run = 0
    }

    /// Creates the handler for a standby, which is a service that has no lease yet.
    ///
    /// `run` identifies the standby's run, and is its start time in microseconds. The handler
    /// numbers its requests (tickets) upwards from that value. So a late result for an earlier run
    /// in the same term cannot be mistaken for one of this run.
    package init(standby run: UInt64) {
        self.run = run
        lastTicket = run
    }

    /// The time at which the handler needs to run again even if no data arrives, or `nil` if it has
    /// nothing scheduled.
    package var deadline: Instant? {
        if hasWorkDue { return .zero }
        return requests.values.reduce(server.deadline) { first, request in
            request.deadline.map { min(first ?? $0, $0) } ?? first
        }
    }

    /// Whether `parseWaitingRequests` has work to do, such as a new request or a change to propose
    /// again.
    private var hasWorkDue: Bool {
        if hasLeadStateChanged { return true }
        if !withdrawnListings.isEmpty || requests.values.contains(where: \.needsReadTicket) {
            return true
        }
        return server.waitingConnections.contains { requests[$0]?.isRetry ?? true }
    }

    // MARK: Requests

    /// Parses the HTTP requests that have arrived, and returns the proposals and reads that they
    /// call for.
    ///
    /// An invalid request gets its error response at once.
    ///
    /// - Parameters:
    ///   - now: The current time.
    ///   - isFromCommand: Returns whether the client on a connection is a process of the service,
    ///     which the guard process has started.
    /// - Returns: The inputs for this peer's `ServiceServer`.
    package mutating func parseWaitingRequests(
        at now: Instant, isFromCommand: (Int) -> Bool = { _ in false }
    ) -> [ServiceInput] {
        var inputs = withdrawnListings.map(ServiceInput.withdrawn)
        withdrawnListings = []
        let readTicket = lastTicket + 1
        var hasReads = assignTicketToQueuedReads(readTicket)
        var bytes = 0
        lastTicket = readTicket
        for number in server.waitingConnections where requests[number]?.isRetry ?? true {
            guard let request = server.waitingRequest(on: number) else { continue }
            guard bytes == 0 || bytes + request.content.count <= Self.maximumBytesPerIteration
            else { break }
            bytes += request.content.count
            if case .retry(let write, let until)? = requests[number] {
                inputs.append(propose(write, for: number, until: until))
                continue
            }
            if let refusal = Response(refusingContentOf: request) {
                queueResponse(refusal, to: number, at: now)
                continue
            }
            do throws(StoreProblem) {
                guard request.path != Self.leadPath else {
                    let isFromService = isFromCommandCache[number] ?? isFromCommand(number)
                    isFromCommandCache[number] = isFromService
                    try acceptRequestToLead(
                        request, onConnection: number, isFromCommand: isFromService)
                    continue
                }
                switch try HTTPStoreRequest(request) {
                case .read(let read):
                    requests[number] = .read(
                        read, ticket: readTicket, until: now + Self.leaderTimeout)
                    hasReads = true
                case .change(let write):
                    guard term != nil else { throw .standby }
                    if let problem = self.transaction(for: write).problem { throw problem }
                    inputs.append(propose(write, for: number, until: now + Self.leaderTimeout))
                }
            } catch {
                queueResponse(Response(error), to: number, at: now)
            }
        }
        // A single confirmation from the leader serves all reads.
        if hasReads {
            inputs.append(term == nil ? .readStale(ticket: readTicket) : .read(ticket: readTicket))
        }
        return inputs + takeLeadRequestUpdates()
    }

    /// Returns the transaction for a write, restricted to this handler's term.
    ///
    /// The transaction needs no idempotency token, because a stream socket delivers nothing twice.
    private func transaction(for write: HTTPStoreRequest.WriteRequest) -> StoreTransaction {
        StoreTransaction(term: term, conditions: write.conditions, changes: write.changes)
    }

    private mutating func propose(
        _ write: HTTPStoreRequest.WriteRequest, for number: Int, until: Instant
    )
        -> ServiceInput
    {
        lastTicket += 1
        connectionsByTicket[lastTicket] = number
        requests[number] = .change(write, ticket: lastTicket, until: until)
        return .command(transaction(for: write).encoded, ticket: lastTicket)
    }

    /// Assigns the ticket to every read that needs a new confirmation from the leader.
    ///
    /// Returns whether there were any such reads.
    private mutating func assignTicketToQueuedReads(_ ticket: UInt64) -> Bool {
        guard requests.values.contains(where: \.needsReadTicket) else { return false }
        let queued = pendingReads(withTicket: nil)
        for (number, read) in queued {
            requests[number] = .read(
                read, ticket: ticket, until: requests[number]?.deadline ?? .zero)
        }
        return !queued.isEmpty
    }

    // MARK: Responses

    /// Responds to the clients whose changes or reads have a result, and to those whose awaited
    /// change has happened.
    ///
    /// - Parameters:
    ///   - results: The results from this peer's `ServiceServer`.
    ///   - store: The current state of the store.
    ///   - now: The current time.
    /// - Returns: The requests for key listings, whose results must be passed to
    ///   ``sendListings(_:at:)``.
    package mutating func respondWithStoreResults(
        _ results: [ClientResponse], from store: Store, at now: Instant
    ) -> [ServiceInput] {
        var inputs: [ServiceInput] = []
        for result in results {
            switch result.outcome {
            case .applied(_, let response):
                completeWriteRequest(
                    result.ticket, StoreOutcome(response), orFailWith: .unknown, at: now)
            case .unknown: completeWriteRequest(result.ticket, nil, orFailWith: .unknown, at: now)
            case .refused, .busy:
                completeWriteRequest(result.ticket, nil, orFailWith: .busy, at: now)
                for (number, _) in pendingReads(withTicket: result.ticket) {
                    queueResponse(
                        Response(term == nil ? .catchingUp : .fenced), to: number, at: now)
                }
            case .readable:
                for (number, read) in pendingReads(withTicket: result.ticket) {
                    if let list = serveRead(read, to: number, from: store, at: now) {
                        inputs.append(list)
                    }
                }
            }
        }
        guard store.revision != lastCheckedRevision else { return inputs }
        lastCheckedRevision = store.revision
        for number in server.waitingConnections {
            guard case .watch(let read, _)? = requests[number], read.isReady(in: store) else {
                continue
            }
            if let list = serveRead(read, to: number, from: store, at: now) { inputs.append(list) }
        }
        return inputs
    }

    /// Sends the client the outcome of the change with this ticket, or `problem` if `outcome` is
    /// `nil`.
    ///
    /// After a revision conflict, the request's `If-Match` and `If-None-Match` headers may allow
    /// another attempt. The change is then queued for a retry instead.
    private mutating func completeWriteRequest(
        _ ticket: UInt64, _ outcome: StoreOutcome?, orFailWith problem: StoreProblem,
        at now: Instant
    ) {
        guard let number = connectionsByTicket.removeValue(forKey: ticket),
            case .change(let write, ticket, let until)? = requests[number]
        else { return }
        guard let outcome else { return queueResponse(Response(problem), to: number, at: now) }
        if let retry = write.nextAttempt(after: outcome) {
            requests[number] = .retry(retry, until: until)
        } else {
            queueResponse(Response(outcome, to: write.style), to: number, at: now)
        }
    }

    /// Returns the pending reads that have this ticket, each with its connection number.
    private func pendingReads(withTicket ticket: UInt64?) -> [(Int, HTTPStoreRequest.ReadRequest)] {
        server.waitingConnections.compactMap { number in
            guard case .read(let read, ticket, _)? = requests[number] else { return nil }
            return (number, read)
        }
    }

    /// Responds to a read that the leader has confirmed.
    ///
    /// A long poll keeps waiting if its data has not changed. A long key listing is slow, and is
    /// produced on another thread.
    ///
    /// - Returns: The input that asks `ServiceServer` for a key listing, or `nil` if none is
    ///   needed.
    private mutating func serveRead(
        _ read: HTTPStoreRequest.ReadRequest, to number: Int, from store: Store, at now: Instant
    ) -> ServiceInput? {
        guard read.isReady(in: store) else {
            requests[number] = .watch(read, until: now + read.wait)
            let isCrowded = server.waitingConnections.count > Self.crowdedConnections
            if read.wait == .zero || isCrowded && read.wait <= StoreRequest.waitForChange {
                queueResponse(Response(unchanged: read), to: number, at: now)
            }
            return nil
        }
        switch read.target {
        case .value(let key):
            queueResponse(Response(key, in: store, for: read), to: number, at: now)
            return nil
        case .listing(let prefix, let withValues):
            if let response = read.preconditions.responseInsteadOfListing {
                queueResponse(response, to: number, at: now)
                return nil
            }
            lastTicket += 1
            let listing = HTTPKeyListingRequest(
                .keys(withPrefix: prefix, hasValues: withValues), in: term ?? .zero,
                ticket: lastTicket,
                prefixWithSpaces: read.nameWithSpaces)
            guard store.isListingShort(of: prefix, hasValues: withValues) else {
                requests[number] = .listing(listing)
                return .list(listing)
            }
            queueResponse(Response(.ok, .json, listing.json(from: store)), to: number, at: now)
            return nil
        }
    }

    /// Sends finished key listings to their clients.
    ///
    /// A client gets "busy" instead if too many bytes are still queued for slow clients.
    package mutating func sendListings(_ listings: [FinishedKeyListing], at now: Instant) {
        for listing in listings {
            for case (let number, .listing(listing.request)) in requests {
                let hasRoom = server.unsentBytes <= Self.maximumUnsentBytes
                queueResponse(
                    hasRoom ? Response(.ok, .json, listing.json) : Response(.busy), to: number,
                    isStale: listing.request.isStale, at: now)
            }
        }
    }

    /// Queues the response to a connection's request.
    ///
    /// While the client is a standby without a term, every response carries the header `Raft-Stale:
    /// true`.
    mutating func queueResponse(
        _ response: Response, to number: Int, isStale: Bool = false, at now: Instant
    ) {
        var response = response
        if isStale || term == nil { response.fields.append("Raft-Stale: true") }
        requests[number] = nil
        answeredConnections.append(number)
        server.respond(response, to: number, at: now)
    }

    /// Returns the connections that have been given a response since the last call, and so have
    /// data to send.
    package mutating func takeAnsweredConnections() -> [Int] {
        defer { answeredConnections = [] }
        return answeredConnections
    }

    // MARK: Timeouts and closing

    /// Handles the requests and connections that have timed out.
    package mutating func advance(to now: Instant) {
        server.advance(to: now)
        let late = requests.filter { $0.value.deadline.map { $0 <= now } ?? false }
        for (number, request) in late.sortedByConnection {
            switch request {
            case .change: queueResponse(Response(.unknown), to: number, at: now)
            case .read: queueResponse(Response(.stalled), to: number, at: now)
            case .retry: queueResponse(Response(.busy), to: number, at: now)
            case .watch(var read, _):
                // Responding that nothing has changed is a read like any other. The leader must
                // confirm it, because another peer may have taken over.
                read.wait = .zero
                requests[number] = .read(read, ticket: nil, until: now + Self.leaderTimeout)
            case .listing, .lead: break
            }
        }
    }

    /// Discards the state of a connection that has been closed.
    package mutating func removeConnection(_ number: Int) {
        if case .listing(let listing)? = requests.removeValue(forKey: number) {
            withdrawnListings.append(listing)
        }
        isFromCommandCache[number] = nil
        server.removeConnection(number)
    }

    /// Responds to every open request with an error, because this peer's leadership or the
    /// standby's run has ended.
    package mutating func failAllRequests(at now: Instant) {
        for number in server.waitingConnections {
            switch requests[number] {
            case .change: queueResponse(Response(.unknown), to: number, at: now)
            case .read, .watch, .listing: queueResponse(Response(.fenced), to: number, at: now)
            case .lead: queueResponse(Response(.askedToEnd), to: number, at: now)
            case .retry, nil: queueResponse(Response(.busy), to: number, at: now)
            }
        }
    }
}
