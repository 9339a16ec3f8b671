internal import RaftHTTP
internal import RaftHTTPSockets
internal import RaftPOSIX
internal import Raft
internal import RaftServer
internal import RaftService
internal import RaftStore
internal import RaftStoreHTTP

/// A Unix socket that serves the store's HTTP API to the user's service.
final class StoreSocket {
    /// The term of leadership in which this socket is valid.
    ///
    /// A standby (a command that warms up before it leads) has no term at first. The value is then
    /// `nil` until its request to lead is granted.
    var term: Term? { handler.term }

    private var listener: UnixSocketListener
    private var sockets: HTTPSockets
    private var handler: StoreHTTPHandler

    /// The rejected clients whose connections are still open, oldest first.
    private var rejectedClients: [RejectedClient] = []

    /// The maximum number of rejected clients whose connections stay open.
    private static let maximumRejectedClients = 16

    /// How long a rejected client stays connected.
    ///
    /// This equals the time that any client has to send its request.
    private static let rejectedClientTimeout = Limits().requestTimeout

    /// The connection of a client that is not allowed to use the store, with the time at which to
    /// close it.
    private final class RejectedClient {
        let stream: FileDescriptor
        let closeTime: Instant

        init(_ stream: consuming FileDescriptor, closeTime: Instant) {
            self.stream = stream
            self.closeTime = closeTime
        }
    }

    convenience init(at path: String, in term: Term) throws(SystemError) {
        try self.init(at: path, StoreHTTPHandler(in: term))
    }

    init(at path: String, _ handler: StoreHTTPHandler) throws(SystemError) {
        listener = try UnixSocketListener(at: path)
        sockets = try HTTPSockets(
            listener: listener.descriptor, bytesPerRead: 1 << 15, acceptsPerIteration: 16)
        self.handler = handler
    }

    /// Recreates the socket's file after it was deleted.
    ///
    /// Existing clients stay connected.
    func recreateSocketFile() throws(SystemError) {
        try listener.recreateSocket()
        try sockets.replaceListener(with: listener.descriptor)
    }

    /// The descriptor that becomes readable when a client has connected or sent something.
    var descriptor: CInt { sockets.descriptor }

    /// The latest time at which `receiveRequests(from:isCommand:isVisible:at:)` must be called,
    /// even if no client sends anything.
    var deadline: Instant? {
        (handler.deadline ?? sockets.deadline ?? rejectedClients.first?.closeTime)?
            .orEarlier(sockets.deadline).orEarlier(rejectedClients.first?.closeTime)
    }

    // MARK: Receiving

    /// Reads the clients' requests, and returns them as inputs for the server.
    ///
    /// `isAdmitted` decides whether a client may use the store. `isCommand` recognizes the
    /// processes of the service's command, which are the only clients that may ask to lead.
    /// `isVisible` only chooses the explanation for a rejected client.
    ///
    /// - Throws: `SystemError` if the system has no memory for another connection.
    func receiveRequests(
        from isAdmitted: (UnixSocketClient) -> Bool,
        isCommand: (UnixSocketClient) -> Bool = { _ in false },
        isVisible: (UnixSocketClient) -> Bool = { $0.isVisible },
        at now: Instant
    ) throws(SystemError) -> [ServiceInput] {
        rejectedClients.removeAll { $0.closeTime <= now }
        // Any of the connections may have timed out, so all of them are checked at the deadline.
        let isDue = handler.server.deadline.map { $0 <= now } ?? false
        var connectionNumbers = isDue ? handler.server.connectionNumbers : []
        connectionNumbers += try sockets.acceptAndReceive(into: &handler.server, at: now) {
            () throws(SystemError) in
            try acceptConnection(isAdmitted, isVisible, at: now)
        }
        handler.advance(to: now)
        let inputs = handler.parseWaitingRequests(at: now) {
            sockets.client(of: $0).map(isCommand) ?? false
        }
        try flushConnections(connectionNumbers + handler.takeAnsweredConnections(), at: now)
        return inputs
    }

    /// Accepts the next connection, or returns `nil` if none is waiting or its client is rejected.
    ///
    /// A rejected client gets status 403 and stays connected for a while. If its connection were
    /// closed at once, the client could not send its request, or would see a reset instead of the
    /// response. The connection is never read, and does not count toward the limit for admitted
    /// clients.
    private func acceptConnection(
        _ isAdmitted: (UnixSocketClient) -> Bool, _ isVisible: (UnixSocketClient) -> Bool,
        at now: Instant
    ) throws(SystemError) -> FileDescriptor? {
        guard let stream = try listener.accept() else { return nil }
        let client = UnixSocketClient(of: stream)
        if let client, isAdmitted(client) { return stream }
        let response = StoreHTTPHandler.forbiddenResponse(
            isClientVisible: client.map(isVisible) ?? false)
        _ = try? stream.write(response[...])
        stream.shutDownWriting()
        if rejectedClients.count == Self.maximumRejectedClients { rejectedClients.removeFirst() }
        rejectedClients.append(RejectedClient(stream, closeTime: now + Self.rejectedClientTimeout))
        return nil
    }

    // MARK: Sending

    /// Sends responses to the clients whose requests have finished.
    ///
    /// A client that asked for a long list of keys has to wait until that list has been built.
    ///
    /// - Returns: Inputs that ask the server to build such lists.
    func respondToClients(
        with results: [ClientResponse], listings: [FinishedKeyListing] = [], from store: Store,
        lead: PermissionToLead = .notYet, at now: Instant
    ) -> [ServiceInput] {
        handler.respondToLeadRequests(with: lead, at: now)
        handler.sendListings(listings, at: now)
        let inputs = handler.respondWithStoreResults(results, from: store, at: now)
        // If sending fails with a system error, a client that waits too long gets an error
        // response.
        try? flushConnections(handler.takeAnsweredConnections(), at: now)
        return inputs
    }

    /// Fails all pending requests, because this peer no longer leads.
    ///
    /// The responses are sent as far as that is possible without blocking.
    func endAllRequests(at now: Instant) {
        handler.failAllRequests(at: now)
        for number in handler.server.connectionNumbers { try? flushConnections([number], at: now) }
    }

    private func flushConnections(_ numbers: [Int], at now: Instant) throws(SystemError) {
        for number in numbers {
            try sockets.sendOutput(to: number, from: &handler.server, at: now)
            if handler.server.isClosed(number) { handler.removeConnection(number) }
        }
    }
}
