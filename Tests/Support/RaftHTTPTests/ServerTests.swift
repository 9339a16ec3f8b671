import RaftHTTP
import Raft
import Testing

@Suite("The HTTP server without sockets")
struct ServerTests {
    @Test("a response has a content type, a length and strict security headers")
    func answers() {
        var server = HTTPServer()
        server.date = "Thu, 01 Jan 1970 00:00:00 GMT"
        server.openConnection(1, at: .zero)
        server.receive(get, from: 1, at: .zero)
        #expect(server.waitingRequests.map(\.request) == [Request(path: "/state", host: "a")])
        server.respond(Response(.ok, .json, "[]\n"), to: 1, at: .zero)
        #expect(
            server.text(1) == """
                HTTP/1.1 200 OK\r
                Date: Thu, 01 Jan 1970 00:00:00 GMT\r
                Content-Type: application/json\r
                Content-Length: 3\r
                Connection: keep-alive\r
                Cache-Control: no-store\r
                Content-Security-Policy: default-src 'none'; frame-ancestors 'none'\r
                X-Content-Type-Options: nosniff\r
                Referrer-Policy: no-referrer\r
                Cross-Origin-Resource-Policy: same-origin\r
                \r
                []

                """)
        #expect(server.waitingRequests.isEmpty)
        server.drain(1, at: .zero)
        #expect(!server.isClosed(1))
    }

    @Test(
        "a large body is sent separately from its headers, and all its recipients share one copy in memory"
    )
    func longBody() {
        var server = HTTPServer()
        let page = Response(.ok, .html, String(repeating: "page\n", count: 50_000))
        let bodies = [1, 2].map { number in
            server.openConnection(number, at: .zero)
            server.receive(get, from: number, at: .zero)
            server.respond(page, to: number, at: .zero)
            #expect(server.text(number).hasSuffix("same-origin\r\n\r\n"))
            server.drain(number, at: .zero)
            return server.output(of: number)
        }
        #expect(bodies == [page.body[...], page.body[...]])
        let addresses = unsafe bodies.map { body in unsafe body.withUnsafeBytes { $0.baseAddress } }
        #expect(unsafe addresses[0] == addresses[1])
        server.didSend(249_999, to: 1, at: .zero)
        #expect(server.text(1) == "\n")
        server.drain(1, at: .zero)
        server.receive(get, from: 1, at: .zero)
        #expect(server.waitingRequests.map(\.number) == [1])
    }

    @Test("a HEAD request gets the same headers as a GET request, without the body")
    func head() {
        var server = HTTPServer()
        for number in [1, 2] { server.openConnection(number, at: .zero) }
        server.receive(get, from: 1, at: .zero)
        server.receive(Array("HEAD /state HTTP/1.1\r\nHost: a\r\n\r\n".utf8), from: 2, at: .zero)
        for number in [1, 2] { server.respond(Response(.ok, .text, "body"), to: number, at: .zero) }
        #expect(server.text(1) == server.text(2) + "body")
    }

    @Test(
        "the response to OPTIONS has the status that GET would get, lists the allowed methods, and has no body"
    )
    func options() {
        var server = HTTPServer()
        for number in [1, 2] {
            server.openConnection(number, at: .zero)
            server.receive(Array("OPTIONS /leader HTTP/1.0\r\n\r\n".utf8), from: number, at: .zero)
        }
        server.respond(Response(.serviceUnavailable, .text, "body"), to: 1, at: .zero)
        #expect(server.statusLine(1) == "HTTP/1.1 503 Service Unavailable")
        #expect(server.text(1).contains("\r\nContent-Length: 0\r\nAllow: GET, HEAD, OPTIONS\r\n"))
        #expect(server.text(1).hasSuffix("\r\n\r\n"))
        let isStreamed = server.beginStream(to: 2, at: .zero)
        #expect(!isStreamed)
        #expect(server.statusLine(2) == "HTTP/1.1 200 OK")
        #expect(server.text(2).contains("\r\nContent-Length: 0\r\n"))
        server.drain(2, at: .zero)
        #expect(server.isLingering(2))
    }

    @Test(
        "an error response to HEAD has a date and no body (RFC 9110)",
        arguments: [
            ("HEAD / HTTP/2.0\r\n\r\n", 505), ("HEAD / HTTP/1.1\r\n\r\n", 400),
            ("\r\nHEAD / HTTP/1.1\r\nHost\r\n\r\n", 400),
            ("HEAD / HTTP/1.1\r\nA: \(String(repeating: "b", count: 100))", 431),
            ("HEAD /\(String(repeating: "b", count: 100))", 414), ("HEAD /", 408),
            ("HEAD / HTTP/1.1\r\nHost: a\r\n", 408),
        ])
    func refusedHead(text: String, status: Int) {
        for (method, hasBody) in [("HEAD", false), ("GET", true)] {
            var limits = Limits()
            limits.headBytes = 100
            var server = HTTPServer(limits)
            server.date = "Thu, 01 Jan 1970 00:00:00 GMT"
            server.openConnection(1, at: .zero)
            server.receive(
                get + Array(text.replacing("HEAD", with: method).utf8), from: 1, at: .zero)
            server.respond(Response(.ok), to: 1, at: .zero)
            server.drain(1, at: .zero)
            server.advance(to: .seconds(5))
            #expect(server.statusLine(1).hasPrefix("HTTP/1.1 \(status) "))
            #expect(server.text(1).contains("Content-Length: "))
            #expect(server.text(1).contains("\r\nDate: Thu, 01 Jan"), "in every 4xx (§6.6.1)")
            #expect(server.text(1).hasSuffix("\r\n\r\n") == !hasBody)
        }
    }

    @Test(
        "the response to an oversized head names the limits",
        arguments: [
            "GET /" + String(repeating: "b", count: 16_384),
            "GET / HTTP/1.1\r\n" + String(repeating: "A: b\r\n", count: 66),
        ])
    func oversizedHead(text: String) {
        var server = HTTPServer()
        server.openConnection(1, at: .zero)
        server.receive(Array(text.utf8), from: 1, at: .zero)
        #expect(server.text(1).hasSuffix("head has at most 16384 bytes and 64 fields\n"))
    }

    @Test("pipelined requests are answered in order, each after the previous response was read")
    func pipelining() {
        var server = HTTPServer()
        server.openConnection(1, at: .zero)
        server.receive(get + close + get, from: 1, at: .zero)
        server.respond(Response(.ok), to: 1, at: .zero)
        #expect(server.waitingRequests.isEmpty)
        server.drain(1, at: .zero)
        #expect(server.waitingRequests.map(\.request.path) == ["/a"])
        server.respond(Response(.notFound), to: 1, at: .zero)
        #expect(server.text(1).contains("\r\nConnection: close\r\n"))
        server.drain(1, at: .zero)
        #expect(server.isLingering(1))
        #expect(!server.isClosed(1))
        server.receiveEndOfInput(from: 1)
        #expect(server.isClosed(1))
    }

    @Test(
        "the server delays closing after an error response, so that the client can read it (RFC 9112, §9.6)"
    )
    func lingers() {
        var server = HTTPServer()
        for number in 1...3 {
            server.openConnection(number, at: .zero)
            server.receive(Array("nonsense\n".utf8), from: number, at: .zero)
            #expect(!server.isLingering(number), "it has not been sent all yet")
            server.drain(number, at: .seconds(1))
            #expect(server.isLingering(number))
            #expect(!server.isClosed(number))
        }
        let rest = Array(repeating: get[0], count: Limits().lingerBytes)
        server.receive(rest, from: 1, at: .seconds(1))
        #expect(!server.isClosed(1))
        server.receive([get[0]], from: 1, at: .seconds(1))
        #expect(server.isClosed(1), "by length")
        server.receiveEndOfInput(from: 2)
        #expect(server.isClosed(2), "when the client has seen it")
        #expect(server.deadline == .seconds(2))
        server.advance(to: .milliseconds(1_999))
        #expect(!server.isClosed(3))
        server.advance(to: .seconds(2))
        #expect(server.isClosed(3), "by time")
        #expect(server.output(of: 3).isEmpty)
    }

    @Test(
        "the server pauses reading from a client that has pipelined too many unanswered requests"
    )
    func excessivePipelining() {
        var server = HTTPServer()
        server.openConnection(1, at: .zero)
        let count = Limits().headBytes / get.count + 2
        for _ in 0..<count {
            #expect(server.wantsBytes(from: 1))
            server.receive(get, from: 1, at: .zero)
        }
        #expect(!server.wantsBytes(from: 1))
        var ignored = server
        ignored.receive([get[0]], from: 1, at: .zero)
        #expect(ignored.isClosed(1), "its memory is bounded even if the caller reads on")
        for _ in 0..<count {
            #expect(server.waitingConnections == [1])
            server.respond(Response(.ok), to: 1, at: .zero)
            server.drain(1, at: .zero)
            #expect(server.wantsBytes(from: 1))
        }
        #expect(server.waitingConnections == [])
    }

    @Test("a 405 response lists the allowed methods and ends the connection")
    func refuses() {
        var server = HTTPServer()
        server.openConnection(1, at: .zero)
        server.receive(Array("POST / HTTP/1.1\r\nHost: a\r\n\r\n".utf8), from: 1, at: .zero)
        #expect(server.statusLine(1) == "HTTP/1.1 405 Method Not Allowed")
        #expect(server.text(1).contains("\r\nAllow: GET, HEAD, OPTIONS\r\n"))
        server.receive(get, from: 1, at: .zero)
        #expect(server.waitingRequests.isEmpty)
        server.drain(1, at: .zero)
        server.receive(get, from: 1, at: .zero)
        #expect(server.waitingRequests.isEmpty)
        #expect(server.isLingering(1))
    }

    @Test("every event stream receives the published events, and a keep-alive comment every 10 s")
    func events() {
        var server = HTTPServer()
        for number in 1...3 {
            server.openConnection(number, at: .zero)
            server.receive(get, from: number, at: .zero)
        }
        let areSent = (1...2).map { server.beginStream(to: $0, at: .zero) }
        #expect(areSent == [true, true])
        #expect(server.text(1).contains("\r\nContent-Type: text/event-stream\r\n"))
        #expect(server.text(1).contains("\r\nX-Accel-Buffering: no\r\n"), "for nginx")
        #expect(!server.text(1).contains("Content-Length"))
        for number in 1...2 { server.drain(number, at: .zero) }
        server.publish(.event("state", data: "[1,\n2]"), at: .seconds(1))
        #expect(server.text(1) == "event: state\ndata: [1,\ndata: 2]\n\n")
        #expect(server.text(2) == server.text(1))
        #expect(server.output(of: 3).isEmpty)
        for number in 1...2 { server.drain(number, at: .seconds(1)) }
        server.advance(to: .milliseconds(9_999))
        #expect(server.output(of: 1).isEmpty)
        #expect(server.deadline == .seconds(10))
        server.advance(to: .seconds(10))
        #expect(server.text(1) == ":\n\n")
        #expect(server.deadline == .seconds(20))
    }

    @Test("a client that half-closes its connection still gets all its responses")
    func halfClosed() {
        var server = HTTPServer()
        for number in 1...2 { server.openConnection(number, at: .zero) }
        server.receive(get + get, from: 1, at: .zero)
        #expect(server.wantsBytes(from: 1))
        for number in 1...2 { server.receiveEndOfInput(from: number) }
        #expect(server.isClosed(2))
        for _ in 1...2 {
            #expect(!server.wantsBytes(from: 1))
            #expect(!server.isClosed(1))
            server.respond(Response(.ok), to: 1, at: .zero)
            #expect(server.statusLine(1) == "HTTP/1.1 200 OK")
            server.drain(1, at: .zero)
        }
        #expect(server.isClosed(1))
    }
}
