package import RaftHTTP
package import RaftPOSIX
package import Raft

/// Moves bytes between an `HTTPServer` and the sockets of its clients.
///
/// `HTTPServer` implements the protocol and does no I/O. This type owns the accepted sockets and
/// watches them with epoll. The caller owns the listening socket.
///
/// The caller's event loop waits until ``descriptor`` is readable or the ``deadline`` has passed.
/// It then calls ``acceptAndReceive(into:at:accepting:)``, responds to the server's waiting
/// requests, and calls ``sendOutput(to:from:at:)`` for each connection that may have changed.
///
/// Each call does a limited amount of work and never blocks, so that clients cannot delay the event
/// loop.
package struct HTTPSockets: ~Copyable {
    /// An accepted socket, which is closed when the last reference to it goes away.
    private final class Connection {
        let stream: FileDescriptor
        var interest = EpollSet.Interest.reading

        init(_ stream: consuming FileDescriptor) { self.stream = stream }
    }

    /// How long to stop accepting connections after the system has run out of resources for them.
    private static let acceptBackoff = Duration.milliseconds(100)

    /// The number that identifies the listening socket in the epoll set.
    ///
    /// Connections are numbered from 1.
    private static let listenerNumber = 0

    private var listener: CInt
    private let ready: EpollSet
    private let bytesPerRead: Int
    private let acceptsPerIteration: Int
    private var connections: [Int: Connection] = [:]
    private var lastNumber = 0

    /// When to resume accepting connections after the system has run out of resources.
    ///
    /// It is `nil` while connections are being accepted.
    package private(set) var deadline: Instant?

    /// The descriptor for the event loop to wait on, which is readable whenever any of the sockets
    /// is ready.
    package var descriptor: CInt { ready.descriptor }

    /// Starts watching a listening socket.
    ///
    /// Each iteration of the event loop reads at most `bytesPerRead` bytes from a client, and
    /// accepts at most `acceptsPerIteration` connections.
    package init(listener: CInt, bytesPerRead: Int, acceptsPerIteration: Int) throws(SystemError) {
        let ready = try EpollSet()
        try ready.addDescriptor(listener, as: Self.listenerNumber)
        self.ready = ready
        self.listener = listener
        self.bytesPerRead = bytesPerRead
        self.acceptsPerIteration = acceptsPerIteration
    }

    /// Switches to a new listening socket, after the caller has closed the previous one.
    package mutating func replaceListener(with other: CInt) throws(SystemError) {
        try ready.addDescriptor(other, as: Self.listenerNumber)
        listener = other
        deadline = nil
    }

    /// Returns the local process at the other end of a connection, or `nil` if the client is not on
    /// this machine.
    package func client(of number: Int) -> UnixSocketClient? {
        connections[number].flatMap { UnixSocketClient(of: $0.stream) }
    }

    // MARK: Receiving

    /// Accepts new connections, and passes the bytes received from clients to the `HTTPServer`.
    ///
    /// The closure `next` accepts one connection from the listening socket, or returns `nil` if no
    /// client is waiting.
    ///
    /// - Returns: The numbers of the connections that may have output to send, or may need to be
    ///   closed.
    /// - Throws: `SystemError` if the system is out of memory.
    package mutating func acceptAndReceive(
        into server: inout HTTPServer, at now: Instant,
        accepting next: () throws(SystemError) -> FileDescriptor?
    ) throws(SystemError) -> [Int] {
        if let deadline, now >= deadline {
            self.deadline = nil
            try ready.changeInterest(listener, as: Self.listenerNumber, to: .reading)
        }
        var affected: [Int] = []
        for member in try ready.readyEvents() {
            if member.number == Self.listenerNumber {
                try acceptConnections(next, into: &server, at: now)
                // A new connection may have evicted any of the existing connections.
                affected += server.connectionNumbers
            } else {
                if member.canRead { receive(from: member.number, into: &server, at: now) }
                affected.append(member.number)
            }
        }
        return affected
    }

    private mutating func acceptConnections(
        _ next: () throws(SystemError) -> FileDescriptor?, into server: inout HTTPServer,
        at now: Instant
    ) throws(SystemError) {
        for _ in 0..<acceptsPerIteration {
            do throws(SystemError) {
                guard let stream = try next() else { return }
                lastNumber += 1
                let connection = Connection(stream)
                try ready.addDescriptor(connection.stream.rawValue, as: lastNumber)
                connections[lastNumber] = connection
                server.openConnection(
                    lastNumber, from: ClientIdentity(connection.stream.remoteHost), at: now)
            } catch {
                // The system is out of resources. Evict another connection, and try again in the
                // next iteration of the event loop.
                if server.evictConnection() { return }
                deadline = now + Self.acceptBackoff
                return try ready.changeInterest(listener, as: Self.listenerNumber, to: [])
            }
        }
    }

    private mutating func receive(from number: Int, into server: inout HTTPServer, at now: Instant)
    {
        guard let connection = connections[number] else { return }
        // If the socket is not being watched for reading or writing, this event can only mean that
        // the connection has ended.
        guard !connection.interest.isEmpty else { return closeConnection(number, of: &server) }
        switch try? connection.stream.read(maximumBytes: bytesPerRead) {
        case .bytes(let bytes): server.receive(bytes, from: number, at: now)
        case .wouldBlock: return
        case .ended: server.receiveEndOfInput(from: number)
        case nil: closeConnection(number, of: &server)
        }
    }

    private mutating func closeConnection(_ number: Int, of server: inout HTTPServer) {
        connections[number] = nil
        server.removeConnection(number)
    }

    // MARK: Sending

    /// Writes as much output as a client's socket accepts, and closes the connection if it is
    /// finished.
    package mutating func sendOutput(
        to number: Int, from server: inout HTTPServer, at now: Instant
    ) throws(SystemError) {
        guard let connection = connections[number] else { return }
        var isFull = false
        while !isFull, case let output = server.output(of: number), !output.isEmpty {
            switch try? connection.stream.write(output) {
            case .written(let count):
                server.didSend(count, to: number, at: now)
                isFull = count < output.count
            case .wouldBlock: isFull = true
            case .ended, nil: return closeConnection(number, of: &server)
            }
        }
        guard !server.isClosed(number) else { return closeConnection(number, of: &server) }
        if server.isLingering(number) { connection.stream.shutDownWriting() }
        // A socket stays readable forever once its input has ended, so watch for input only if the
        // server wants more.
        let inputInterest: EpollSet.Interest = server.wantsBytes(from: number) ? .reading : []
        let interest = isFull ? .writing : inputInterest
        guard interest != connection.interest else { return }
        connection.interest = interest
        try ready.changeInterest(connection.stream.rawValue, as: number, to: interest)
    }
}

extension ClientIdentity {
    /// Identifies a client by its IP address, for the server's connection limits.
    ///
    /// All clients without an IP address count as a single client. IPv6 addresses are grouped by
    /// their /64 network, because one machine can own a whole such network. Link-local addresses
    /// are not grouped.
    package init(_ host: SocketAddress.Host?) {
        // The first 10 bits of a link-local address (RFC 4291, §2.5.6).
        let linkLocal: UInt64 = 0b11_1111_1010
        switch host {
        case .ipv4(let bits): self.init(0, UInt64(bits))
        case .ipv6(let high, let low, _):
            self.init(high, low, sharesNetwork: high >> 54 != linkLocal)
        case nil: self.init(0, 0)
        }
    }
}
