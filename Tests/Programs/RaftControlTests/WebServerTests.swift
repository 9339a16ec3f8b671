import Foundation
import Glibc
import RaftControlKit
import RaftPOSIX
import Raft
import RaftClient
import RaftWire
import Synchronization
import Testing

@testable import ExampleViews
@testable import RaftControl
@testable import RaftctlTestKit
@testable import raftctl

/// Runs the web server of `raftctl serve` on its own thread against fake peers, and sends it
/// requests over real TCP connections.
private final class TestServer: WebClient, Sendable {
    let peers: FakePeers
    let port: UInt16
    private let isStopped = Atomic(false)
    private let hasEnded = DispatchSemaphore(value: 0)
    private let wakeUpWriter: FileDescriptor
    private let wakeUpReader: FileDescriptor

    init(here: NodeID? = NodeID(1), timeout: Duration = .seconds(4), hasSlowTiming: Bool = false)
        throws
    {
        let peers = try FakePeers()
        if hasSlowTiming { try peers.listWithSlowTiming() }
        let client = try peers.context("serve", on: CapturedOutput()).makeClient()
        if let here { client.designateLocalPeer(here) }
        let listener = try TCPListener(boundTo: .loopback(.ipv4, port: 0))
        let port = listener.localAddress.port
        let running = ServerBox(
            try WebServer(client, listener, hosts: AllowedHostNames(["a"]), timeout: timeout))
        var pipe = try RaftPOSIX.Pipe()
        wakeUpWriter = pipe.takeWriter()
        wakeUpReader = pipe.takeReader()
        self.peers = peers
        self.port = port
        Thread.detachNewThread { [self] in
            try? running.server.run(wakingOn: wakeUpReader.rawValue) {
                isStopped.load(ordering: .relaxed)
            }
            hasEnded.signal()
        }
    }

    /// Carries the server to its thread, which is the only thread that uses it.
    private final class ServerBox: @unchecked Sendable {
        var server: WebServer

        init(_ server: consuming WebServer) { self.server = server }
    }

    func stop() {
        isStopped.store(true, ordering: .relaxed)
        _ = try? wakeUpWriter.write([0])
        hasEnded.wait()
        peers.stop()
    }
}

/// Sends HTTP requests to a port of this machine.
private protocol WebClient {
    var port: UInt16 { get }
}

private struct Browser: WebClient {
    let port: UInt16
}

extension WebClient {
    /// Sends a request, and reads the response until the connection closes or `text` has arrived.
    func response(to request: String, host: String? = nil, until text: String? = nil) throws
        -> String
    {
        let connection = try send(request, host: host)
        defer { close(connection) }
        return try read(connection, until: text)
    }

    /// Sends several requests before it reads any response, so that they are all pending at the
    /// same time.
    func responses(to requests: [String], meanwhile: () throws -> Void = {}) throws -> [String] {
        let connections = try requests.map { try send($0) }
        defer { for connection in connections { close(connection) } }
        try meanwhile()
        return try connections.map { try read($0, until: nil) }
    }

