package import Raft

/// An HTTP server, as a value: it takes what clients send, and decides what to send and which
/// clients to disconnect.
///
/// The caller owns the sockets and the clock, and provides the content of the responses.
///
/// The caller that accepts a connection chooses its number.
package struct HTTPServer: Sendable {
    /// The value of `Date`; `nil` if there is no clock.
    package var date: String?

    private let limits: Limits
    private var connections: [Int: Connection] = [:]

    // Kept up to date with each change, so that idle connections cost a turn next to nothing.
    private var deadlines: [Int: Instant] = [:]

    /// The connections that get events, in order.
    package private(set) var streamingNumbers: [Int] = []

    /// The connections whose requests wait for a response, in order.
    package private(set) var waitingNumbers: [Int] = []

    /// A connection that is never evicted.
    package var spared: Int?

    private var lastComment = Instant.zero

    package init(_ limits: Limits = Limits()) { self.limits = limits }

    /// The numbers of all connections, in order.
    package var numbers: [Int] { connections.keys.sorted() }

    /// How many connections get events.
    package var streams: Int { streamingNumbers.count }

    /// When to call ``advance(to:)`` next.
    package var deadline: Instant? {
        let comment = streams > 0 ? lastComment + limits.commentTime : nil
        return deadlines.values.reduce(comment) { first, next in min(first ?? next, next) }
    }

    /// Changes a connection, if there is one with this number.
    private mutating func change(_ number: Int, _ body: (inout Connection) -> Void) {
        guard let index = connections.index(forKey: number) else { return }
        connections.values[index].date = date
        body(&connections.values[index])
        note(connections.values[index].traits, of: number)
    }

    private mutating func store(_ connection: Connection?, as number: Int) {
        connections[number] = connection
        note(connection?.traits ?? Connection.Traits(), of: number)
    }

    private mutating func note(_ traits: Connection.Traits, of number: Int) {
        deadlines[number] = traits.deadline
        waitingNumbers.include(number, if: traits.isWaiting)
        streamingNumbers.include(number, if: traits.isStreaming)
    }

    // MARK: Receiving

    /// Opens a connection, whose number is higher than all before.
    ///
    /// If there is no room, another connection is evicted, so that no new client is kept out.
    package mutating func open(_ number: Int, from client: Client = Client(0, 0), at now: Instant) {
        if openConnections >= limits.connections { makeRoom() }
        store(Connection(of: client, limits, at: now), as: number)
    }

    private var openConnections: Int { connections.values.count { $0.phase != .closed } }

    /// Evicts a connection, but no event stream as long as these are at most half of all
    /// connections.
    ///
    /// - Returns: Whether there was one to evict.
    @discardableResult
    package mutating func makeRoom() -> Bool {
        let sparesStreams = 2 * streams <= openConnections
        return makeRoom {
            $0.phase != .closed && !(sparesStreams && $0.streamingSince != nil)
        }
    }

    /// Evicts one of these connections, so that the client that has most of them loses one.
    ///
    /// It belongs to the network that has most connections, and there to the client that has most.
    /// Of that client's connections, the one that has been idle longest is closed. Those that are
    /// being answered or get events come last.
    ///
    /// If all clients have equally many, the older half of the event streams is safe, and newcomers
    /// from many addresses replace each other in the younger half. So they can neither end a stream
    /// that a client has watched for long, nor keep out later clients.
    private mutating func makeRoom(among isCandidate: (Connection) -> Bool) -> Bool {
        let all = connections.filter { $0.key != spared && isCandidate($0.value) }
        var candidates = all.ofThoseWithMost(by: \.client.network)
        let kept = candidates.count == all.count ? lastingStreams : []
        candidates = candidates.ofThoseWithMost(by: \.client).filter { !kept.contains($0.key) }
        let first = candidates.min {
            ($0.value.worth, $0.value.since, $0.key) < ($1.value.worth, $1.value.since, $1.key)
        }
        guard let first else { return false }
        change(first.key) { $0.evict() }
        return true
    }

    /// The older half of the event streams.
    private var lastingStreams: Set<Int> {
        let streams = connections.compactMap { number, connection in
            connection.streamingSince.map { (begin: $0, number: number) }
        }
        return Set(streams.sorted { $0 < $1 }.prefix(streams.count / 2).map(\.number))
    }

    /// Takes bytes that a client has sent.
    package mutating func receive(_ bytes: [UInt8], from number: Int, at now: Instant) {
        change(number) { $0.receive(bytes, at: now) }
        guard let held = connections[number]?.receivedBytes, held > limits.headBytes,
            connections.values.reduce(0, { $0 + $1.receivedBytes }) > limits.receivedBytes
        else { return }
        change(number) { $0.refuseForRoom(at: now) }
    }

    /// How many bytes of responses the clients still have to take.
    package var unsentBytes: Int { connections.values.reduce(0) { $0 + $1.unsentBytes } }

    /// Whether everything is sent to a client, so that the writing side can be closed.
    ///
    /// What the client still sends has to be read for a moment. Otherwise the system would reset
    /// the connection, and the client might lose the response.
    package func isEnding(_ number: Int) -> Bool { connections[number]?.isEnding ?? false }

    /// Notes that a client sends nothing more.
    package mutating func end(_ number: Int) { change(number) { $0.end() } }

    /// Whether to read from a client: not after its end, and not while enough of its requests wait.
    package func wantsBytes(from number: Int) -> Bool { connections[number]?.wantsBytes ?? false }

    /// Forgets a connection that is closed.
    package mutating func forget(_ number: Int) { store(nil, as: number) }

    /// Disconnects clients that are too slow, and sends comments to event streams.
    package mutating func advance(to now: Instant) {
        for (number, deadline) in deadlines where deadline <= now {
            change(number) { $0.expire(at: now) }
        }
        guard streams > 0, now >= lastComment + limits.commentTime else { return }
        lastComment = now
        publish(.comment, at: now)
    }

    // MARK: Sending

    /// The requests that wait for a response, in the order of their connections.
    package var waiting: [(number: Int, request: Request)] {
        waitingNumbers.compactMap { number in request(of: number).map { (number, $0) } }
    }

    /// The request of a connection that waits for a response, if any.
    package func request(of number: Int) -> Request? { connections[number]?.request }

    /// Answers the request of a connection.
    package mutating func respond(_ response: Response, to number: Int, at now: Instant) {
        change(number) { $0.respond(response, at: now) }
    }

    /// Answers the request of a connection with events from now on.
    ///
    /// If there are too many streams, another one is evicted. Its client connects again by itself.
    /// - Returns: Whether it gets events.
    @discardableResult
    package mutating func beginStream(to number: Int, at now: Instant) -> Bool {
        guard let request = connections[number]?.request else { return false }
        if request.method == .get, streams >= limits.streams {
            _ = makeRoom { $0.streamingSince != nil }
        }
        if streams == 0 { lastComment = now }
        change(number) { $0.beginStream(at: now) }
        return connections[number]?.streamingSince != nil
    }

    /// Sends an event to one connection.
    package mutating func publish(_ event: ServerSentEvent, to number: Int, at now: Instant) {
        change(number) { $0.stream(event.bytes, at: now) }
    }

    /// Sends an event to all event streams.
    package mutating func publish(_ event: ServerSentEvent, at now: Instant) {
        for number in streamingNumbers { publish(event, to: number, at: now) }
    }

    /// The bytes to send to a client next; more may follow once it has taken these.
    package func output(of number: Int) -> ArraySlice<UInt8> { connections[number]?.output ?? [] }

    /// Notes that a client has taken this many bytes of the output.
    package mutating func noteSent(_ count: Int, to number: Int, at now: Instant) {
        change(number) { $0.noteSent(count, at: now) }
    }

    /// Whether to close a connection.
    package func isClosed(_ number: Int) -> Bool {
        connections[number].map { $0.phase == .closed } ?? true
    }
}

