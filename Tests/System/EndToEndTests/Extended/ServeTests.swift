import RaftPOSIX
import Testing

/// Returns a valid HTTP request that keeps the connection open.
private func get(_ path: String, host: String = "localhost") -> String {
    "GET \(path) HTTP/1.1\r\nHost: \(host)\r\n\r\n"
}

extension RealProcesses {
    @Suite("raftctl serve with clients that misbehave")
    struct ServeTests {
        private static let start = "GET / HTTP/1.1\r\nHost: a\r\n"

        /// Invalid requests, each with the expected HTTP status.
        ///
        /// The status is `nil` if the request lacks a complete line, and so gets no response.
        private static let malformed: [(text: String, status: Int?)] = [
            ("GET\r\n\r\n", 400), ("GET /\r\n\r\n", 400), ("\r\n\r\n\r\n", 400),
            ("GET / HTTP/2.0\r\n\r\n", 505), ("GET / HTTP/1.1\n\n", 400),
            ("GET / HTTP/1.1\r\nHost a\r\n\r\n", 400), ("GET / HTTP/1.1\r\n\r\n", 400),
            (" \(start)\r\n", 400), ("\(start)Host: b\r\n\r\n", 400),
            ("G\0T / HTTP/1.1\r\nHost: a\r\n\r\n", 400), (get("a"), 400),
            ("\(start) folded: b\r\n\r\n", 400), ("\(start)Content-Length: x\r\n\r\n", 400),
            ("\(start)Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n", 413),
            (get("/" + String(repeating: "a", count: 17_000)), 414),
            ("GET /" + String(repeating: "a", count: 200_000), 414),
            (start + String(repeating: "X: y\r\n", count: 70) + "\r\n", 431),
            ("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabc", 405),
            ("\u{16}\u{3}\u{1}\u{2}\0\u{1}\0", nil), (String(repeating: "ÿ", count: 32), nil),
        ]

        @Test("raftctl serve answers each malformed HTTP request with the right error status")
        func refusals() throws {
            let stage = try ServeStage()
            for (text, status) in Self.malformed {
                #expect(try stage.status(of: text) == status, "\(text.prefix(60))")
            }
            try stage.expectUnharmed()
        }

        @Test(
            "raftctl serve rejects a Host header that names another machine, and answers pipelined requests"
        )
        func names() throws {
            let stage = try ServeStage()
            let own = try #require(ThisProcess.hostName)
            for host in ["127.0.0.1", "[::1]:7080", "LOCALHOST:80", "", own] {
                #expect(try stage.status(of: get("/health", host: host)) == 200, "\(host)")
            }
            for host in ["other.example", "localhost.other.example", "\(own).other.example"] {
                #expect(try stage.status(of: get("/health", host: host)) == 421, "\(host)")
            }
            #expect(try stage.status(of: "GET /health HTTP/1.0\r\n\r\n") == 200)
            func count(_ text: String) -> Int { text.ranges(of: "HTTP/1.1 404 ").count }
            let both = try stage.send(get("/nowhere") + get("/nowhere")).read { count($0) == 2 }
            #expect(count(both) == 2)
        }

        /// The kinds of client that open more connections than the server keeps, and never read
        /// from them.
        enum ConnectionFlood: CaseIterable {
            case idle, pages, streams, streamsOfManyAddresses, beyondFileLimit

            /// The number of connections to open, which exceeds the server's limit of 512
            /// connections or 128 event streams.
            var size: Int { self == .idle || self == .pages ? 560 : 160 }

            func text(_ index: Int) -> String {
                switch self {
                case .idle: index.isMultiple(of: 2) ? "" : "GET /health HT"
                case .pages: get("/")
                case .streams, .streamsOfManyAddresses: get("/events")
                case .beyondFileLimit: ""
                }
            }

            func host(_ index: Int) -> String {
                self == .streamsOfManyAddresses ? "127.77.0.\(index + 1)" : "127.0.0.2"
            }
        }

        @Test(
            "raftctl serve still serves health checks and event streams while other clients flood it with connections",
            .long, arguments: ConnectionFlood.allCases)
        func flooded(by flood: ConnectionFlood) throws {
            let stage = try ServeStage(files: flood == .beyondFileLimit ? 64 : 1_024)
            let first = try stage.send(get("/events"))
            try #require(try first.getsEvents())
            var connections = try (0..<flood.size).map { index in
                try stage.send(flood.text(index), from: flood.host(index))
            }
            // Behind a proxy, an ordinary client has the same address as the flooding clients.
            for host in ["127.0.0.3", flood.host(0)] {
                #expect(try stage.status(of: get("/health"), from: host) == 200, "\(host)")
                let later = try stage.send(get("/events"), from: host)
                #expect(try later.getsEvents(), "\(host)")
                connections.append(later)
            }
            #expect(try first.getsEvents())
            connections.removeAll()
            try stage.expectUnharmed()
        }
    }
}
