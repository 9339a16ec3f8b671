import RaftJSON
import RaftPOSIX
import Raft
import RaftServer
import RaftStorage
import RaftText

/// A single Raft peer that a test program, written in any language, controls through standard input
/// and output.
///
/// The peer runs the same server code as the `RaftPeer` library, with a real disk and a real clock.
/// It opens no sockets, because the test program that starts `raftlab` acts as both its network and
/// its state machine. The two sides exchange JSON objects, one per line:
///
/// - The test program sends a `HarnessRequest` to deliver a datagram, propose a command, query the
///   peer's state, or supply a snapshot.
/// - The peer writes the responses, the datagrams that it wants to send, the commands that it has
///   applied, and the snapshots that it has installed.
///
/// Indexes in this protocol count only the test program's commands, from 1 and without gaps. They
/// can differ from log indexes. For example, if the log holds command A, an entry with which a new
/// leader began its term, and command B, then B has log index 3 but is reported with index 2.
struct LabPeer: ~Copyable {
    private let peers: [NodeID]
    private var loop: EventLoop<EmbeddedServer<CountingStateMachine>>
    private var storage: Storage
    private var generator = SystemGenerator()

    /// The number of commands that the latest snapshot covers.
    private var commandsInSnapshot: UInt64 = 0
    /// The log position of each command that has been applied since the latest snapshot.
    private var appliedPositions: [LogPosition] = []

    /// The server's actions that still have to be reported to the test program.
    ///
    /// They list the commands that were applied and the snapshots that were installed. Reporting
    /// waits until the event loop has finished its writes to the disk.
    private var unreportedActions: [ServerActions] = []

    init(_ options: Options) throws {
        peers = options.peers
        storage = try Storage.open(
            options.directory, of: DataDirectoryOwner(cluster: "lab", id: options.id),
            in: LocalFileSystem())
        var settings = ServerSettings(
            cluster: "lab", id: options.id,
            peers: peers.indices.map { index in
                ClusterFile.Peer(
                    id: options.peers[index], address: "\(options.peers[index])",
                    endpoint: Self.endpoint(at: index))
            })
        settings.datagramBytes = options.datagramBytes
        // The test program decides when to take a snapshot and how much to propose, so turn off the
        // server's own limits.
        settings.snapshotThresholdBytes = .max
        settings.maximumPendingBytes = .max
        let peer = RaftServer(
            settings, restoring: storage.state, log: storage.log, snapshot: storage.snapshot,
            stateMachine: CountingStateMachine(), at: .now, using: &generator)
        loop = EventLoop(EmbeddedServer(peer))
    }

    private var server: RaftServer<CountingStateMachine> { loop.server.peer }

    /// Returns a made-up socket address for the peer at the given index.
    ///
    /// The server needs an address for each peer, but the test program routes datagrams by peer id.
    private static func endpoint(at index: Int) -> SocketAddress {
        SocketAddress(.ipv4(0x7F00_0001), port: UInt16(index + 1))
    }

    /// Starts the peer, and processes input lines and timers until standard input is closed.
    mutating func run() throws {
        let input = FileDescriptor(owning: 0)
        var buffer: [UInt8] = []
        if let snapshot = storage.snapshot { reportInstalled(snapshot) }
        guard let ownIndex = peers.firstIndex(of: server.settings.id) else { return }
        try deliver(.started(StartupInfo(at: Self.endpoint(at: ownIndex))))
        while true {
            let states = try Poll.wait(
                for: [input.rawValue], until: loop.deadline)
            if states.first?.isEmpty == false {
                guard case .bytes(let bytes) = try input.read(maximumBytes: 1 << 16) else { return }
                let hasLine = bytes.contains(UInt8(ascii: "\n"))
                buffer += bytes
                let lines = hasLine ? buffer.removeCompleteLines() : []
                for line in lines where !line.isEmpty { try handle(HarnessRequest(line)) }
            }
            try runUntilIdle()
        }
    }

    private mutating func handle(_ line: HarnessRequest) throws {
        switch line {
        case .receive(let datagram, let id):
            guard let senderIndex = peers.firstIndex(of: NodeID(id)) else {
                throw InvalidLineError(description: "peer \(id) is none of --peers")
            }
            try deliver(.datagram(IncomingDatagram(datagram, from: Self.endpoint(at: senderIndex))))
        case .propose(let command): try propose(command)
        case .state:
            writeJSONLine("state") {
                $0.write(server.node.durable.term.number, "term")
                $0.write(server.node.isLeader, "isLeader")
            }
        case .snapshot(let index, let data): try saveSnapshot(upTo: index, data: data)
        }
    }

    /// Proposes a command, and reports the result to the test program.
    ///
    /// If the command was appended to the log, the report contains its index. Otherwise, it names
    /// the current leader, if one is known.
    private mutating func propose(_ command: [UInt8]) throws {
        let last = server.node.log.last
        loop.add([.command(command, ticket: 0)])
        // Write the `proposed` line before any other output that the command causes.
        let step = loop.nextEffect(at: .now, using: &generator)
        let node = server.node
        let index = totalCommandCount
        writeJSONLine("proposed") {
            if node.log.last != last {
                $0.write(index, "index")
            } else if let leader = node.leader, leader != node.id {
                $0.write(leader.number, "leader")
            } else {
                $0.writeNull("leader")
            }
            $0.write(node.durable.term.number, "term")
        }
        if let step { try perform(step) }
        try runUntilIdle()
    }

