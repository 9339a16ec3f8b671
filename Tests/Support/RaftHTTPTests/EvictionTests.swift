import RaftHTTP
import Raft
import Testing

@Suite("Connection limits and eviction")
struct EvictionTests {
    @Test("a thousand idle connections do not lock out a new client")
    func manyIdle() {
        var server = HTTPServer()
        for number in 0..<1_000 { server.openConnection(number, at: .milliseconds(number)) }
        let now = Instant.seconds(1)
        server.openConnection(1_000, at: now)
        server.receive(get, from: 1_000, at: now)
        #expect(server.waitingRequests.map(\.number) == [1_000])
        let open = server.openNumbers
        #expect(open.count == 512)
        #expect(open.first == 489, "those that waited longest have gone")
    }

    @Test(
        "a client that uses up all connection slots cannot lock out other clients",
        arguments: ClientBehaviour.allCases)
    func full(behaviour: ClientBehaviour) {
        var server = HTTPServer.limited(to: 8)
        server.open(1...1, from: 7, .awaitsResponse)
        server.open(2...20, from: 6, behaviour)
        server.open(21...21, from: 5, .awaitsResponse)
        #expect(!server.isClosed(1), "who has one connection keeps it")
        #expect(!server.isClosed(21))
        let open = server.openNumbers
        #expect(open == [1] + Array(15...21), "of his own the oldest have gone")
    }

    @Test(
        "a client's connections with unread responses are evicted before its new connections and event streams"
    )
    func fullOfOne() {
        var server = HTTPServer.limited(to: 6)
        server.open(1...4, from: 6, .streamsEvents)
        server.open(5...6, from: 6, .ignoresResponse)
        server.open(7...8, from: 6, .sendsNothing)
        #expect(server.connectionNumbers.filter { server.isClosed($0) } == [5, 6])
    }

    @Test(
        "a full server evicts from the network with the most connections, and there from the busiest address"
    )
    func networks() {
        var server = HTTPServer.limited(to: 6)
        func open(_ numbers: ClosedRange<Int>, _ client: ClientIdentity) {
            for number in numbers {
                server.openConnection(number, from: client, at: .milliseconds(number))
            }
        }
        open(1...1, ClientIdentity(9, 1, sharesNetwork: true))
        open(2...3, ClientIdentity(9, 2, sharesNetwork: true))
        open(4...5, ClientIdentity(0, 7))
        open(6...6, ClientIdentity(0, 8))
        open(7...7, ClientIdentity(0, 9))
        #expect(server.openNumbers == [1, 3, 4, 5, 6, 7], "the other one there keeps its place")
        open(8...9, ClientIdentity(9, 2, sharesNetwork: true))
        #expect(server.openNumbers == [1, 5, 6, 7, 8, 9])
    }

    @Test("connections that have received their last response are evicted first")
    func ending() {
        var server = HTTPServer.limited(to: 3)
        server.open(1...2, from: 7, .sendsNothing)
        server.receive(Array("nonsense\n".utf8), from: 2, at: .milliseconds(9))
        server.drain(2, at: .milliseconds(9))
        server.open(10...10, from: 7, .sendsNothing)
        server.open(11...11, from: 7, .sendsNothing)
        #expect(server.openNumbers == [1, 10, 11])
    }

    @Test(
        "at the limit of event streams, a stream is evicted from the client that has the most"
    )
    func manyStreams() {
        var server = HTTPServer.limited(to: 100, streams: 4)
        server.open(1...1, from: 7, .streamsEvents)
        server.open(2...20, from: 6, .streamsEvents)
        server.open(21...22, from: 5, .streamsEvents)
        #expect(server.streamCount == 4)
        #expect(server.openNumbers == [1, 20, 21, 22])
    }

    @Test("a flood of new clients cannot evict the older half of the event streams")
    func manyAddresses() {
        var server = HTTPServer.limited(to: 100, streams: 4)
        for number in 1...20 {
            server.open(number...number, from: UInt64(number), .streamsEvents)
            server.drain(number, at: .milliseconds(number))
        }
        #expect(server.openNumbers == [1, 2, 19, 20])
        server.removeConnection(1)
        for number in 21...30 { server.open(number...number, from: UInt64(number), .streamsEvents) }
        #expect(
            server.openNumbers == [2, 19, 29, 30],
            "whoever has watched for longest comes next")
    }

    @Test("ordinary connections never evict an event stream, however many addresses they come from")
    func manyElse() {
        var server = HTTPServer.limited(to: 8, streams: 4)
        server.open(1...4, from: 7, .streamsEvents)
        for number in 5...20 { server.open(number...number, from: UInt64(number), .sendsNothing) }
        #expect(server.openNumbers == Array(1...4) + Array(17...20))
    }

    @Test("a HEAD request for an event stream does not evict an existing stream")
    func headOfStream() {
        var server = HTTPServer.limited(to: 100, streams: 2)
        server.open(1...2, from: 6, .streamsEvents)
        server.openConnection(3, from: ClientIdentity(0, 5), at: .zero)
        server.receive(Array("HEAD / HTTP/1.1\r\nHost: a\r\n\r\n".utf8), from: 3, at: .zero)
        let isStreamed = server.beginStream(to: 3, at: .zero)
        #expect(!isStreamed)
        #expect(server.statusLine(3) == "HTTP/1.1 200 OK")
        #expect(server.connectionNumbers.filter { server.isClosed($0) } == [])
        #expect(server.streamCount == 2)
    }

    @Test(
        "a stalled event stream is evicted before an older one that is still being read"
    )
    func manyViewers() {
        var server = HTTPServer.limited(to: 100, streams: 4)
        for number in 1...4 { server.open(number...number, from: UInt64(number), .streamsEvents) }
        for number in 1...4 { server.drain(number, at: .milliseconds(10)) }
        server.publish(.comment, at: .milliseconds(20))
        for number in 1...3 { server.drain(number, at: .milliseconds(30)) }
        server.open(50...50, from: 50, .streamsEvents)
        #expect(server.isClosed(4))
        server.drain(50, at: .milliseconds(60))
        server.open(70...70, from: 70, .streamsEvents)
        #expect(server.openNumbers == [1, 2, 50, 70])
    }

    @Test(
        "a request gets 503 if it would overflow the receive memory that all connections share"
    )
    func receivedBytes() {
        var limits = Limits()
        limits.contentBytes = 1 << 20
        limits.receivedBytes = 1 << 20
        limits.makeErrorResponse = { status, _ in Response(status, .json, "{}") }
        var server = HTTPServer(limits)
        let head = Array("PUT /a HTTP/1.1\r\nHost: a\r\nContent-Length: 600000\r\n\r\n".utf8)
        let half = [UInt8](repeating: 1, count: 599_999)
        for number in 1...2 {
            server.openConnection(number, at: .zero)
            server.receive(head + half, from: number, at: .zero)
        }
        #expect(statusLines(server) == ["", "HTTP/1.1 503 Service Unavailable"])
        #expect(server.text(2).hasSuffix("\r\n\r\n{}"))
        server.receive([1], from: 1, at: .zero)
        #expect(server.waitingRequests.map(\.request.content.count) == [600_000])
    }

    private func statusLines(_ server: HTTPServer) -> [String] {
        server.connectionNumbers.map { server.statusLine($0) }
    }
}
