package import Raft

/// The protocol logic of an HTTP/1.1 server, without any I/O.
///
/// The server consumes the bytes that clients send, and decides what to send back and which clients
/// to disconnect. The caller owns the sockets and the clock, and provides the content of the
/// responses. `raftctl serve` and the key-value store's Unix socket both use it, with `HTTPSockets`
/// doing the I/O.
///
/// The caller identifies each connection by a number of its own choosing, and drives the server
/// like this:
///
/// 1. It calls ``openConnection(_:from:at:)`` for a new connection, and ``receive(_:from:at:)``
///    with the bytes that arrive.
/// 2. It responds to the ``waitingRequests`` with ``respond(_:to:at:)`` or ``beginStream(to:at:)``,
///    right away or later.
/// 3. It writes ``output(of:)`` to the socket, and reports the progress with ``didSend(_:to:at:)``.
/// 4. It calls ``advance(to:)`` at the ``deadline``, and closes the sockets for which
///    ``isClosed(_:)`` is true.
///
/// ``Limits`` bounds the time and the memory that clients can use. When the server is full, it
/// evicts an existing connection instead of turning the new client away.
package struct HTTPServer: Sendable {
    /// The value for the `Date` header of responses.
    ///
    /// It is `nil` if the caller has no wall clock.
    package var date: String?

    private let limits: Limits
    private var connections: [Int: Connection] = [:]

    // This index and the two lists below are updated on every change, so that idle connections cost
    // the event loop almost nothing.
    private var deadlines: [Int: Instant] = [:]

    /// The numbers of the connections that are event streams, in ascending order.
    package private(set) var streamingConnections: [Int] = []

    /// The numbers of the connections whose request is waiting for a response, in ascending order.
    package private(set) var waitingConnections: [Int] = []

    /// The number of a connection that must never be evicted, or `nil` if there is none.
    package var protectedConnection: Int?

    private var lastKeepAliveTime = Instant.zero

    package init(_ limits: Limits = Limits()) { self.limits = limits }

    /// The numbers of all connections, in ascending order.
    package var connectionNumbers: [Int] { connections.keys.sorted() }

    /// The number of connections that are event streams.
    package var streamCount: Int { streamingConnections.count }

    /// When the caller must next call ``advance(to:)``, or `nil` if no timer is pending.
    package var deadline: Instant? {
        let comment = streamCount > 0 ? lastKeepAliveTime + limits.keepAliveInterval : nil
        return deadlines.values.reduce(comment) { first, next in min(first ?? next, next) }
    }

    /// Modifies the connection with the given number, if it exists, and updates the indexes.
    private mutating func updateConnection(_ number: Int, _ body: (inout Connection) -> Void) {
        guard let index = connections.index(forKey: number) else { return }
        connections.values[index].date = date
        body(&connections.values[index])
        updateSchedulingIndexes(connections.values[index].schedulingStatus, of: number)
    }

    private mutating func setConnection(_ connection: Connection?, as number: Int) {
        connections[number] = connection
        updateSchedulingIndexes(
            connection?.schedulingStatus ?? Connection.SchedulingStatus(), of: number)
    }

    private mutating func updateSchedulingIndexes(
        _ traits: Connection.SchedulingStatus, of number: Int
    ) {
        deadlines[number] = traits.deadline
        waitingConnections.insertOrRemove(number, isMember: traits.isWaiting)
        streamingConnections.insertOrRemove(number, isMember: traits.isStreaming)
    }

    // MARK: Receiving

    /// Registers a new connection, whose number must be higher than all earlier numbers.
    ///
    /// If the server is full, another connection is evicted, so that a new client is never locked
    /// out.
    package mutating func openConnection(
        _ number: Int, from client: ClientIdentity = ClientIdentity(0, 0), at now: Instant
    ) {
        if openConnectionCount >= limits.maximumConnections { evictConnection() }
        setConnection(Connection(of: client, limits, at: now), as: number)
    }

    private var openConnectionCount: Int { connections.values.count { $0.phase != .closed } }

    /// Evicts one connection to make room for another.
    ///
    /// No event stream is evicted unless more than half of all connections are event streams.
    ///
    /// - Returns: Whether there was a connection to evict.
    @discardableResult
    package mutating func evictConnection() -> Bool {
        let sparesStreams = 2 * streamCount <= openConnectionCount
        return evictConnection { connection in
            let isSpared = sparesStreams && connection.streamingSince != nil
            return connection.phase != .closed && !isSpared
        }
    }

    /// Evicts a connection from the client that has the most connections.
    ///
    /// Only connections that satisfy `isCandidate` are considered. The server first picks the
    /// network with the most connections, and then the client with the most connections in that
    /// network. Of that client's connections, it closes the one that has been idle the longest.
    /// Event streams and requests that are waiting for a response are evicted last.
    ///
    /// A flood of clients from many different addresses leaves all networks with equally many
    /// connections. In that case, the older half of the event streams is never evicted. The flood
    /// then cannot end a long-lived stream, and later clients can still get a place in the newer
    /// half.
    private mutating func evictConnection(among isCandidate: (Connection) -> Bool) -> Bool {
        let all = connections.filter { $0.key != protectedConnection && isCandidate($0.value) }
        var candidates = all.connectionsInLargestGroups(by: \.client.network)
        let kept = candidates.count == all.count ? olderStreams : []
        candidates = candidates.connectionsInLargestGroups(by: \.client).filter {
            !kept.contains($0.key)
        }
        let first = candidates.min {
            ($0.value.retentionPriority, $0.value.lastActivityTime, $0.key) < (
                $1.value.retentionPriority, $1.value.lastActivityTime, $1.key
            )
        }
        guard let first else { return false }
        updateConnection(first.key) { $0.evict() }
        return true
    }

    /// The connection numbers of the older half of the event streams.
    private var olderStreams: Set<Int> {
        let streams = connections.compactMap { number, connection in
            connection.streamingSince.map { (begin: $0, number: number) }
        }
        return Set(streams.sorted { $0 < $1 }.prefix(streams.count / 2).map(\.number))
    }

    /// Processes bytes that a client has sent.
    ///
    /// A large request is rejected if all connections together are buffering too many bytes.
    package mutating func receive(_ bytes: [UInt8], from number: Int, at now: Instant) {
        updateConnection(number) { $0.receive(bytes, at: now) }
        guard let held = connections[number]?.receivedBytes, held > limits.headBytes,
            connections.values.reduce(0, { $0 + $1.receivedBytes }) > limits.receivedBytes
        else { return }
        updateConnection(number) { $0.refuseForLackOfMemory(at: now) }
    }

    /// The total number of response bytes that have not been sent yet.
    package var unsentBytes: Int { connections.values.reduce(0) { $0 + $1.unsentBytes } }

    /// Returns whether a connection has sent its last response, and is only waiting for the client
    /// to close.
    ///
    /// The caller can then shut down the socket's writing side, but must keep reading for a moment.
    /// Otherwise the kernel would reset the connection, and the client might lose the response.
    package func isLingering(_ number: Int) -> Bool { connections[number]?.isLingering ?? false }

    /// Records that a client has closed its sending side of the connection.
    package mutating func receiveEndOfInput(from number: Int) {
        updateConnection(number) { $0.receiveEndOfInput() }
    }

    /// Returns whether the caller should read from a connection.
    ///
    /// It should not if the input has ended, or while the buffer is full of pipelined requests.
    package func wantsBytes(from number: Int) -> Bool { connections[number]?.wantsBytes ?? false }

    /// Removes the state of a connection whose socket has been closed.
    package mutating func removeConnection(_ number: Int) { setConnection(nil, as: number) }

    /// Disconnects the clients that have timed out, and sends a keep-alive comment on the event
    /// streams if one is due.
    package mutating func advance(to now: Instant) {
        for (number, deadline) in deadlines where deadline <= now {
            updateConnection(number) { $0.handleTimeout(at: now) }
        }
        guard streamCount > 0, now >= lastKeepAliveTime + limits.keepAliveInterval else { return }
        lastKeepAliveTime = now
        publish(.comment, at: now)
    }

    // MARK: Sending

    /// The requests that are waiting for a response, in the order in which their connections were
    /// opened.
    package var waitingRequests: [(number: Int, request: Request)] {
        waitingConnections.compactMap { number in waitingRequest(on: number).map { (number, $0) } }
    }

    /// Returns the request that is waiting for a response on a connection, or `nil` if there is
    /// none.
    package func waitingRequest(on number: Int) -> Request? { connections[number]?.request }

    /// Queues the response to the request that is waiting on a connection.
    package mutating func respond(_ response: Response, to number: Int, at now: Instant) {
        updateConnection(number) { $0.respond(response, at: now) }
    }

    /// Responds to the request that is waiting on a connection with a stream of server-sent events.
    ///
    /// If there are too many streams, another stream is evicted, and its client reconnects by
    /// itself.
    ///
    /// - Returns: Whether the connection is now an event stream.
    @discardableResult
    package mutating func beginStream(to number: Int, at now: Instant) -> Bool {
        guard let request = connections[number]?.request else { return false }
        if request.method == .get, streamCount >= limits.maximumStreams {
            _ = evictConnection { $0.streamingSince != nil }
        }
        if streamCount == 0 { lastKeepAliveTime = now }
        updateConnection(number) { $0.beginStream(at: now) }
        return connections[number]?.streamingSince != nil
    }

    /// Sends an event to one connection.
    package mutating func publish(_ event: ServerSentEvent, to number: Int, at now: Instant) {
        updateConnection(number) { $0.sendEvent(event.bytes, at: now) }
    }

    /// Sends an event to all event streams.
    package mutating func publish(_ event: ServerSentEvent, at now: Instant) {
        for number in streamingConnections { publish(event, to: number, at: now) }
    }

    /// Returns the bytes to write to a connection's socket next.
    ///
    /// More bytes may follow once these have been sent.
    package func output(of number: Int) -> ArraySlice<UInt8> { connections[number]?.output ?? [] }

    /// Records that the caller has written the given number of output bytes to a connection's
    /// socket.
    package mutating func didSend(_ count: Int, to number: Int, at now: Instant) {
        updateConnection(number) { $0.didSend(count, at: now) }
    }

    /// Returns whether a connection is finished, so that the caller should close its socket.
    package func isClosed(_ number: Int) -> Bool {
        connections[number].map { $0.phase == .closed } ?? true
    }
}

