package import RaftHTTP
package import RaftPOSIX
package import Raft

/// The connections of an `HTTPServer`: moves bytes between the server and its clients' sockets.
///
/// The caller owns the listener. Each turn does a limited amount of work, so that clients cannot
/// delay the caller's event loop.
package struct HTTPSockets: ~Copyable {
    /// A connection, closed when its last reference is gone.
    private final class Connection {
        let stream: FileDescriptor
        var interest = ReadySet.Interest.reading

        init(_ stream: consuming FileDescriptor) { self.stream = stream }
    }

    /// How long to accept no connection after the system had no room for one.
    private static let pause = Duration.milliseconds(100)

    /// The number of the listener in the ready set.
    private static let listenerNumber = 0

    private var listener: CInt
    private let ready: ReadySet
    private let (readBytes, acceptances): (Int, Int)
    private var connections: [Int: Connection] = [:]
    private var lastNumber = 0

    /// When to accept connections again, if the system had no room for one.
    package private(set) var deadline: Instant?

    /// The descriptor to wait on: readable when any of the sockets is ready.
    package var descriptor: CInt { ready.descriptor }

    /// In one turn, reads at most `readBytes` from a client, and accepts at most `acceptances`.
    package init(listener: CInt, readBytes: Int, acceptances: Int) throws(SystemError) {
        let ready = try ReadySet()
        try ready.add(listener, as: Self.listenerNumber)
        self.ready = ready
        self.listener = listener
        self.readBytes = readBytes
        self.acceptances = acceptances
    }

    /// Accepts from another listener, after the caller has closed the last one.
    package mutating func replaceListener(with other: CInt) throws(SystemError) {
        try ready.add(other, as: Self.listenerNumber)
        listener = other
        deadline = nil
    }

    /// The process at the other end of a connection; `nil` if it is not on this machine.
    package func client(of number: Int) -> LocalClient? {
        connections[number].flatMap { LocalClient(of: $0.stream) }
    }

    // MARK: Receiving

    /// Accepts the connections that `next` returns, and reads what the clients have sent.
    ///
    /// - Returns: The connections that may have something to send, or be finished.
    /// - Throws: `SystemError`, if the system has no memory left.
    package mutating func receive(
        into server: inout HTTPServer, at now: Instant,
        accepting next: () throws(SystemError) -> FileDescriptor?
    ) throws(SystemError) -> [Int] {
        if let deadline, now >= deadline {
            self.deadline = nil
            try ready.change(listener, as: Self.listenerNumber, to: .reading)
        }
        var concerned: [Int] = []
        for member in try ready.next() {
            if member.number == Self.listenerNumber {
                try accept(next, into: &server, at: now)
                // A newcomer may have taken the place of any other connection.
                concerned += server.numbers
            } else {
                if member.canRead { receive(from: member.number, into: &server, at: now) }
                concerned.append(member.number)
            }
        }
        return concerned
    }

    private mutating func accept(
        _ next: () throws(SystemError) -> FileDescriptor?, into server: inout HTTPServer,
        at now: Instant
    ) throws(SystemError) {
        for _ in 0..<acceptances {
            do throws(SystemError) {
                guard let stream = try next() else { return }
                lastNumber += 1
                let connection = Connection(stream)
                try ready.add(connection.stream.rawValue, as: lastNumber)
                connections[lastNumber] = connection
                server.open(lastNumber, from: Client(connection.stream.remoteHost), at: now)
            } catch {
                // The system has no room: evict another connection, and try again in the next turn.
                if server.makeRoom() { return }
                deadline = now + Self.pause
                return try ready.change(listener, as: Self.listenerNumber, to: [])
            }
        }
    }

    private mutating func receive(from number: Int, into server: inout HTTPServer, at now: Instant)
    {
        guard let connection = connections[number] else { return }
        // If nothing is waited for, this event is the end of the connection.
        guard !connection.interest.isEmpty else { return close(number, of: &server) }
        switch try? connection.stream.read(maximumBytes: readBytes) {
        case .bytes(let bytes): server.receive(bytes, from: number, at: now)
        case .wouldBlock: return
        case .ended: server.end(number)
        case nil: close(number, of: &server)
        }
    }

    private mutating func close(_ number: Int, of server: inout HTTPServer) {
        connections[number] = nil
        server.forget(number)
    }

    // MARK: Sending

    /// Sends as much as a client accepts, and closes its connection if it is finished.
    package mutating func send(
        to number: Int, from server: inout HTTPServer, at now: Instant
    ) throws(SystemError) {
        guard let connection = connections[number] else { return }
        var isFull = false
        while !isFull, case let output = server.output(of: number), !output.isEmpty {
            switch try? connection.stream.write(output) {
            case .written(let count):
                server.noteSent(count, to: number, at: now)
                isFull = count < output.count
            case .wouldBlock: isFull = true
            case .ended, nil: return close(number, of: &server)
            }
        }
        guard !server.isClosed(number) else { return close(number, of: &server) }
        if server.isEnding(number) { connection.stream.endWriting() }
        // After the client's last request, the connection stays readable: do not wait for that.
        let interest: ReadySet.Interest =
            isFull ? .writing : server.wantsBytes(from: number) ? .reading : []
        guard interest != connection.interest else { return }
        connection.interest = interest
        try ready.change(connection.stream.rawValue, as: number, to: interest)
    }
}

extension Client {
    /// The client with this address, for per-client limits; those without an address count as one.
    ///
    /// One machine can own a whole IPv6 /64 network. Only link-local addresses count as separate
    /// machines.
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
