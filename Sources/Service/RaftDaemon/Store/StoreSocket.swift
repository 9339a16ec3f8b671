internal import RaftHTTP
internal import RaftHTTPSockets
internal import RaftPOSIX
internal import Raft
internal import RaftServer
internal import RaftService
internal import RaftStore
internal import RaftStoreHTTP

/// The socket through which the guarded command uses the store, as the leader or as a standby.
final class StoreSocket {
    /// The leadership; `nil` until a standby has its answer.
    var term: Term? { service.term }

    private var listener: LocalListener
    private var sockets: HTTPSockets
    private var service: StoreService

    /// The clients that were turned away, the oldest first.
    private var strangers: [Stranger] = []

    /// How many of them stay connected, and for how long: as long as any client has for its request.
    private static let (mostStrangers, strangerTime) = (16, Limits().requestTime)

    /// The connection of a client that was turned away, and when to close it.
    private final class Stranger {
        let stream: FileDescriptor
        let until: Instant

        init(_ stream: consuming FileDescriptor, until: Instant) {
            self.stream = stream
            self.until = until
        }
    }

    convenience init(at path: String, in term: Term) throws(SystemError) {
        try self.init(at: path, StoreService(in: term))
    }

    init(at path: String, _ service: StoreService) throws(SystemError) {
        listener = try LocalListener(at: path)
        sockets = try HTTPSockets(
            listener: listener.descriptor, readBytes: 1 << 15, acceptances: 16)
        self.service = service
    }

    /// Listens at the path again after it was removed; the clients stay connected.
    func listenAgain() throws(SystemError) {
        try listener.listenAgain()
        try sockets.replaceListener(with: listener.descriptor)
    }

    /// The descriptor to wait on: readable when a client has sent something.
    var descriptor: CInt { sockets.descriptor }

    /// When to call ``receive(from:isCommand:at:)`` even if nothing comes in.
    var deadline: Instant? {
        (service.deadline ?? sockets.deadline ?? strangers.first?.until)?
            .orEarlier(sockets.deadline).orEarlier(strangers.first?.until)
    }

    // MARK: Receiving

    /// Reads the requests of the clients that are admitted, as inputs for the server.
    ///
    /// Only a client that is part of the command may ask to lead.
    ///
    /// - Throws: `SystemError`, if the system has no memory for another connection.
    func receive(
        from isAdmitted: (LocalClient) -> Bool, isCommand: (LocalClient) -> Bool = { _ in false },
        at now: Instant
    ) throws(SystemError) -> [ServiceInput] {
        strangers.removeAll { $0.until <= now }
        // Time may end any connection.
        let isDue = service.server.deadline.map { $0 <= now } ?? false
        var concerned = isDue ? service.server.numbers : []
        concerned += try sockets.receive(into: &service.server, at: now) { () throws(SystemError) in
            try accept(isAdmitted, at: now)
        }
        service.advance(to: now)
        let inputs = service.takeRequests(at: now) {
            sockets.client(of: $0).map(isCommand) ?? false
        }
        try send(to: concerned + service.takeAnswered(), at: now)
        return inputs
    }

    /// Accepts the next connection; `nil` if there is none, or if its client is turned away.
    ///
    /// Such a client gets 403, and stays connected for a while. If its connection were closed at
    /// once, it could not send its request, or would get a reset. It is never read, and takes no
    /// place from the other clients.
    private func accept(
        _ isAdmitted: (LocalClient) -> Bool, at now: Instant
    ) throws(SystemError) -> FileDescriptor? {
        guard let stream = try listener.accept() else { return nil }
        if let client = LocalClient(of: stream), isAdmitted(client) { return stream }
        _ = try? stream.write(StoreService.refusal[...])
        stream.endWriting()
        if strangers.count == Self.mostStrangers { strangers.removeFirst() }
        strangers.append(Stranger(stream, until: now + Self.strangerTime))
        return nil
    }

    // MARK: Sending

    /// Answers clients, and returns their requests for listings.
    func take(
        _ answers: [ClientAnswer], _ listings: [FinishedListing] = [], from store: Store,
        lead: LeadAnswer = .notYet, at now: Instant
    ) -> [ServiceInput] {
        service.answerQuestions(with: lead, at: now)
        service.finish(listings, at: now)
        let inputs = service.take(answers, from: store, at: now)
        // After an error of the system, a client that waits too long gets an error.
        try? send(to: service.takeAnswered(), at: now)
        return inputs
    }

    /// Ends all requests because the leadership is over, and sends as much as the clients accept at
    /// once.
    func end(at now: Instant) {
        service.end(at: now)
        for number in service.server.numbers { try? send(to: [number], at: now) }
    }

    private func send(to numbers: [Int], at now: Instant) throws(SystemError) {
        for number in numbers {
            try sockets.send(to: number, from: &service.server, at: now)
            if service.server.isClosed(number) { service.forget(number) }
        }
    }
}
