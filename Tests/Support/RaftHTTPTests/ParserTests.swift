import RaftHTTP
import Raft
import Testing

/// Returns the request that the parser is expected to produce, by default for the host `a`.
func expectedRequest(
    _ path: String, _ method: Request.Method = .get, host: String = "a", query: String? = nil,
    keepsAlive: Bool = true, content: String = ""
) -> Request {
    var request = Request(method, path: path, host: host, keepsAlive: keepsAlive)
    request.query = query
    request.content = Array(content.utf8)
    return request
}

/// Parses these bytes in one piece.
func parse(_ text: String, _ limits: Limits = Limits()) -> RequestParser.ParseResult {
    var parser = RequestParser(limits)
    parser.append(Array(text.utf8))
    return parser.next()
}

@Suite("Requests (RFC 9112)")
struct ParserTests {
    @Test("GET and HEAD requests are parsed, with or without a query string")
    func understands() {
        #expect(
            parse("GET /leader HTTP/1.1\r\nHost: a\r\n\r\n") == .request(expectedRequest("/leader"))
        )
        #expect(
            parse("HEAD /state?x=1 HTTP/1.1\r\nhOsT:\t[::1] \r\nA: b\r\n\r\n")
                == .request(expectedRequest("/state", .head, host: "[::1]", query: "x=1")))
        #expect(
            parse("\r\nGET / HTTP/1.1\r\nHost: a\r\n\r\n") == .request(expectedRequest("/")),
            "an empty line before the request is ignored")
    }

    @Test(
        "an OPTIONS request for a path or for * is parsed, including the HTTP/1.0 form that HAProxy sends"
    )
    func options() {
        for (target, path) in [("/leader", "/leader"), ("/", "/"), ("*", "*")] {
            let expected = Request(.options, path: path, keepsAlive: false)
            #expect(parse("OPTIONS \(target) HTTP/1.0\r\n\r\n") == .request(expected))
            #expect(
                parse("OPTIONS \(target) HTTP/1.1\r\nHost: a\r\n\r\n")
                    == .request(expectedRequest(path, .options)))
        }
        #expect(parse("OPTIONS leader HTTP/1.0\r\n\r\n") == .refused(.badRequest))
    }

    @Test(
        "the HTTP version and the Connection header decide whether the connection is kept alive",
        arguments: [
            ("1.1", "", true), ("1.2", "", true), ("1.0", "", false),
            ("1.1", "Connection: close\r\n", false),
            ("1.0", "Connection: Keep-Alive\r\n", true),
            ("1.1", "Connection: upgrade, CLOSE\r\n", false),
            ("1.1", "Connection: keep-alive\r\nConnection: close\r\n", false),
        ])
    func keepsAlive(version: String, field: String, keepsAlive: Bool) {
        #expect(
            parse("GET / HTTP/\(version)\r\nHost: a\r\n\(field)\r\n")
                == .request(expectedRequest("/", keepsAlive: keepsAlive)))
    }

    @Test(
        "a request's host and port come from an absolute-form target or else from the Host header",
        arguments: [
            ("GET / HTTP/1.1\r\nHost: DB1.Example:7080", "db1.example", 7080),
            ("GET / HTTP/1.1\r\nHost: 10.0.0.1", "10.0.0.1", nil),
            ("GET / HTTP/1.1\r\nHost: [FE80::1%25a]:80", "[fe80::1%25a]", 80),
            ("GET / HTTP/1.1\r\nHost: a:", "a", nil), ("GET / HTTP/1.1\r\nHost:", "", nil),
            ("GET / HTTP/1.0\r\nHost: a", "a", nil), ("GET / HTTP/1.0", nil, nil),
            ("GET http://b.example:80/ HTTP/1.1\r\nHost: a:81", "b.example", 80),
            ("GET http://b.example/ HTTP/1.0", "b.example", nil),
        ] as [(String, String?, UInt16?)])
    func host(head: String, host: String?, port: UInt16?) {
        var expected = Request(path: "/", host: host, keepsAlive: false)
        expected.port = port
        #expect(parse("\(head)\r\nConnection: close\r\n\r\n") == .request(expected))
    }

    @Test(
        "a malformed request is rejected with 400",
        arguments: [
            "\r\n\r\n", "GET / HTTP/1.1\nHost: a\n\n", "GET / HTTP/1.1X\nHost: aX\nX\n",
            "GET / HTTP/1.1\r\n\r\n",
            "GET  / HTTP/1.1\r\nHost: a\r\n\r\n", "GET / HTTP/1.1 \r\nHost: a\r\n\r\n",
            "GET / HTTP/1.10\r\nHost: a\r\n\r\n", "GET / http/1.1\r\nHost: a\r\n\r\n",
            "GET / HTTP/1-1\r\nHost: a\r\n\r\n", "GET / HTTP/1.x\r\nHost: a\r\n\r\n",
            "GET / HTTP/x.1\r\nHost: a\r\n\r\n",
            "GET /\r\n\r\n", "GET leader HTTP/1.1\r\nHost: a\r\n\r\n",
            "GET * HTTP/1.1\r\nHost: a\r\n\r\n", "G(T / HTTP/1.1\r\nHost: a\r\n\r\n",
            "GET /\u{7F} HTTP/1.1\r\nHost: a\r\n\r\n", "GET /ü HTTP/1.1\r\nHost: a\r\n\r\n",
            "GET /#a HTTP/1.1\r\nHost: a\r\n\r\n",
            "GET / HTTP/1.1\r\nHost: a\r\nHost: a\r\n\r\n",
            "GET / HTTP/1.1\r\nHost: a/b\r\n\r\n", "GET / HTTP/1.1\r\nHost: a:b\r\n\r\n",
            "GET / HTTP/1.1\r\nHost: a:1:2\r\n\r\n", "GET / HTTP/1.1\r\nHost: b@a\r\n\r\n",
            "GET / HTTP/1.1\r\nHost: a]\r\n\r\n", "GET / HTTP/1.1\r\nHost: [::1\r\n\r\n",
            "GET / HTTP/1.1\r\nHost: []\r\n\r\n", "GET / HTTP/1.1\r\nHost: [::1]a\r\n\r\n",
            "GET http:///a HTTP/1.1\r\nHost: a\r\n\r\n",
            "GET http://b@a/ HTTP/1.1\r\nHost: a\r\n\r\n", "GET / HTTP/1.1\r\nHost : a\r\n\r\n",
            "GET / HTTP/1.1\r\nHost: a\r\n b\r\n\r\n", "GET / HTTP/1.1\r\nHost: a\r\nx\r\n\r\n",
            "GET / HTTP/1.1\r\nHost: a\r\n: x\r\n\r\n",
            "GET / HTTP/1.1\r\nHost: a\r\nA: b\u{0}\r\n\r\n",
            "GET / HTTP/1.1\r\nHost: a\r\nA: b\rc\r\n\r\n",
            "GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\nContent-Length: 0\r\n\r\n",
            "GET / HTTP/1.1\r\nHost: a\r\nContent-Length: +0\r\n\r\n",
            "GET / HTTP/1.1\r\nHost: a\r\nContent-Length:\r\n\r\n",
            "GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\nTransfer-Encoding: chunked\r\n\r\n",
        ])
    func refuses(_ text: String) { #expect(parse(text) == .refused(.badRequest)) }

    @Test(
        "a well-formed but unsupported request gets a specific status",
        arguments: [
            ("POST / HTTP/1.1", "", .methodNotAllowed), ("PATCH / HTTP/1.1", "", .methodNotAllowed),
            ("get / HTTP/1.1", "", .notImplemented), ("PURGE / HTTP/1.1", "", .notImplemented),
            ("GET / HTTP/2.0", "", .versionNotSupported),
            ("PRI * HTTP/2.0", "", .versionNotSupported),
            ("GET / HTTP/0.9", "", .versionNotSupported),
            ("GET / HTTP/1.1", "Content-Length: 5", .contentTooLarge),
            ("GET / HTTP/1.1", "Transfer-Encoding: Chunked", .contentTooLarge),
            ("GET / HTTP/1.1", "Transfer-Encoding: gzip, chunked", .notImplemented),
        ] as [(String, String, Status)])
    func refusesWithStatus(line: String, field: String, status: Status) {
        let fields = field.isEmpty ? "" : "\(field)\r\n"
        #expect(parse("\(line)\r\nHost: a\r\n\(fields)\r\n") == .refused(status))
    }

    @Test("by default, a POST request is rejected with 405, with or without a body")
    func refusesMethod() {
        for body in ["", "Content-Length: 3\r\n", "Transfer-Encoding: chunked\r\n"] {
            #expect(
                parse("POST / HTTP/1.1\r\nHost: a\r\n\(body)\r\nx=1")
                    == .refused(.methodNotAllowed))
        }
        #expect(parse("POST / HTTP/1.1\r\n\r\n") == .refused(.badRequest), "RFC 9112, §3.2")
    }

    @Test("a cookie of 4,096 bytes and a request line of 8,000 bytes are accepted")
    func long() {
        let cookie = "Cookie: " + String(repeating: "c", count: 4_096)
        #expect(
            parse("GET / HTTP/1.1\r\nHost: a\r\n\(cookie)\r\n\r\n")
                == .request(expectedRequest("/")))
        let path = "/" + String(repeating: "a", count: 7_986)
        #expect(
            parse("GET \(path) HTTP/1.1\r\nHost: a\r\n\r\n") == .request(expectedRequest(path)))
    }

    @Test(
        "an oversized request gets 414 if its request line exceeds the limit, and 431 if its headers do"
    )
    func refusesTooMuch() {
        var limits = Limits()
        limits.headBytes = 100
        limits.maximumHeaderFields = 4
        let tooLarge = RequestParser.ParseResult.refused(.headerFieldsTooLarge)
        func head(_ count: Int) -> String {
            "GET / HTTP/1.1\r\nHost: a\r\nB: \(String(repeating: "c", count: count))\r\n\r\n"
        }
        #expect(
            parse(head(68), limits) == .request(expectedRequest("/")),
            "100 bytes are no more than 100")
        #expect(parse(head(69), limits) == tooLarge)
        let path = String(repeating: "a", count: 95)
        #expect(parse("GET /\(path)", limits) == .incomplete)
        #expect(parse("GET /\(path)a", limits) == .refused(.uriTooLong))
        #expect(parse("\r\nGET /\(path)", limits) == .refused(.uriTooLong))
        let start = "GET / HTTP/1.1\r\nHost: a\r\n"
        let field = "A: b\r\n"
        #expect(
            parse("\(start)\(field)\(field)\(field)\r\n", limits) == .request(expectedRequest("/")))
        #expect(parse("\(start)\(field)\(field)\(field)\(field)\r\n", limits) == tooLarge)
    }

    @Test("a request that arrives one byte at a time is parsed once its last byte has arrived")
    func incremental() {
        var parser = RequestParser()
        for byte in "GET /health HTTP/1.1\r\nHost: a\r\n\r".utf8 {
            parser.append([byte])
            #expect(parser.next() == .incomplete)
        }
        parser.append([UInt8(ascii: "\n")])
        #expect(parser.next() == .request(expectedRequest("/health")))
        #expect(!parser.hasPartialRequest)
        #expect(parser.next() == .incomplete)
    }

    @Test("pipelined requests are parsed in order, and parsing stops at the first invalid request")
    func pipelined() {
        var parser = RequestParser()
        let get = "GET /a HTTP/1.1\r\nHost: a\r\n\r\n"
        parser.append(Array((get + "HEAD /b HTTP/1.1\r\nHost: a\r\n\r\nnonsense\n" + get).utf8))
        #expect(parser.next() == .request(expectedRequest("/a")))
        #expect(parser.next() == .request(expectedRequest("/b", .head)))
        #expect(parser.next() == .refused(.badRequest))
        parser.append(Array(get.utf8))
        #expect(parser.next() == .refused(.badRequest))
    }

    @Test("parsing a mutated request gives the same outcome whether it arrives whole or in pieces")
    func tampered() {
        var generator = SplitMix64(seed: 14)
        let good = Array(
            "GET /leader?a=b HTTP/1.1\r\nHost: localhost:7080\r\nConnection: close\r\n\r\n".utf8)
        var seen: Set<RequestParser.ParseResult> = []
        for _ in 0..<10_000 {
            var bytes = good
            for _ in 0...generator.below(3) { tamper(&bytes, &generator) }
            var whole = RequestParser()
            whole.append(bytes)
            let outcome = whole.next()
            seen.insert(outcome)
            #expect(outcome == outcomeInParts(bytes, &generator))
        }
        #expect(seen.contains(.incomplete))
        #expect(seen.contains(.refused(.badRequest)))
        #expect(seen.contains(.refused(.notImplemented)))
        var original = expectedRequest(
            "/leader", host: "localhost", query: "a=b", keepsAlive: false)
        original.port = 7080
        #expect(seen.contains(.request(original)))
    }

    private func tamper(_ bytes: inout [UInt8], _ generator: inout SplitMix64) {
        let position = generator.below(bytes.count)
        switch generator.below(5) {
        case 0: bytes[position] = UInt8(generator.below(256))
        case 1 where bytes.count > 1: bytes.remove(at: position)
        case 2: bytes.insert(Array("\r\n :/\0".utf8)[generator.below(6)], at: position)
        case 3: bytes.insert(contentsOf: bytes[..<position], at: generator.below(bytes.count))
        default: bytes.removeSubrange(max(1, position)...)
        }
    }

    private func outcomeInParts(
        _ bytes: [UInt8], _ generator: inout SplitMix64
    ) -> RequestParser.ParseResult {
        var parser = RequestParser()
        var rest = bytes[...]
        while !rest.isEmpty {
            let part = rest.prefix(1 + generator.below(20))
            rest = rest.dropFirst(part.count)
            parser.append(Array(part))
            let outcome = parser.next()
            guard outcome == .incomplete else { return outcome }
        }
        return parser.next()
    }
}

extension SplitMix64 {
    fileprivate mutating func below(_ limit: Int) -> Int { .random(in: 0..<limit, using: &self) }
}
