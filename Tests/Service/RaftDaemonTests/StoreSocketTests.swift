import Glibc
import RaftPOSIX
import Raft
import RaftStore
import Testing

@testable import RaftDaemon
@testable import RaftHost
@testable import RaftService
@testable import RaftServer

@Suite("The store's Unix socket for one leader's term")
struct StoreSocketTests {
    /// Waits until the socket has received a request.
    private static func waitForRequest(_ socket: StoreSocket) throws -> [ServiceInput] {
        let end = Instant.now + .seconds(20)
        while Instant.now < end {
            _ = try Poll.wait(for: [socket.descriptor], until: end)
            let inputs = try socket.receiveRequests(from: { _ in true }, at: .now)
            if !inputs.isEmpty { return inputs }
        }
        return []
    }

    /// Allows a read of all keys, and builds the key listing that the socket then requests.
    private static func allow(
        _ ticket: UInt64, on socket: StoreSocket, from store: Store
    ) throws -> FinishedKeyListing {
        let answer = ClientResponse(ticket: ticket, outcome: .readable)
        guard
            case .list(let request)? = socket.respondToClients(
                with: [answer], from: store, at: .now
            ).first
        else {
            throw Unexpected()
        }
        return FinishedKeyListing(request: request, json: request.json(from: store))
    }

    /// Waits for a response, and returns its HTTP status line.
    static func status(_ client: borrowing FileDescriptor) throws -> String? {
        _ = try Poll.wait(for: [client.rawValue], until: .now + .seconds(20))
        guard case .bytes(let bytes) = try client.read(maximumBytes: 4_096) else { return nil }
        return String(String(decoding: bytes, as: UTF8.self).prefix { $0 != "\r\n" })
    }

    /// Connects to the socket at this path, sends an HTTP request, and returns the connection.
    static func sendRequest(
        _ line: String, fields: String = "", at path: String
    ) throws -> FileDescriptor {
        let client = try FileDescriptor(connectedTo: path)
        let request = "\(line) HTTP/1.1\r\nHost: raft\r\n\(fields)\r\n"
        _ = try client.write(Array(request.utf8)[...])
        return client
    }

    /// Serves the socket until the connection ends, and returns everything that the client got.
    private static func readToEnd(
        for client: borrowing FileDescriptor, from socket: StoreSocket
    ) throws -> [UInt8] {
        var received: [UInt8] = []
        let end = Instant.now + .seconds(20)
        while Instant.now < end {
            _ = try Poll.wait(for: [socket.descriptor, client.rawValue], until: end)
            _ = try socket.receiveRequests(from: { _ in true }, at: .now)
            switch try client.read(maximumBytes: 1 << 16) {
            case .bytes(let bytes): received += bytes
            case .wouldBlock: continue
            case .ended: return received
            }
        }
        Issue.record("the connection does not end")
        return received
    }

    @Test("a read on the store's socket is answered only after the Raft server has allowed it")
    func answer() throws {
        let directory = try DaemonDirectory()
        let socket = try StoreSocket(at: directory.file("3"), in: Term(3))
        let client = try Self.sendRequest("GET /store/a", at: directory.file("3"))
        guard case .read(let ticket)? = try Self.waitForRequest(socket).first else {
            return #expect(Bool(false), "a read is what was asked for")
        }
        #expect(try client.read(maximumBytes: 1) == .wouldBlock)
        _ = socket.respondToClients(
            with: [ClientResponse(ticket: ticket, outcome: .readable)], from: Store(), at: .now)
        #expect(try Self.status(client) == "HTTP/1.1 404 Not Found")
    }

    @Test("when the peer stops leading, waiting clients get status 504, and the socket is removed")
    func end() throws {
        let directory = try DaemonDirectory()
        let path = directory.file("3")
        var socket: StoreSocket? = try StoreSocket(at: path, in: Term(3))
        let client = try Self.sendRequest("DELETE /store/a", at: path)
        _ = try socket.map { try Self.waitForRequest($0) }
        socket?.endAllRequests(at: .now)
        socket = nil
        #expect(try Self.status(client) == "HTTP/1.1 504 Gateway Timeout")
        // A child that another test is starting may hold the connection for a moment.
        _ = try Poll.wait(for: [client.rawValue], until: .now + .seconds(20))
        #expect(try client.read(maximumBytes: 1) == .ended)
        #expect(throws: SystemError.self) { _ = try FileDescriptor(connectedTo: path) }
    }