extension [Int] {
    /// Inserts a number into this sorted list if `isMember` is true, and otherwise removes the
    /// number.
    fileprivate mutating func insertOrRemove(_ number: Int, isMember: Bool) {
        let index = firstIndex { $0 >= number } ?? endIndex
        let isPresent = index < endIndex && self[index] == number
        guard isMember != isPresent else { return }
        if isMember { insert(number, at: index) } else { remove(at: index) }
    }
}

extension [Int: Connection] {
    /// Returns the connections of the client or network that has the most connections.
    ///
    /// `group` returns the client or network of a connection. If there is a tie, all the tied
    /// groups are included.
    fileprivate func connectionsInLargestGroups(by group: (Connection) -> ClientIdentity) -> Self {
        let shares = Dictionary<ClientIdentity, Int>(
            values.map { (group($0), 1) }, uniquingKeysWith: +)
        let most = shares.values.max()
        return filter { shares[group($0.value)] == most }
    }
}

/// Identifies an HTTP client by its IP address, so that the server can share its connections
/// fairly.
package struct ClientIdentity: Hashable, Sendable {
    private let high: UInt64
    private let low: UInt64
    private let sharesNetwork: Bool

    /// Creates the identity of the client with the given 128-bit address.
    ///
    /// - Parameters:
    ///   - high: The first 64 bits of the address, which are the network prefix if `sharesNetwork`
    ///     is true.
    ///   - low: The last 64 bits of the address.
    ///   - sharesNetwork: Whether a single machine may own all addresses with the same first 64
    ///     bits.
    package init(_ high: UInt64, _ low: UInt64, sharesNetwork: Bool = false) {
        self.high = high
        self.low = low
        self.sharesNetwork = sharesNetwork
    }

    /// The identity of the client's /64 network.
    ///
    /// If `sharesNetwork` is false, this is the client's own identity.
    var network: ClientIdentity { sharesNetwork ? ClientIdentity(high, 0) : self }
}
