import RaftJSON
import RaftPOSIX
import Raft
import RaftTesting
import Testing

extension RealProcesses {
    @Suite("raftlab, a peer for tests in other languages")
    struct RaftlabTests {
        @Test("raftlab applies commands in order, and restores its snapshot first after a restart")
        func snapshot() throws {
            let lab = try Lab(peers: 1)
            let peer = lab.peers[0]
            while try lab.request(peer, "state", "{}", "state")["isLeader"] != .bool(true) {}
            for (index, command) in ["one", "two", "three"].enumerated() {
                let text = Base64.encode(Array(command.utf8))
                let response = try lab.request(
                    peer, "propose", #"{"command":"\#(text)"}"#, "proposed")
                #expect(response["index"] == .number("\(index + 1)"))
            }
            try lab.run { peer.events == ["applied 1 one", "applied 2 two", "applied 3 three"] }
            let state = Base64.encode(Array("one and two".utf8))
            _ = try lab.request(peer, "snapshot", #"{"index":2,"data":"\#(state)"}"#, "snapshot")
            try peer.start()
            try lab.run { peer.events == ["installed 2 one and two", "applied 3 three"] }
        }

        @Test("three raftlab peers apply the same command when the test relays their datagrams")
        func cluster() throws {
            let lab = try Lab(peers: 3)
            let command = Base64.encode(Array("same".utf8))
            while !lab.peers.allSatisfy({ $0.events.first == "applied 1 same" }) {
                for peer in lab.peers {
                    _ = try lab.request(peer, "propose", #"{"command":"\#(command)"}"#, "proposed")
                }
            }
        }

        @Test(
            "raftlab exits with status 64 on an invalid input line",
            arguments: ["nonsense", #"{"states":{}}"#, #"{"receive":{"from":9,"datagram":""}}"#])
        func unreadable(line: String) throws {
            let lab = try Lab(peers: 1)
            try lab.peers[0].send(line)
            #expect(try lab.peers[0].waitForExit() == .status(64))
        }

        @Test("raftlab exits with status 0 at the end of its input")
        func end() throws {
            let lab = try Lab(peers: 1)
            lab.peers[0].closeInput()
            #expect(try lab.peers[0].waitForExit() == .status(0))
        }
    }
}

/// A group of `raftlab` processes, for which the test acts as the network and as the application.
private struct Lab {
    let peers: [LabPeer]
    private let limit = Instant.now + .seconds(20)

    init(peers count: Int) throws {
        SignalPipe.ignoreBrokenPipes()
        let directory = try TemporaryDirectory()
        let ids = (1...count).map(String.init)
        peers = try ids.map { try LabPeer($0, of: ids, in: directory) }
    }

    /// Relays datagrams until the condition holds.
    func run(until isDone: () throws -> Bool) throws {
        while try !isDone() {
            try #require(Instant.now < limit, "\(peers.map(\.events))")
            _ = try Poll.wait(for: peers.map(\.descriptor), until: .now + .milliseconds(100))
            for peer in peers {
                for datagram in try peer.read() {
                    let receiver = peers.first { .number($0.id) == datagram["to"] }
                    let bytes = datagram["datagram"]?.description ?? ""
                    try receiver?.send(#"{"receive":{"from":\#(peer.id),"datagram":\#(bytes)}}"#)
                }
            }
        }
    }

    /// Sends a request to a peer, and waits for the response with the given name.
    func request(
        _ peer: LabPeer, _ requestName: String, _ fields: String, _ responseName: String
    ) throws -> JSONValue {
        peer.responses = []
        try peer.send("{\"\(requestName)\":\(fields)}")
        try run { peer.responses.contains { $0[responseName] != nil } }
        return try #require(peer.responses.lazy.compactMap { $0[responseName] }.first)
    }
}

/// One `raftlab` process, which the test drives with JSON lines on its standard input and output.
private final class LabPeer {
    let id: String
    private let ids: [String]
    private let directory: TemporaryDirectory
    private var process: ChildProcess?
    private var input: FileDescriptor?
    private var output: FileDescriptor
    private var unread: [UInt8] = []

    /// The applied commands and installed snapshots that the peer has reported since it started.
    private(set) var events: [String] = []
    var responses: [JSONValue] = []

    var descriptor: CInt { output.rawValue }

    init(_ id: String, of ids: [String], in directory: TemporaryDirectory) throws {
        self.id = id
        self.ids = ids
        self.directory = directory
        var nothing = try Pipe()
        output = nothing.takeReader()
        try start()
    }

    /// Starts a new process, after killing the previous one if there is one.
    func start() throws {
        process = nil
        events = []
        unread = []
        var inputPipe = try Pipe()
        var outputPipe = try Pipe()
        let reader = inputPipe.takeReader()
        let writer = outputPipe.takeWriter()
        try writer.makeBlocking()
        process = try ChildProcess(
            LaunchConfiguration(
                "/bin/sh",
                [
                    "-c", "exec \"$0\" \"$@\" <&3 3<&-", pathOfBuiltProgram("raftlab"), "--id", id,
                    "--peers", ids.joined(separator: ","), "--data-dir",
                    "\(directory.path)/\(id)",
                ], standardOutput: writer.rawValue, inheritedDescriptors: [reader.rawValue],
                diesWithParent: true))
        input = inputPipe.takeWriter()
        output = outputPipe.takeReader()
    }

    /// Writes a line to the peer's input.
    ///
    /// If the pipe is full, the line is lost, as it could be on a network.
    func send(_ line: String) throws { _ = try input?.write(Array("\(line)\n".utf8)[...]) }

    func closeInput() { input = nil }

    func waitForExit() throws -> ChildExit { try #require(try process?.wait()) }

    /// Returns the datagrams that the peer sends, and records the rest of its output.
    func read() throws -> [JSONValue] {
        guard case .bytes(let bytes) = try output.read(maximumBytes: 1 << 16) else { return [] }
        unread += bytes
        var datagrams: [JSONValue] = []
        while let end = unread.firstIndex(of: UInt8(ascii: "\n")) {
            let line = try JSONParser.parseValue(Array(unread[..<end]))
            unread.removeFirst(end + 1)
            if let datagram = line["send"] {
                datagrams.append(datagram)
            } else if let command = line["applied"] {
                events.append("applied \(command.text("command"))")
            } else if let snapshot = line["installed"] {
                events.append("installed \(snapshot.text("data"))")
            } else {
                responses.append(line)
            }
        }
        return datagrams
    }
}

extension JSONValue {
    /// Returns the index of an event, followed by its Base64 field `key` decoded as text.
    fileprivate func text(_ key: String) -> String {
        guard case .string(let text)? = self[key], case .number(let index)? = self["index"],
            let bytes = Base64.decode(text)
        else { return "\(self)" }
        return "\(index) \(String(decoding: bytes, as: UTF8.self))"
    }
}
