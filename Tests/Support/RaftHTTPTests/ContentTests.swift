import RaftHTTP
import Raft
import Testing

@Suite("Requests with content (RFC 9112, §6 and §7)")
struct ContentTests {
    private static let limits: Limits = {
        var limits = Limits()
        limits.contentBytes = 12
        return limits
    }()

    /// Valid requests, and the result of parsing each.
    private static let samples: [(text: String, request: Request)] = [
        (
            "PUT /a HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello",
            expectedRequest("/a", .put, content: "hello")
        ),
        (
            "POST /a?b=c HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"
                + "5;x=y\r\nhello\r\n1\r\n!\r\n0\r\nTrailer: x\r\n\r\n",
            expectedRequest("/a", .post, query: "b=c", content: "hello!")
        ),
        ("DELETE /a HTTP/1.1\r\nHost: a\r\n\r\n", expectedRequest("/a", .delete)),
    ]

    @Test(
        "a request with a body and the request after it are parsed correctly wherever the input is split"
    )
    func pieces() {
        for (text, request) in Self.samples {
            let bytes = Array((text + "GET / HTTP/1.1\r\nHost: a\r\n\r\n").utf8)
            for cut in 0...bytes.count {
                var parser = RequestParser(Self.limits)
                var read: [RequestParser.ParseResult] = []
                for piece in [bytes[..<cut], bytes[cut...]] {
                    parser.append(Array(piece))
                    while case .request(let request) = parser.next() {
                        read.append(.request(request))
                    }
                }
                #expect(read == [.request(request), .request(expectedRequest("/"))])
            }
        }
    }

    @Test(
        "content that is too long or ambiguously framed is rejected",
        arguments: [
            ("Content-Length: 13\r\n\r\n", Status.contentTooLarge),
            ("Content-Length: 99999999999999999999\r\n\r\n", .contentTooLarge),
            ("Content-Length: 1\r\nContent-Length: 2\r\n\r\n", .badRequest),
            ("Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n", .badRequest),
            ("Transfer-Encoding: gzip, chunked\r\n\r\n", .notImplemented),
            ("Transfer-Encoding: chunked\r\n\r\n8\r\n12345678\r\n5\r\n", .contentTooLarge),
            ("Transfer-Encoding: chunked\r\n\r\n-1\r\n", .badRequest),
            ("Transfer-Encoding: chunked\r\n\r\n1\n", .badRequest),
            ("Transfer-Encoding: chunked\r\n\r\n1\r\nab\r\n", .badRequest),
        ])
    func refused(fields: String, status: Status) {
        let text = "PUT /a HTTP/1.1\r\nHost: a\r\n" + fields
        #expect(parse(text, Self.limits) == .refused(status))
    }

    @Test("Expect: 100-continue is answered once with 100 Continue")
    func expectContinue() {
        var server = HTTPServer(Self.limits)
        server.openConnection(1, at: .zero)
        let head = "PUT /a HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n"
        server.receive(Array(head.utf8), from: 1, at: .zero)
        #expect(Array(server.output(of: 1)) == Array("HTTP/1.1 100 Continue\r\n\r\n".utf8))
        server.didSend(server.output(of: 1).count, to: 1, at: .zero)
        server.receive(Array("o".utf8), from: 1, at: .zero)
        #expect(server.output(of: 1).isEmpty)
        server.receive(Array("k".utf8), from: 1, at: .zero)
        #expect(
            server.waitingRequests.map(\.request) == [expectedRequest("/a", .put, content: "ok")])
    }
}