    /// Sends a request over a new connection, which the caller closes.
    func send(_ request: String, host: String? = nil) throws -> Int32 {
        let connection = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        address.sin_port = port.bigEndian
        let result = unsafe withUnsafePointer(to: address) { pointer in
            unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { pointer in
                unsafe Glibc.connect(
                    connection, pointer, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        try #require(result == 0)
        let fields = host.map { "Host: \($0)\r\n" } ?? ""
        let bytes = Array("\(request) HTTP/1.0\r\n\(fields)\r\n".utf8)
        _ = unsafe write(connection, bytes, bytes.count)
        return connection
    }

    func read(_ connection: Int32, until text: String?) throws -> String {
        var answer = ""
        var buffer = [UInt8](repeating: 0, count: 65_536)
        let end = Instant.now + .seconds(5)
        while Instant.now < end {
            let ready = try Poll.wait(for: [connection], until: end)
            guard ready[0].contains(.readable) else { continue }
            let count = unsafe Glibc.read(connection, &buffer, buffer.count)
            guard count > 0 else { break }
            answer += String(decoding: buffer[..<count], as: UTF8.self)
            if let text, answer.contains(text) { break }
        }
        return answer
    }
}

@Suite("raftctl serve on real connections")
struct WebServerTests {
    private func withServer(_ site: TestServer, _ body: (TestServer) throws -> Void) throws {
        defer { site.stop() }
        try body(site)
    }

    @Test(
        "/leader returns 200 to GET, HEAD and OPTIONS while the local peer leads, and 503 afterwards"
    )
    func leader() throws {
        try withServer(TestServer()) { site in
            for method in ["GET", "HEAD", "OPTIONS"] {
                #expect(
                    try site.response(to: "\(method) /leader").hasPrefix("HTTP/1.1 200 "),
                    "\(method)")
            }
            #expect(site.peers.queries(receivedBy: 2) == [])
            #expect(!site.peers.queries(receivedBy: 1).contains(.lease))
            site.peers.change { $0.leader = 2 }
            let isGone = try (0..<50).contains { _ in
                usleep(20_000)
                return try site.response(to: "OPTIONS /leader").hasPrefix("HTTP/1.1 503 ")
            }
            #expect(isGone)
            #expect(try site.response(to: "GET /health").hasPrefix("HTTP/1.1 200 "))
        }
    }

    @Test("concurrent requests for /state and /metrics cause only one query of each kind to a peer")
    func once() throws {
        try withServer(TestServer(hasSlowTiming: true)) { site in
            // The peers answer only when the server has seen every request.
            site.peers.change { $0.isCutOff = true }
            let answers = try site.responses(to: ["GET /state", "GET /state", "GET /metrics"]) {
                let last = try site.response(to: "GET /none")
                #expect(last.hasPrefix("HTTP/1.1 404 "))
                site.peers.change { $0.isCutOff = false }
            }
            #expect(answers[0].contains(#""id":3"#))
            #expect(answers[0] == answers[1])
            #expect(answers[2].contains(#"raft_term{peer="3"} 4"#))
            #expect(answers[2].contains(#"raft_healthy{cluster="demo"} 1"#))
            #expect(site.peers.queries(receivedBy: 3).count { $0 == .paths } == 1)
            #expect(site.peers.queries(receivedBy: 3).count { $0 == .metrics(after: 0) } == 1)
        }
    }

    @Test("raftctl serve shows the exit status of a health check, but not its output")
    func checkOutput() throws {
        try withServer(TestServer()) { site in
            var command = CommandReport(state: .failingCheck, timeInState: .zero)
            command.error = ServiceError("exited with status 1", checkOutput: "secret")
            site.peers.change { $0.command = command }
            let state = try site.response(to: "GET /state")
            #expect(state.contains("exited with status 1") && !state.contains("secret"))
        }
    }

    @Test("if no peer replies, raftctl serve still responds once its timeout expires")
    func silence() throws {
        try withServer(TestServer(timeout: .milliseconds(100))) { site in
            site.peers.change { $0.silent = [1, 2, 3] }
            let answers = try site.responses(to: ["GET /leader", "GET /metrics", "GET /state"])
            #expect(answers[0].hasPrefix("HTTP/1.1 503 "))
            #expect(answers[1].hasPrefix("HTTP/1.1 503 "))
            #expect(answers[2].contains("no answer in time"))
        }
    }

    @Test(
        "/events sends the settings, the verdict, the state and the history, followed by later changes"
    )
    func events() throws {
        try withServer(TestServer()) { site in
            let first = try site.response(to: "GET /events", until: "event: history")
            for name in ["settings", "verdict", "state", "history"] {
                #expect(first.contains("event: \(name)\n"), "\(name)")
            }
            #expect(first.contains("peer 1 leads term 4"))
            let stream = try site.send("GET /events")
            defer { close(stream) }
            let before = "peer 1 leads term 4"
            let after = "peer 3 leads term 5"
            #expect(try site.read(stream, until: before).contains(before))
            site.peers.change {
                $0.leader = 3
                $0.term = 5
            }
            #expect(try site.read(stream, until: after).contains(after))
            let past = #"{"term":5,"leader":3,"#
            #expect(try site.response(to: "GET /events", until: past).contains(past))
        }
    }

    @Test("without --here, /leader reports on the peers whose addresses belong to this machine")
    func detectsLocalPeers() throws {
        try withServer(TestServer(here: nil)) { site in
            site.peers.change { $0.leader = 3 }
            let answer = try site.response(to: "GET /leader")
            #expect(answer.contains(#""id":3"#))
        }
    }

    @Test("raftctl serve answers to its own names until SIGTERM", arguments: [false, true])
    func command(isForAll: Bool) async {
        await #expect(processExitsWith: .success) { [isForAll = isForAll as Bool] in
            let peers = try FakePeers()
            let directory = "\(peers.path).all"
            try FileManager.default.createDirectory(
                atPath: directory, withIntermediateDirectories: false)
            try FileManager.default.copyItem(atPath: peers.path, toPath: "\(directory)/demo.json")
            defer {
                peers.stop()
                try? FileManager.default.removeItem(atPath: directory)
            }
            let output = CapturedOutput()
            let statuses = Locked<[String]>([])
            let requests = [
                ("/state", "localhost"), ("/state", "given"), ("/state", "other"),
                ("/metrics", "given"), ("/leader", "given"), ("/health/demo", "given"),
            ]
            Thread.detachNewThread {
                while output.text.isEmpty { Poll.sleep(for: .milliseconds(10)) }
                let port = UInt16(output.text.split(separator: ":")[2].dropLast(2)) ?? 0
                for (path, host) in requests {
                    let text = try? Browser(port: port).response(to: "GET \(path)", host: host)
                    statuses.withLock { $0.append(String((text ?? "").dropFirst(9).prefix(3))) }
                }
                kill(getpid(), SIGTERM)
            }
            let source = isForAll ? "--all --config \(directory)" : "--config \(peers.path)"
            let line = "serve --listen 127.0.0.1:0 --host given --here 2 --timeout 4s \(source)"
            let words = line.split(separator: " ").map(String.init)
            #expect(try Raftctl.runCommand(words, on: output.console) == .done)
            verify(
                statuses.withLock { $0.joined(separator: " ") },
                is: isForAll ? "200 200 421 200 404 200" : "200 200 421 200 503 404")
        }
    }
}
