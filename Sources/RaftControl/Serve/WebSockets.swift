internal import HTTP
internal import POSIX
internal import Raft

/// The sockets of `raftctl serve`: the listener, and one for each client.
struct WebSockets: ~Copyable {
    /// A connection, closed when its last reference is gone.
    private final class Owner {
        let stream: TCPStream

        var interest = ReadySet.Interest.reading

        init(_ stream: consuming TCPStream) { self.stream = stream }
    }

    /// The most bytes to read from a connection, and the most connections to accept, in one turn.
    private static let (readBytes, acceptances) = (4_096, 64)

    /// How long to stop accepting connections after the system runs out of resources.
    private static let pause = Duration.milliseconds(100)

    private let listener: TCPListener
    private let ready: ReadySet
    private var owners: [Int: Owner] = [:]
    private var nextNumber = 1
    private var acceptsFrom = Instant.zero

    /// The descriptor to wait on: readable when any of the sockets is ready.
    var descriptor: CInt { ready.descriptor }

    init(_ listener: consuming TCPListener) throws(SystemError) {
        let ready = try ReadySet()
        try ready.add(listener.descriptor, as: 0)
        self.listener = listener
        self.ready = ready
    }

    /// When to accept connections again, after there was no room for them.
    func deadline(at now: Instant) -> Instant? { acceptsFrom > now ? acceptsFrom : nil }

    // MARK: Receiving

    /// Accepts connections, and reads requests.
    mutating func receive(into server: inout HTTPServer, at now: Instant) throws(SystemError) {
        if now >= acceptsFrom, acceptsFrom > .zero {
            acceptsFrom = .zero
            try ready.change(listener.descriptor, as: 0, to: .reading)
        }
        for member in try ready.next() {
            if member.number == 0 {
                try accept(into: &server, at: now)
            } else if member.canRead {
                receive(from: member.number, into: &server, at: now)
            }
        }
    }

    private mutating func accept(into server: inout HTTPServer, at now: Instant) throws(SystemError)
    {
        for _ in 0..<Self.acceptances {
            do throws(SystemError) {
                guard let stream = try listener.accept() else { return }
                let owner = Owner(stream)
                try ready.add(owner.stream.descriptor, as: nextNumber)
                owners[nextNumber] = owner
                server.open(nextNumber, from: owner.stream.remoteHost.client, at: now)
                nextNumber += 1
            } catch {
                // Out of resources: evict another connection, and try again in the next turn.
                if server.makeRoom() { return }
                acceptsFrom = now + Self.pause
                return try ready.change(listener.descriptor, as: 0, to: [])
            }
        }
    }

    private mutating func receive(
        from number: Int, into server: inout HTTPServer, at now: Instant
    ) {
        guard let owner = owners[number] else { return }
        // With no interest registered, an event can only mean that the connection has ended.
        guard !owner.interest.isEmpty else { return close(number, of: &server) }
        switch try? owner.stream.read(maximumBytes: Self.readBytes) {
        case .bytes(let bytes): server.receive(bytes, from: number, at: now)
        case .wouldBlock: return
        case .ended: server.end(number)
        case nil: close(number, of: &server)
        }
    }

    private mutating func close(_ number: Int, of server: inout HTTPServer) {
        owners[number] = nil
        server.forget(number)
    }

    // MARK: Sending

    /// Sends as much as the clients accept, and closes the connections that are finished.
    mutating func send(from server: inout HTTPServer, at now: Instant) throws(SystemError) {
        for number in server.numbers {
            try send(to: number, from: &server, at: now)
            if server.isClosed(number) { close(number, of: &server) }
        }
    }

    /// Sends as much as a client accepts, and waits for room for the rest.
    private mutating func send(
        to number: Int, from server: inout HTTPServer, at now: Instant
    ) throws(SystemError) {
        guard let owner = owners[number] else { return server.forget(number) }
        let output = server.output(of: number)
        if !output.isEmpty {
            switch try? owner.stream.write(output) {
            case .written(let count): server.noteSent(count, to: number, at: now)
            case .wouldBlock: break
            case .ended, nil: return close(number, of: &server)
            }
        }
        if server.isEnding(number) { owner.stream.endWriting() }
        let isWaiting = !server.output(of: number).isEmpty
        // After the client's last request, the connection stays readable: do not wait for that.
        let interest: ReadySet.Interest =
            isWaiting ? .writing : server.wantsBytes(from: number) ? .reading : []
        guard interest != owner.interest else { return }
        owner.interest = interest
        try ready.change(owner.stream.descriptor, as: number, to: interest)
    }
}

extension SocketAddress.Host? {
    /// The client with this address, for per-client limits.
    ///
    /// One machine can own a whole IPv6 /64 network. Only link-local addresses count as separate
    /// machines.
    var client: Client {
        switch self {
        case .ipv4(let bits): Client(0, UInt64(bits))
        case .ipv6(let high, let low, _):
            Client(high, low, sharesNetwork: high >> 54 != Self.linkLocal)
        case nil: Client(0, 0)
        }
    }

    /// The first 10 bits of a link-local address (RFC 4291, §2.5.6).
    private static var linkLocal: UInt64 { 0b11_1111_1010 }
}
