import RaftHTTP
import RaftHTTPSockets
import RaftPOSIX
import Raft
import Testing

/// A server whose clients connect through channels; a pipe stands in for the listener.
private final class Stage {
    var server: HTTPServer
    var sockets: HTTPSockets
    var now = Instant.zero

    /// Whether accepting fails, as it does without a free descriptor.
    var isFull = false

    private let listener: FileDescriptor
    private let bell: FileDescriptor
    private var backlog: [End] = []

    /// One end of a connection.
    final class End {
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
        bell = pipe.takeWriter()
        sockets = try HTTPSockets(
            listener: listener.rawValue, bytesPerRead: readBytes, acceptsPerIteration: acceptances)
    }

    /// Connects a client, which sends this text.
    func connect(_ text: String = "") throws -> End {
        var channel = try SocketPair()
        backlog.append(End(channel.takeFirst()))
        _ = try bell.write([0])
        let client = End(channel.takeSecond())
        _ = try client.stream?.write(Array(text.utf8)[...])
        return client
    }

    /// Receives and sends once, and returns the connections that were concerned.
    @discardableResult
    func turn() throws -> [Int] {
        let concerned = try sockets.receive(into: &server, at: now) { () throws(SystemError) in
            if isFull { throw SystemError(call: "accept", number: .tooManyOpenFiles) }
            guard case .bytes = try listener.read(maximumBytes: 1) else { return nil }
            return backlog.removeFirst().stream.take()
        }
        for number in concerned { try send(to: number) }
        return concerned
    }

    func send(to number: Int) throws { try sockets.send(to: number, from: &server, at: now) }

    /// Whether an event loop would wake up, at once or within this time.
    func wakes(within duration: Duration = .zero) throws -> Bool {
        try Poll.wait(for: [sockets.descriptor], until: .now + duration) != [[]]
    }
}

@Suite("The sockets of an HTTP server")
struct HTTPSocketsTests {
    private let get = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"

    @Test("a turn accepts and reads no more than its share, and the next one goes on")
    func shares() throws {
        let stage = try Stage(readBytes: get.utf8.count - 1, acceptances: 2)
        let clients = try [get, "", ""].map(stage.connect)
        #expect(try stage.turn() == [1, 2])
        try stage.turn()
        #expect(stage.server.connectionNumbers == [1, 2, 3])
        #expect(stage.server.waitingConnections == [])
        #expect(try stage.turn() == [1])
        #expect(stage.server.waitingConnections == [1])
        #expect(try !stage.wakes())
        withExtendedLifetime(clients) {}
    }

    @Test("a response that fills the socket wakes the loop only when the client has made room")
    func longResponse() throws {
        let stage = try Stage()
        let client = try stage.connect(get)
        for _ in 1...2 { try stage.turn() }
        let body = String(repeating: "x", count: 1 << 20) + "!"
        stage.server.respond(Response(.ok, .text, body), to: 1, at: stage.now)
        for _ in 1...2 { try stage.send(to: 1) }
        while stage.server.unsentBytes > 0 {
            #expect(try !stage.wakes())
            try client.read()
            try #require(try stage.turn() == [1])
        }
        #expect(try !client.read() && client.received.hasSuffix("\r\n\r\n" + body))
        #expect(try !stage.wakes())
    }

    @Test("after the last response the client sees the end, and its own end closes the connection")
    func lastResponse() throws {
        let stage = try Stage()
        let client = try stage.connect("nonsense\r\n\r\n")
        for _ in 1...2 { try stage.turn() }
        #expect(try client.read() && client.received.hasPrefix("HTTP/1.1 400 "))
        #expect(stage.server.connectionNumbers == [1])
        client.stream?.endWriting()
        try stage.turn()
        #expect(stage.server.connectionNumbers == [])
    }

    @Test("a client that has stopped sending wakes no loop, and is forgotten when it leaves")
    func leavingClient() throws {
        let stage = try Stage()
        let client = try stage.connect(get)
        client.stream?.endWriting()
        for _ in 1...3 { try stage.turn() }
        #expect(try stage.server.waitingConnections == [1] && !stage.wakes())
        client.stream = nil
        // A child that another test is starting may hold the connection for a moment.
        #expect(try stage.wakes(within: .seconds(20)))
        try stage.turn()
        #expect(stage.server.connectionNumbers == [])
    }

    @Test("a newcomer takes the place of another client, whose connection is closed")
    func eviction() throws {
        let stage = try Stage(connections: 1)
        let first = try stage.connect()
        try stage.turn()
        let second = try stage.connect()
        try stage.turn()
        #expect(stage.server.connectionNumbers == [2])
        // A child that another test is starting may hold the connection for a moment.
        let end = Instant.now + .seconds(20)
        while try !first.read(), .now < end { Poll.sleep(for: .milliseconds(1)) }
        #expect(try first.read() && !second.read())
    }

    @Test("without a free descriptor a client is evicted; if there is none, accepting pauses")
    func noRoom() throws {
        let stage = try Stage()
        let first = try stage.connect()
        try stage.turn()
        let second = try stage.connect()
        stage.isFull = true
        try stage.turn()
        #expect(stage.server.connectionNumbers == [])
        #expect(stage.sockets.deadline == nil)
        try stage.turn()
        let deadline = Instant.zero + .milliseconds(100)
        #expect(stage.sockets.deadline == deadline)
        stage.isFull = false
        stage.now = deadline - .microseconds(1)
        try stage.turn()
        #expect(stage.server.connectionNumbers == [])
        stage.now = deadline
        try stage.turn()
        #expect(stage.server.connectionNumbers == [2])
        #expect(stage.sockets.deadline == nil)
        withExtendedLifetime((first, second)) {}
    }
}