extension [Int] {
    /// Adds a number to this sorted list, or removes it.
    fileprivate mutating func include(_ number: Int, if isMember: Bool) {
        let place = firstIndex { $0 >= number } ?? endIndex
        guard isMember != (place < endIndex && self[place] == number) else { return }
        if isMember { insert(number, at: place) } else { remove(at: place) }
    }
}

extension [Int: Connection] {
    /// The connections of the owners that have most of them.
    fileprivate func ofThoseWithMost(by owner: (Connection) -> Client) -> Self {
        let shares = Dictionary<Client, Int>(
            values.map { (owner($0), 1) }, uniquingKeysWith: +)
        let most = shares.values.max()
        return filter { shares[owner($0.value)] == most }
    }
}

/// A client, as far as its address tells who it is: up to 128 bits.
package struct Client: Hashable, Sendable {
    private let high: UInt64
    private let low: UInt64
    private let sharesNetwork: Bool

    /// The client with this address.
    ///
    /// - Parameters:
    ///   - high: The first 64 bits, which are those of its network if it shares one.
    ///   - low: The other 64 bits.
    ///   - sharesNetwork: Whether one client may have all addresses that begin with the first 64
    ///     bits.
    package init(_ high: UInt64, _ low: UInt64, sharesNetwork: Bool = false) {
        self.high = high
        self.low = low
        self.sharesNetwork = sharesNetwork
    }

    /// The network of the client; without one, the client itself.
    var network: Client { sharesNetwork ? Client(high, 0) : self }
}