    @Test(
        "an unauthorized client gets status 403 instead of a connection reset",
        arguments: [true, false])
    func unauthorizedClient(asksFirst: Bool) async {
        // A child that another test is starting would keep a closed connection open.
        await #expect(processExitsWith: .success) { [asksFirst = asksFirst as Bool] in
            SignalPipe.ignoreBrokenPipes()
            let directory = try DaemonDirectory()
            let socket = try StoreSocket(at: directory.file("3"), in: Term(3))
            let client = try FileDescriptor(connectedTo: directory.file("3"))
            let request = Array("GET /store/a HTTP/1.1\r\nHost: raft\r\n\r\n".utf8)[...]
            if asksFirst { #expect(try client.write(request) == .written(request.count)) }
            #expect(try socket.receiveRequests(from: { _ in false }, at: .now) == [])
            if !asksFirst { #expect(try client.write(request) == .written(request.count)) }
            #expect(try Self.status(client) == "HTTP/1.1 403 Forbidden")
            // Call `read` directly, because `FileDescriptor` reports a reset as the end of the
            // stream.
            var byte: UInt8 = 0
            let count = unsafe read(client.rawValue, &byte, 1)
            #expect(count == 0)
            #expect(try socket.receiveRequests(from: { _ in false }, at: .now) == [])
        }
    }

    @Test(
        "a rejected client is told about hidepid only if raftd cannot see it",
        arguments: [true, false])
    func hiddenClient(isHidden: Bool) throws {
        let directory = try DaemonDirectory()
        let socket = try StoreSocket(at: directory.file("3"), in: Term(3))
        let client = try FileDescriptor(connectedTo: directory.file("3"))
        _ = try socket.receiveRequests(
            from: { _ in false }, isVisible: { $0.isVisible && !isHidden }, at: .now)
        guard case .bytes(let bytes) = try client.read(maximumBytes: 4_096) else {
            throw Unexpected()
        }
        #expect(String(decoding: bytes, as: UTF8.self).contains("hidepid") == isHidden)
    }

    @Test("at most 16 unauthorized clients stay connected, each for at most five seconds")
    func manyUnauthorizedClients() async {
        await #expect(processExitsWith: .success) {
            SignalPipe.ignoreBrokenPipes()
            let directory = try DaemonDirectory()
            let socket = try StoreSocket(at: directory.file("3"), in: Term(3))
            let now = Instant.now
            let clients = try (1...20).map { _ in
                let client = try FileDescriptor(connectedTo: directory.file("3"))
                _ = try socket.receiveRequests(from: { _ in false }, at: now)
                return dup(client.rawValue)
            }
            func connected() -> [Int] {
                clients.indices.filter { unsafe write(clients[$0], "G", 1) == 1 }
            }
            #expect(connected() == Array(4..<20))
            #expect(socket.deadline == now + .seconds(5))
            _ = try socket.receiveRequests(from: { _ in false }, at: now + .seconds(5))
            #expect(connected() == [])
            #expect(socket.deadline == nil)
        }
    }

    /// Returns a store whose listing is long, and with its values larger than a socket's buffer.
    private static func largeStore() throws -> Store {
        var store = Store()
        for index in UInt64(1)...100 {
            let key = try #require(StoreKey("\(index)"))
            let change = StoreChange.put(key, value: [UInt8](repeating: 120, count: 10_000))
            _ = store.applyTransaction(
                StoreTransaction(term: nil, changes: [change]),
                at: LogPosition(term: Term(3), index: LogIndex(index)))
        }
        return store
    }

    @Test("a request to list many keys is answered only once the listing has been built")
    func listing() throws {
        let directory = try DaemonDirectory()
        let socket = try StoreSocket(at: directory.file("3"), in: Term(3))
        let client = try Self.sendRequest("GET /store", at: directory.file("3"))
        guard case .read(let ticket)? = try Self.waitForRequest(socket).first else {
            return #expect(Bool(false), "a read is what was asked for")
        }
        let store = try Self.largeStore()
        let listing = try Self.allow(ticket, on: socket, from: store)
        #expect(try client.read(maximumBytes: 1) == .wouldBlock)
        #expect(socket.respondToClients(with: [], listings: [listing], from: store, at: .now) == [])
        #expect(try Self.status(client) == "HTTP/1.1 200 OK")
    }

