import Glibc
import Raft
import RaftClient
import RaftTesting
import Testing

@testable import RaftPOSIX

/// A cluster of three peers, and a `raftctl serve` web server for its leader.
final class ServeStage {
    private let cluster: Cluster
    private let leadership: LeaderAndTerm
    private let server: ChildProcess
    private let address: SocketAddress

    /// The server's number of open files, and its resident memory in kibibytes, before its first
    /// client.
    private var baseline = (files: 0, memory: 0)

    /// Starts the peers, and a server that may open this many files.
    init(files: Int = 1_024) throws {
        cluster = try startedCluster(3)
        leadership = try cluster.waitForLeader()
        let serve =
            "ulimit -n \(files); exec \(raftctl) serve --config \(cluster.configurationPath) "
            + "--here \(leadership.leader) --listen 127.0.0.1:0 --timeout 20000"
        let directory = cluster.directory
        server = try ChildProcess(.forShellCommand("\(serve) >\(directory.file("served"))"))
        address = try cluster.waitForCondition("the server's address", upTo: .seconds(20)) { _ in
            let words = directory.read("served").split(separator: "/")
            return words.count == 3 ? SocketAddress(text: String(words[1])) : nil
        }
        baseline = (files: openFiles, memory: try memory("VmRSS"))
        SignalPipe.ignoreBrokenPipes()
    }

    /// Opens a connection from this loopback address, and sends the text.
    func send(_ text: String, from host: String = "127.0.0.1") throws -> WebConnection {
        let source = try #require(SocketAddress(host: host, port: 0))
        return try WebConnection(from: source, to: address, sending: text)
    }

    /// Sends the text, and returns the HTTP status of the response, or `nil` if the connection ends
    /// without a response.
    func status(of text: String, from host: String = "127.0.0.1") throws -> Int? {
        let connection = try send(text, from: host)
        connection.endWriting()
        let response = try connection.read()
        guard !response.isEmpty else { return nil }
        let status = try #require(Int(response.dropFirst("HTTP/1.1 ".count).prefix(3)))
        #expect(response.hasPrefix("HTTP/1.1 \(status) "))
        return status
    }

    /// Expects that the disconnected clients have leaked no files or memory in the server, and have
    /// not caused an election.
    func expectUnharmed() throws {
        // The server may have opened some files to query the peers.
        try cluster.waitForCondition("the server to close its connections", upTo: .seconds(20)) {
            _ in
            openFiles <= baseline.files + 8 ? true : nil
        }
        #expect(try memory("VmHWM") - baseline.memory < 16_384)
        #expect(try cluster.waitForLeader() == leadership)
    }

    private var openFiles: Int { FileUtilities.paths(matching: "/proc/\(server.id)/fd/*").count }

    private func memory(_ field: String) throws -> Int {
        let status = try FileUtilities.text(of: "/proc/\(server.id)/status")
        let words = status.split(whereSeparator: \.isWhitespace).drop { $0 != "\(field):" }
        return try #require(words.dropFirst().first.flatMap { Int($0) })
    }
}

/// A client's end of a TCP connection.
final class WebConnection {
    private let socket: FileDescriptor

    init(from source: SocketAddress, to server: SocketAddress, sending text: String) throws {
        socket = try openSocket(.ipv4, SOCK_STREAM)
        try socket.makeBlocking()
        try bindSocket(socket.rawValue, to: source)
        try connectSocket(socket.rawValue, to: server, .ipv4)
        let written = try socket.write(Array(text.utf8)[...])
        #expect(written == .written(text.utf8.count))
    }

    func endWriting() { socket.shutDownWriting() }

    /// Reads until the connection ends, or until `isEnough` accepts the text received so far.
    func read(until isEnough: (String) -> Bool = { _ in false }) throws -> String {
        let end = Instant.now + .seconds(20)
        var text = ""
        while !isEnough(text) {
            guard try isReadable(until: end) else {
                throw TimeoutError("the server has sent: \(text)")
            }
            guard case .bytes(let bytes) = try socket.read(maximumBytes: 1 << 16) else { break }
            text += String(decoding: bytes, as: UTF8.self)
        }
        return text
    }

    /// Discards the server-sent events that have already arrived, and returns whether another one
    /// follows.
    func getsEvents() throws -> Bool {
        while try isReadable(until: .zero) {
            if try socket.read(maximumBytes: 1 << 16) == .ended { return false }
        }
        let event = "event: timers\n"
        return try read { $0.contains(event) }.contains(event)
    }

    private func isReadable(until end: Instant) throws -> Bool {
        try Poll.wait(for: [socket.rawValue], until: end) != [[]]
    }
}