    /// The total number of commands in the snapshot and the log, including those that are not
    /// committed yet.
    private var totalCommandCount: UInt64 {
        let applied = appliedPositions.last?.index ?? storage.snapshot?.last.index ?? .zero
        let waiting = server.node.log.suffix(after: applied).count {
            $0.command.first == EntryKind.command.rawValue
        }
        return commandsInSnapshot + UInt64(appliedPositions.count + waiting)
    }

    /// Saves a snapshot of the test program's state, which covers the commands up to `index`.
    ///
    /// Nothing is saved if the command at `index` has not been applied yet, or if the latest
    /// snapshot already covers it. The peer always replies with the log's size in bytes, even if it
    /// has saved nothing.
    private mutating func saveSnapshot(upTo index: UInt64, data: [UInt8]) throws {
        if index > commandsInSnapshot, index - commandsInSnapshot <= UInt64(appliedPositions.count)
        {
            let count = Int(index - commandsInSnapshot)
            let snapshot = Snapshot(
                last: appliedPositions[count - 1],
                data: CountingStateMachine(count: index, data: data).snapshot())
            commandsInSnapshot = index
            appliedPositions = Array(appliedPositions.dropFirst(count))
            try deliver(.event(.snapshotTaken(snapshot)))
        }
        writeJSONLine("snapshot") { $0.write(UInt64(storage.logBytes), "logBytes") }
    }

    /// Passes an input to the server, and runs the event loop until it is idle.
    private mutating func deliver(_ input: ServerInput) throws {
        loop.add(input)
        try runUntilIdle()
    }

    /// Runs the event loop until it has nothing left to do, and then reports the installed
    /// snapshots and applied commands.
    private mutating func runUntilIdle() throws {
        while let effect = loop.nextEffect(at: .now, using: &generator) { try perform(effect) }
        for actions in unreportedActions {
            if let snapshot = actions.installed { reportInstalled(snapshot) }
            for applied in actions.applied { reportApplied(applied) }
        }
        unreportedActions = []
    }

    private mutating func perform(_ effect: EventLoop<EmbeddedServer<CountingStateMachine>>.Effect)
        throws
    {
        switch effect {
        case .step(_, let output): send(output.immediateDatagrams)
        case .perform(let actions):
            send(actions.peer.datagrams)
            for job in actions.peer.snapshotJobs { loop.add(job.run()) }
            unreportedActions.append(actions.peer)
        case .save(let change):
            let start = Instant.now
            try storage.save(change)
            loop.endWrite(.saved(Instant.now - start), at: .now)
        }
    }

    // MARK: Output to the test program

    private func send(_ datagrams: [OutgoingDatagram]) {
        for datagram in datagrams {
            guard let envelope = datagram.envelope else { continue }
            writeJSONLine("send") {
                $0.write(envelope.to.number, "to")
                $0.write(Base64.encode(datagram.bytes), "datagram")
                $0.write(envelope.message.isReply, "isReply")
            }
        }
    }

    private mutating func reportApplied(_ applied: AppliedCommand) {
        appliedPositions.append(applied.position)
        writeJSONLine("applied") {
            $0.write(commandsInSnapshot + UInt64(appliedPositions.count), "index")
            $0.write(applied.position.term.number, "term")
            $0.write(Base64.encode(applied.command), "command")
            $0.write(UInt64(storage.logBytes), "logBytes")
        }
    }

    private mutating func reportInstalled(_ snapshot: Snapshot) {
        guard let service = CountingStateMachine(snapshot: snapshot.data) else { return }
        commandsInSnapshot = service.count
        appliedPositions = []
        writeJSONLine("installed") {
            $0.write(service.count, "index")
            $0.write(snapshot.last.term.number, "term")
            $0.write(Base64.encode(service.data), "data")
            $0.write(UInt64(storage.logBytes), "logBytes")
        }
    }

    /// Writes one line to standard output, which holds a JSON object with `key` as its only key.
    private func writeJSONLine(_ key: String, _ body: (inout JSONWriter) -> Void) {
        var line = JSONWriter()
        line.writeObject(key, body)
        StandardStream.output.write(String(decoding: line.object, as: UTF8.self) + "\n")
    }
}

/// The state machine of a `raftlab` peer, which only counts commands because the test program keeps
/// the real state.
struct CountingStateMachine {
    /// The number of commands that have been applied.
    var count: UInt64 = 0

    /// The test program's state as of the latest snapshot, which `raftlab` does not interpret.
    var data: [UInt8] = []
}

extension CountingStateMachine: StateMachine {
    init?(snapshot: [UInt8]) {
        guard snapshot.count >= 8 else { return nil }
        count = snapshot.prefix(8).reversed().reduce(0) { $0 << 8 | UInt64($1) }
        data = Array(snapshot.dropFirst(8))
    }

    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        count += 1
        return []
    }

    func snapshot() -> [UInt8] {
        (0..<8).map { UInt8(truncatingIfNeeded: count >> (8 * $0)) } + data
    }
}