    @Test("a response of a megabyte arrives in full before 'Connection: close' ends the connection")
    func longAnswer() throws {
        let directory = try DaemonDirectory()
        let socket = try StoreSocket(at: directory.file("3"), in: Term(3))
        let client = try Self.sendRequest(
            "GET /store?values=1", fields: "Connection: close\r\n", at: directory.file("3"))
        guard case .read(let ticket)? = try Self.waitForRequest(socket).first else {
            return #expect(Bool(false), "a read is what was asked for")
        }
        let store = try Self.largeStore()
        let listing = try Self.allow(ticket, on: socket, from: store)
        _ = socket.respondToClients(with: [], listings: [listing], from: store, at: .now)
        let answer = String(decoding: try Self.readToEnd(for: client, from: socket), as: UTF8.self)
        #expect(answer.hasPrefix("HTTP/1.1 200 OK"))
        #expect(answer.hasSuffix("}\n"))
        #expect(answer.count { $0 == "x" } >= 1_000_000)
    }

    @Test(
        "without a free file descriptor, a new client has to wait, and the event loop does not spin"
    )
    func noDescriptor() async {
        await #expect(processExitsWith: .success) {
            let directory = try DaemonDirectory()
            let socket = try StoreSocket(at: directory.file("3"), in: Term(3))
            let client = try Self.sendRequest("GET /store/a", at: directory.file("3"))
            let now = Instant.now
            let inputs = try withoutDescriptors {
                try socket.receiveRequests(from: { _ in true }, at: now)
            }
            #expect(inputs == [])
            let deadline = try #require(socket.deadline)
            #expect(deadline > now)
            #expect(try Poll.wait(for: [socket.descriptor], until: now) == [[]])
            _ = try socket.receiveRequests(from: { _ in true }, at: deadline)
            #expect(socket.deadline != deadline)
            #expect(try Self.waitForRequest(socket).count == 1)
            _ = client
        }
    }

    @Test(
        "a client that has half-closed its connection gets its response, and the event loop does not spin"
    )
    func halfClosed() throws {
        let directory = try DaemonDirectory()
        let socket = try StoreSocket(at: directory.file("3"), in: Term(3))
        let client = try Self.sendRequest("GET /store/a", at: directory.file("3"))
        client.shutDownWriting()
        guard case .read(let ticket)? = try Self.waitForRequest(socket).first else {
            return #expect(Bool(false), "a read is what was asked for")
        }
        _ = try socket.receiveRequests(from: { _ in true }, at: .now)
        #expect(try Poll.wait(for: [socket.descriptor], until: .zero) == [[]])
        _ = socket.respondToClients(
            with: [ClientResponse(ticket: ticket, outcome: .readable)], from: Store(), at: .now)
        let answer = try Self.readToEnd(for: client, from: socket)
        #expect(answer.starts(with: "HTTP/1.1 404 Not Found".utf8))
    }

    @Test("a request that stays incomplete is answered with status 408 at the deadline")
    func incomplete() throws {
        let directory = try DaemonDirectory()
        let socket = try StoreSocket(at: directory.file("3"), in: Term(3))
        let client = try FileDescriptor(connectedTo: directory.file("3"))
        _ = try client.write(Array("GET /store/a HTTP/1.1\r\n".utf8)[...])
        let now = Instant.now
        // The first call accepts the connection, and the second reads from it.
        for _ in 1...2 { #expect(try socket.receiveRequests(from: { _ in true }, at: now) == []) }
        #expect(try client.read(maximumBytes: 1) == .wouldBlock)
        _ = try socket.receiveRequests(from: { _ in true }, at: try #require(socket.deadline))
        #expect(try Self.status(client) == "HTTP/1.1 408 Request Timeout")
    }

    @Test("a client that disconnects is forgotten, so that the event loop has nothing to wait for")
    func leavingClient() throws {
        let directory = try DaemonDirectory()
        let socket = try StoreSocket(at: directory.file("3"), in: Term(3))
        do {
            let client = try Self.sendRequest("GET /store/a", at: directory.file("3"))
            _ = try Self.waitForRequest(socket)
            #expect(socket.deadline != nil)
            _ = client
        }
        let end = Instant.now + .seconds(20)
        while socket.deadline != nil, Instant.now < end {
            _ = try Poll.wait(for: [socket.descriptor], until: end)
            _ = try socket.receiveRequests(from: { _ in true }, at: .now)
        }
        #expect(socket.deadline == nil)
        // A child that another test is starting has a copy of the closed connection until its
        // `exec`, and epoll reports the connection for that long.
        while try Poll.wait(for: [socket.descriptor], until: .zero) != [[]] {
            try #require(Instant.now < end, "the event loop would spin")
            Poll.sleep(for: .milliseconds(10))
        }
    }
}
