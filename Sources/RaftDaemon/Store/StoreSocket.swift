internal import HTTP
internal import POSIX
internal import Raft
internal import RaftServer
internal import RaftStore
internal import StoreHTTP

/// The socket of one leadership, for the command that runs under its lease.
///
/// It does a limited amount of work in each turn of the event loop, so that clients cannot delay
/// the heartbeats.
final class StoreSocket {
    let term: Term

    private let listener: LocalListener
    private let ready: ReadySet
    private var service: StoreService
    private var connections: [Int: Connection] = [:]
    private var lastNumber = 0

    /// The connections of clients that were turned away, the oldest first, and when to close each.
    private var strangers: [(connection: Connection, until: Instant)] = []

    /// How many of them stay open, and for how long: as long as any client has for its request.
    private static let (mostStrangers, strangerTime) = (16, Limits().requestTime)

    /// When to accept connections again, if the system had no room for one.
    private var acceptsFrom: Instant?

    /// The thread that makes listings, started for the first one, and the connection that waits for
    /// one.
    private var lister: Worker<StoreListingJob, [UInt8]>?
    private var listed = 0

    /// A connection, closed when its last reference is gone.
    private final class Connection {
        let stream: FileDescriptor

        /// The events to wait for.
        var interest = ReadySet.Interest.reading

        init(_ stream: consuming FileDescriptor) { self.stream = stream }
    }

    /// The most bytes to read from a connection, and the most connections to accept, in one turn.
    private static let (readBytes, acceptances) = (1 << 15, 16)

    /// How long to accept no connection after the system had no room for one.
    private static let pause = Duration.milliseconds(100)

    /// The numbers of the listener and of the lister in the ready set.
    private static let (listenerNumber, listerNumber) = (0, Int.max)

    init(at path: String, in term: Term) throws(SystemError) {
        self.term = term
        listener = try LocalListener(at: path)
        ready = try ReadySet()
        service = StoreService(in: term)
        try ready.add(listener.descriptor, as: Self.listenerNumber)
    }

    /// The descriptor to wait on: readable when a client has sent something, or a listing is done.
    var descriptor: CInt { ready.descriptor }

    /// When to call ``receive(from:at:)`` even if nothing comes in.
    var deadline: Instant? {
        [service.deadline, acceptsFrom, strangers.first?.until]
            .compactMap(\.self).min()
    }

    // MARK: Receiving

    /// Reads the requests of the clients that are admitted, as inputs for the server.
    ///
    /// - Throws: `SystemError`, if the system has no memory for another connection.
    func receive(
        from isAdmitted: (LocalClient) -> Bool, at now: Instant
    ) throws(SystemError) -> [ServerInput] {
        if let start = acceptsFrom, now >= start {
            acceptsFrom = nil
            try ready.change(listener.descriptor, as: Self.listenerNumber, to: .reading)
        }
        strangers.removeAll { $0.until <= now }
        // Time may end any connection, and so may a newcomer that needs its place.
        let isDue = service.server.deadline.map { $0 <= now } ?? false
        var concerned: [Int] = isDue ? service.server.numbers : []
        for member in try ready.next() {
            switch member.number {
            case Self.listenerNumber:
                try accept(isAdmitted, at: now)
                concerned += service.server.numbers
            case Self.listerNumber: try takeListing(at: now)
            case let number:
                if member.canRead { receive(from: number, at: now) }
                concerned.append(number)
            }
        }
        service.advance(to: now)
        let inputs = service.takeRequests(at: now)
        for number in concerned + service.takeAnswered() { try send(to: number, at: now) }
        return inputs
    }

    private func accept(
        _ isAdmitted: (LocalClient) -> Bool, at now: Instant
    ) throws(SystemError) {
        for _ in 0..<Self.acceptances {
            do throws(SystemError) {
                guard let stream = try listener.accept() else { return }
                guard let client = LocalClient(of: stream), isAdmitted(client) else {
                    turnAway(Connection(stream), at: now)
                    continue
                }
                lastNumber += 1
                let connection = Connection(stream)
                try ready.add(connection.stream.rawValue, as: lastNumber)
                connections[lastNumber] = connection
                service.server.open(lastNumber, at: now)
            } catch {
                // The system has no room: evict another connection, and try again in the next turn.
                if service.server.makeRoom() { return }
                acceptsFrom = now + Self.pause
                return try ready.change(listener.descriptor, as: Self.listenerNumber, to: [])
            }
        }
    }

    /// Sends 403 to a client, and keeps its connection open for a while.
    ///
    /// If it were closed at once, the client could not send its request, or would get a reset. It is
    /// never read, and takes no place from the other clients.
    private func turnAway(_ connection: Connection, at now: Instant) {
        _ = try? connection.stream.write(StoreService.refusal[...])
        connection.stream.endWriting()
        if strangers.count == Self.mostStrangers { strangers.removeFirst() }
        strangers.append((connection, now + Self.strangerTime))
    }

    private func receive(from number: Int, at now: Instant) {
        guard let connection = connections[number] else { return }
        // If nothing is waited for, this event is the end of the connection.
        guard !connection.interest.isEmpty else { return close(number) }
        switch try? connection.stream.read(maximumBytes: Self.readBytes) {
        case .bytes(let bytes): service.server.receive(bytes, from: number, at: now)
        case .wouldBlock: return
        case .ended: service.server.end(number)
        case nil: close(number)
        }
    }

    private func close(_ number: Int) {
        connections[number] = nil
        service.forget(number)
    }

    // MARK: Sending

    func take(_ answers: [ClientAnswer], from store: Store, at now: Instant) throws(SystemError) {
        if let job = service.take(answers, from: store, at: now) { try list(job) }
        for number in service.takeAnswered() { try send(to: number, at: now) }
    }

    private func list(_ job: StoreListingJob) throws(SystemError) {
        if lister == nil {
            let worker = try Worker<StoreListingJob, [UInt8]> { job in job.run() }
            try ready.add(worker.descriptor, as: Self.listerNumber)
            lister = worker
        }
        listed = job.connection
        try lister?.give(job)
    }

    private func takeListing(at now: Instant) throws(SystemError) {
        guard let listing = try lister?.answer() else { return }
        service.finish(listing, for: listed, at: now)
    }

    /// Ends all requests because the leadership is over, and sends as much as the clients accept at
    /// once.
    func end(at now: Instant) {
        service.end(at: now)
        for number in service.server.numbers { try? send(to: number, at: now) }
    }

    /// Sends as much as a client accepts, and closes its connection if it is finished.
    private func send(to number: Int, at now: Instant) throws(SystemError) {
        guard let connection = connections[number] else { return service.forget(number) }
        var isFull = false
        while !isFull, case let output = service.server.output(of: number), !output.isEmpty {
            switch try? connection.stream.write(output) {
            case .written(let count):
                service.server.noteSent(count, to: number, at: now)
                isFull = count < output.count
            case .wouldBlock: isFull = true
            case .ended, nil: return close(number)
            }
        }
        if service.server.isEnding(number) { connection.stream.endWriting() }
        let interest: ReadySet.Interest =
            isFull ? .writing : service.server.wantsBytes(from: number) ? .reading : []
        guard !service.server.isClosed(number) else { return close(number) }
        guard interest != connection.interest else { return }
        connection.interest = interest
        try ready.change(connection.stream.rawValue, as: number, to: interest)
    }
}
