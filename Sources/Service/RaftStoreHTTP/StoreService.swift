package import RaftHTTP
package import Raft
package import RaftServer
package import RaftService
package import RaftStore

/// The HTTP interface of the store for one leadership: turns requests into commands and reads, and
/// answers into responses.
///
/// It is a value: the caller owns the sockets and the clock.
///
/// Only an applied entry can reject a change for good. If the leader does not accept a change, the
/// error is "busy"; if the outcome is not known, it is "unknown".
package struct StoreService: Sendable {
    /// The connections.
    package var server = HTTPServer(.store)

    /// The term of the leadership, to which all changes belong; `nil` until a standby is answered.
    package internal(set) var term: Term?

    /// The run of the standby that this socket belongs to, and whether the server knows that it asks.
    let run: UInt64
    var isAsking = false

    /// Whether a question to lead has come since the server last gave its answer.
    var hasNewQuestion = false

    /// Whether the clients that have asked to lead belong to the command; finding that out is slow.
    private var askers: [Int: Bool] = [:]

    /// The requests that are being answered, by their connections.
    var requests: [Int: PendingRequest] = [:]

    /// The connections whose commands have no answer yet, by their tickets.
    private var commands: [UInt64: Int] = [:]

    private var lastTicket: UInt64 = 0

    /// The store's revision at the last look at the clients that wait for a change.
    private var seen = LogIndex.zero

    /// The connections that were answered since the last call of ``takeAnswered()``.
    private var answered: [Int] = []

    /// The listings whose clients have left since the last call of ``takeRequests(at:)``.
    private var withdrawn: [SocketListing] = []

    /// How long the leader may take to answer.
    static let patience = Duration.seconds(10)

    /// The most bytes of content to parse in one turn, unless a single request has more: heartbeats
    /// must not wait for the JSON parser.
    private static let bytesPerTurn = 1 << 17

    /// The most bytes that may wait for clients before listings are rejected.
    private static let unsentBytes = 1 << 24

    package init(in term: Term) {
        self.term = term
        run = 0
    }

    /// The service for a standby.
    ///
    /// Its tickets begin at the number of its run, which is a time in microseconds. So a late answer
    /// for an earlier run in the same term matches none of them.
    package init(standby run: UInt64) {
        self.run = run
        lastTicket = run
    }

    /// When to go on even if nothing comes in.
    package var deadline: Instant? {
        if hasNews { return .zero }
        return requests.values.reduce(server.deadline) { first, request in
            request.until.map { min(first ?? $0, $0) } ?? first
        }
    }

    /// Whether there is a new request, or one that can go on.
    private var hasNews: Bool {
        if hasQuestionChanged { return true }
        if !withdrawn.isEmpty || requests.values.contains(where: \.isUnasked) { return true }
        return server.waitingNumbers.contains { requests[$0]?.isRetry ?? true }
    }

    // MARK: Requests

    /// Takes the new requests.
    ///
    /// - Parameters:
    ///   - now: The time.
    ///   - isFromCommand: Whether the guard has started the client of a connection.
    /// - Returns: The inputs for this peer's server.
    package mutating func takeRequests(
        at now: Instant, isFromCommand: (Int) -> Bool = { _ in false }
    ) -> [ServiceInput] {
        var inputs = withdrawn.map(ServiceInput.withdrawn)
        withdrawn = []
        let readTicket = lastTicket + 1
        var hasReads = takeQueuedReads(readTicket)
        var bytes = 0
        lastTicket = readTicket
        for number in server.waitingNumbers where requests[number]?.isRetry ?? true {
            guard let request = server.request(of: number) else { continue }
            guard bytes == 0 || bytes + request.content.count <= Self.bytesPerTurn else { break }
            bytes += request.content.count
            if case .retry(let edit, let until)? = requests[number] {
                inputs.append(propose(edit, for: number, until: until))
                continue
            }
            if let refusal = Response(refusingContentOf: request) {
                respond(refusal, to: number, at: now)
                continue
            }
            do throws(StoreProblem) {
                guard request.path != Self.leadPath else {
                    let isOwn = askers[number] ?? isFromCommand(number)
                    askers[number] = isOwn
                    try takeQuestion(request, of: number, isFromCommand: isOwn)
                    continue
                }
                switch try HTTPStoreRequest(request) {
                case .read(let read):
                    requests[number] = .read(
                        read, ticket: readTicket, until: now + Self.patience)
                    hasReads = true
                case .change(let edit):
                    guard term != nil else { throw .standby }
                    if let problem = self.request(for: edit).problem { throw problem }
                    inputs.append(propose(edit, for: number, until: now + Self.patience))
                }
            } catch {
                respond(Response(error), to: number, at: now)
            }
        }
        // A single question to the leader serves all reads.
        if hasReads {
            inputs.append(term == nil ? .readStale(ticket: readTicket) : .read(ticket: readTicket))
        }
        return inputs + takeQuestionNews()
    }

    /// The request needs no identity, because a stream delivers nothing twice.
    private func request(for edit: HTTPStoreRequest.Write) -> StoreTransaction {
        StoreTransaction(term: term, conditions: edit.conditions, changes: edit.changes)
    }

    private mutating func propose(_ edit: HTTPStoreRequest.Write, for number: Int, until: Instant)
        -> ServiceInput
    {
        lastTicket += 1
        commands[lastTicket] = number
        requests[number] = .change(edit, ticket: lastTicket, until: until)
        return .command(request(for: edit).encoded, ticket: lastTicket)
    }

    /// Takes up the reads that have to ask the leader again; false if there is none.
    private mutating func takeQueuedReads(_ ticket: UInt64) -> Bool {
        guard requests.values.contains(where: \.isUnasked) else { return false }
        let queued = reads(of: nil)
        for (number, read) in queued {
            requests[number] = .read(read, ticket: ticket, until: requests[number]?.until ?? .zero)
        }
        return !queued.isEmpty
    }

    // MARK: Answers

    /// Answers clients.
    ///
    /// - Parameters:
    ///   - answers: The answers of this peer's server.
    ///   - store: The present store.
    ///   - now: The time.
    /// - Returns: The requests for listings, whose results go to ``finish(_:at:)``.
    package mutating func take(
        _ answers: [ClientAnswer], from store: Store, at now: Instant
    ) -> [ServiceInput] {
        var inputs: [ServiceInput] = []
        for answer in answers {
            switch answer.outcome {
            case .applied(_, let response):
                endCommand(answer.ticket, StoreOutcome(response), else: .unknown, at: now)
            case .unknown: endCommand(answer.ticket, nil, else: .unknown, at: now)
            case .refused, .busy:
                endCommand(answer.ticket, nil, else: .busy, at: now)
                for (number, _) in reads(of: answer.ticket) {
                    respond(Response(term == nil ? .catchingUp : .fenced), to: number, at: now)
                }
            case .readable:
                for (number, read) in reads(of: answer.ticket) {
                    if let list = serve(read, to: number, from: store, at: now) {
                        inputs.append(list)
                    }
                }
            }
        }
        guard store.revision != seen else { return inputs }
        seen = store.revision
        for (number, request) in requests.filter(\.value.isWatch).inOrder {
            guard case .watch(let read, _) = request, read.isDue(in: store) else { continue }
            if let list = serve(read, to: number, from: store, at: now) { inputs.append(list) }
        }
        return inputs
    }

    /// Answers a change with its outcome, or with the problem if it has none.
    private mutating func endCommand(
        _ ticket: UInt64, _ outcome: StoreOutcome?, else problem: StoreProblem, at now: Instant
    ) {
        guard let number = commands.removeValue(forKey: ticket),
            case .change(let edit, ticket, let until)? = requests[number]
        else { return }
        guard let outcome else { return respond(Response(problem), to: number, at: now) }
        if let retry = edit.retry(after: outcome) {
            requests[number] = .retry(retry, until: until)
        } else {
            respond(Response(outcome, to: edit.style), to: number, at: now)
        }
    }

    /// The reads with this ticket, in the order of their connections.
    private func reads(of ticket: UInt64?) -> [(Int, HTTPStoreRequest.Read)] {
        server.waitingNumbers.compactMap { number in
            guard case .read(let read, ticket, _)? = requests[number] else { return nil }
            return (number, read)
        }
    }

    /// Answers a read, or lets it wait for a change, or returns its request for a listing.
    private mutating func serve(
        _ read: HTTPStoreRequest.Read, to number: Int, from store: Store, at now: Instant
    ) -> ServiceInput? {
        guard read.isDue(in: store) else {
            requests[number] = .watch(read, until: now + read.wait)
            if read.wait == .zero { respond(Response(unchanged: read), to: number, at: now) }
            return nil
        }
        switch read.subject {
        case .value(let key):
            respond(Response(key, in: store, for: read), to: number, at: now)
            return nil
        case .listing(let prefix, let withValues):
            if let response = Response(insteadOfListingFor: read) {
                respond(response, to: number, at: now)
                return nil
            }
            lastTicket += 1
            let listing = SocketListing(
                .keys(withPrefix: prefix, hasValues: withValues), in: term ?? .zero,
                ticket: lastTicket,
                withSpaces: read.withSpaces)
            requests[number] = .listing(listing)
            return .list(listing)
        }
    }

    /// Sends finished listings, unless too much waits for clients that do not read.
    package mutating func finish(_ listings: [FinishedListing], at now: Instant) {
        for listing in listings {
            for case (let number, .listing(listing.request)) in requests.inOrder {
                let hasRoom = server.unsentBytes <= Self.unsentBytes
                respond(
                    hasRoom ? Response(.ok, .json, listing.json) : Response(.busy), to: number,
                    isStale: listing.request.isStale, at: now)
            }
        }
    }

    /// Answers a request; before a standby has its term, every response is marked as stale.
    mutating func respond(
        _ response: Response, to number: Int, isStale: Bool = false, at now: Instant
    ) {
        var response = response
        if isStale || term == nil { response.fields.append("Raft-Stale: true") }
        requests[number] = nil
        answered.append(number)
        server.respond(response, to: number, at: now)
    }

    /// Takes the connections that were answered since the last call, and so have something to send.
    package mutating func takeAnswered() -> [Int] {
        defer { answered = [] }
        return answered
    }

    // MARK: Time

    /// Ends the requests that have taken too long.
    package mutating func advance(to now: Instant) {
        server.advance(to: now)
        let late = requests.filter { $0.value.until.map { $0 <= now } ?? false }
        for (number, request) in late.inOrder {
            switch request {
            case .change: respond(Response(.unknown), to: number, at: now)
            case .read: respond(Response(.stalled), to: number, at: now)
            case .retry: respond(Response(.busy), to: number, at: now)
            case .watch(var read, _):
                // "Nothing has changed" is a read like any other: there may be a new leader.
                read.wait = .zero
                requests[number] = .read(read, ticket: nil, until: now + Self.patience)
            case .listing, .lead: break
            }
        }
    }

    /// Forgets a connection that is closed.
    package mutating func forget(_ number: Int) {
        if case .listing(let listing)? = requests.removeValue(forKey: number) {
            withdrawn.append(listing)
        }
        askers[number] = nil
        server.forget(number)
    }

    /// Answers all requests, because the leadership or the standby's run is over.
    package mutating func end(at now: Instant) {
        for number in server.waitingNumbers {
            switch requests[number] {
            case .change: respond(Response(.unknown), to: number, at: now)
            case .read, .watch, .listing: respond(Response(.fenced), to: number, at: now)
            case .lead: respond(Response(.askedToEnd), to: number, at: now)
            case .retry, nil: respond(Response(.busy), to: number, at: now)
            }
        }
    }
}
