import RaftHTTP
import RaftHTTPSockets
import RaftPOSIX
import Raft
import Testing

/// An HTTP server whose clients connect through socket pairs, with a pipe in place of the listener.
private final class Fixture {
    var server: HTTPServer
    var sockets: HTTPSockets
    var now = Instant.zero

    /// Whether accepting a connection fails, as it does when the process has run out of
    /// descriptors.
    var isFull = false

    private let listener: FileDescriptor
    private let listenerWriteEnd: FileDescriptor
    private var backlog: [Endpoint] = []

    /// One end of a connection.
    final class Endpoint {
        var stream: FileDescriptor?
        var received = ""

        init(_ stream: consuming FileDescriptor) { self.stream = consume stream }

        /// Reads all available bytes; returns true at the end of the stream.
        @discardableResult
        func read() throws -> Bool {
            while true {
                switch try stream?.read(maximumBytes: 1 << 16) {
                case .bytes(let bytes): received += String(decoding: bytes, as: UTF8.self)
                case .wouldBlock: return false
                case .ended, nil: return true
                }
            }
        }
    }

    init(connections maximumConnections: Int = 8, readBytes: Int = 1_024, acceptances: Int = 8)
        throws
    {
        SignalPipe.ignoreBrokenPipes()
        var limits = Limits()
        limits.maximumConnections = maximumConnections
        server = HTTPServer(limits)
        var pipe = try Pipe()
        listener = pipe.takeReader()
        listenerWriteEnd = pipe.takeWriter()
        sockets = try HTTPSockets(
            listener: listener.rawValue, bytesPerRead: readBytes, acceptsPerIteration: acceptances)
    }

    /// Connects a client, which sends this text.
    func connect(_ text: String = "") throws -> Endpoint {
        var channel = try SocketPair()
        backlog.append(Endpoint(channel.takeFirst()))
        _ = try listenerWriteEnd.write([0])
        let client = Endpoint(channel.takeSecond())
        _ = try client.stream?.write(Array(text.utf8)[...])
        return client
    }

    /// Runs one iteration of the event loop, and returns the numbers of the connections that had
    /// activity.
    @discardableResult
    func step() throws -> [Int] {
        let active = try sockets.acceptAndReceive(into: &server, at: now) {
            () throws(SystemError) in
            if isFull { throw SystemError(call: "accept", number: .tooManyOpenFiles) }
            guard case .bytes = try listener.read(maximumBytes: 1) else { return nil }
            return backlog.removeFirst().stream.take()
        }
        for number in active { try send(to: number) }
        return active
    }

    func send(to number: Int) throws { try sockets.sendOutput(to: number, from: &server, at: now) }

    /// Whether an event loop would wake up, at once or within this time.
    func wakes(within duration: Duration = .zero) throws -> Bool {
        try Poll.wait(for: [sockets.descriptor], until: .now + duration) != [[]]
    }
}

@Suite("The sockets of an HTTP server")
struct HTTPSocketsTests {
    private let get = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"

    @Test(
        "accepts and reads beyond the limit of one event loop iteration are left for the next iteration"
    )
    func shares() throws {
        let fixture = try Fixture(readBytes: get.utf8.count - 1, acceptances: 2)
        let clients = try [get, "", ""].map(fixture.connect)
        #expect(try fixture.step() == [1, 2])
        try fixture.step()
        #expect(fixture.server.connectionNumbers == [1, 2, 3])
        #expect(fixture.server.waitingConnections == [])
        #expect(try fixture.step() == [1])
        #expect(fixture.server.waitingConnections == [1])
        #expect(try !fixture.wakes())
        withExtendedLifetime(clients) {}
    }

    @Test(
        "a full send buffer does not wake the event loop until the client reads from it"
    )
    func longResponse() throws {
        let fixture = try Fixture()
        let client = try fixture.connect(get)
        for _ in 1...2 { try fixture.step() }
        let body = String(repeating: "x", count: 1 << 20) + "!"
        fixture.server.respond(Response(.ok, .text, body), to: 1, at: fixture.now)
        for _ in 1...2 { try fixture.send(to: 1) }
        while fixture.server.unsentBytes > 0 {
            #expect(try !fixture.wakes())
            try client.read()
            try #require(try fixture.step() == [1])
        }
        #expect(try !client.read())
        #expect(client.received.hasSuffix("\r\n\r\n" + body))
        #expect(try !fixture.wakes())
    }

    @Test(
        "after its last response, the server half-closes the connection and waits for the client to close it"
    )
    func lastResponse() throws {
        let fixture = try Fixture()
        let client = try fixture.connect("nonsense\r\n\r\n")
        for _ in 1...2 { try fixture.step() }
        #expect(try client.read())
        #expect(client.received.hasPrefix("HTTP/1.1 400 "))
        #expect(fixture.server.connectionNumbers == [1])
        client.stream?.shutDownWriting()
        try fixture.step()
        #expect(fixture.server.connectionNumbers == [])
    }

    @Test(
        "a half-closed connection does not wake the event loop, and is removed when the client disconnects"
    )
    func leavingClient() throws {
        let fixture = try Fixture()
        let client = try fixture.connect(get)
        client.stream?.shutDownWriting()
        for _ in 1...3 { try fixture.step() }
        #expect(fixture.server.waitingConnections == [1])
        #expect(try !fixture.wakes())
        client.stream = nil
        // A child that another test is starting may hold the connection for a moment.
        #expect(try fixture.wakes(within: .seconds(20)))
        try fixture.step()
        #expect(fixture.server.connectionNumbers == [])
    }

    @Test(
        "at the connection limit, a new client evicts an existing client, whose connection is closed"
    )
    func eviction() throws {
        let fixture = try Fixture(connections: 1)
        let first = try fixture.connect()
        try fixture.step()
        let second = try fixture.connect()
        try fixture.step()
        #expect(fixture.server.connectionNumbers == [2])
        // A child that another test is starting may hold the connection for a moment.
        let end = Instant.now + .seconds(20)
        while try !first.read(), .now < end { Poll.sleep(for: .milliseconds(1)) }
        #expect(try first.read())
        #expect(try !second.read())
    }

    @Test(
        "when file descriptors run out, the server evicts a client or else stops accepting for 100 ms"
    )
    func noRoom() throws {
        let fixture = try Fixture()
        let first = try fixture.connect()
        try fixture.step()
        let second = try fixture.connect()
        fixture.isFull = true
        try fixture.step()
        #expect(fixture.server.connectionNumbers == [])
        #expect(fixture.sockets.deadline == nil)
        try fixture.step()
        let deadline = Instant.zero + .milliseconds(100)
        #expect(fixture.sockets.deadline == deadline)
        fixture.isFull = false
        fixture.now = deadline - .microseconds(1)
        try fixture.step()
        #expect(fixture.server.connectionNumbers == [])
        fixture.now = deadline
        try fixture.step()
        #expect(fixture.server.connectionNumbers == [2])
        #expect(fixture.sockets.deadline == nil)
        withExtendedLifetime((first, second)) {}
    }
}
