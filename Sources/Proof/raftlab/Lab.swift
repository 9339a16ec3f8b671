import RaftJSON
import RaftPOSIX
import Raft
import RaftServer
import RaftStorage

/// One peer whose network and service are the program that started it.
struct Lab: ~Copyable {
    private let peers: [NodeID]
    private var loop: EventLoop<EmbeddedServer<Service>>
    private var storage: Storage
    private var generator = SystemGenerator()

    /// How many commands the last snapshot has, and where those after it stand in the log.
    private var snapshotCount: UInt64 = 0
    private var positions: [LogPosition] = []

    /// The actions of this turn, whose commands and snapshots are reported after its writes.
    private var news: [ServerActions] = []

    init(_ options: Options) throws {
        peers = options.peers
        storage = try Storage.open(
            options.directory, of: Owner(cluster: "lab", id: options.id), in: LocalFiles())
        var settings = ServerSettings(
            cluster: "lab", id: options.id,
            peers: peers.indices.map { place in
                ClusterFile.Peer(
                    id: options.peers[place], address: "\(options.peers[place])",
                    endpoint: Self.endpoint(at: place))
            })
        settings.datagramBytes = options.datagramBytes
        // The program outside decides when a snapshot is taken, and how much it proposes.
        settings.leastLogBytes = .max
        settings.waitingBytes = .max
        let peer = RaftServer(
            settings, restoring: storage.state, log: storage.log, snapshot: storage.snapshot,
            machine: Service(), at: .now, using: &generator)
        loop = EventLoop(EmbeddedServer(peer))
    }

    private var server: RaftServer<Service> { loop.server.peer }

    /// The address that stands for a peer: the network is outside, and knows only ids.
    private static func endpoint(at place: Int) -> SocketAddress {
        SocketAddress(.ipv4(0x7F00_0001), port: UInt16(place + 1))
    }

    /// Runs until the input ends.
    mutating func run() throws {
        let input = FileDescriptor(owning: 0)
        var buffer: [UInt8] = []
        if let snapshot = storage.snapshot { tell(installed: snapshot) }
        guard let place = peers.firstIndex(of: server.settings.id) else { return }
        try take(.started(Startup(at: Self.endpoint(at: place))))
        while true {
            let states = try Poll.wait(
                for: [input.rawValue], until: loop.deadline)
            if states.first?.isEmpty == false {
                guard case .bytes(let bytes) = try input.read(maximumBytes: 1 << 16) else { return }
                let hasLine = bytes.contains(UInt8(ascii: "\n"))
                buffer += bytes
                if hasLine { try takeLines(&buffer) }
            }
            try turn()
        }
    }

    private mutating func takeLines(_ buffer: inout [UInt8]) throws {
        var rest = buffer[...]
        while let end = rest.firstIndex(of: UInt8(ascii: "\n")) {
            let line = rest[..<end]
            rest = rest[(end + 1)...]
            if !line.isEmpty { try take(try Line(Array(line))) }
        }
        buffer = Array(rest)
    }

    private mutating func take(_ line: Line) throws {
        switch line {
        case .receive(let datagram, let id):
            guard let place = peers.firstIndex(of: NodeID(id)) else {
                throw UnreadableLine(description: "peer \(id) is none of --peers")
            }
            try take(.datagram(ArrivedDatagram(datagram, from: Self.endpoint(at: place))))
        case .propose(let command): try propose(command)
        case .state:
            write("state") {
                $0.write(server.node.durable.term.number, "term")
                $0.write(server.node.isLeader, "isLeader")
            }
        case .snapshot(let index, let data): try takeSnapshot(after: index, data)
        }
    }

    private mutating func propose(_ command: [UInt8]) throws {
        let last = server.node.log.last
        loop.add([.command(command, ticket: 0)])
        // The answer comes before anything else that follows from the command.
        let step = loop.next(at: .now, using: &generator)
        let node = server.node
        let index = commandsInLog
        write("proposed") {
            if node.log.last != last {
                $0.write(index, "index")
            } else if let leader = node.leader, leader != node.id {
                $0.write(leader.number, "leader")
            } else {
                $0.writeNull("leader")
            }
            $0.write(node.durable.term.number, "term")
        }
        if let step { try carryOut(step) }
        try turn()
    }

    /// How many commands there are in all, with those that are not committed.
    private var commandsInLog: UInt64 {
        let applied = positions.last?.index ?? storage.snapshot?.last.index ?? .zero
        let waiting = server.node.log.suffix(after: applied).count {
            $0.command.first == EntryKind.command.rawValue
        }
        return snapshotCount + UInt64(positions.count + waiting)
    }

    private mutating func takeSnapshot(after index: UInt64, _ data: [UInt8]) throws {
        if index > snapshotCount, index - snapshotCount <= UInt64(positions.count) {
            let count = Int(index - snapshotCount)
            let snapshot = Snapshot(
                last: positions[count - 1], data: Service(count: index, data: data).snapshot())
            snapshotCount = index
            positions = Array(positions.dropFirst(count))
            try take(.event(.snapshotTaken(snapshot)))
        }
        write("snapshot") { $0.write(UInt64(storage.logBytes), "logBytes") }
    }

    private mutating func take(_ input: ServerInput) throws {
        loop.add(input)
        try turn()
    }

    /// Runs the peer's loop until it has nothing left to do.
    private mutating func turn() throws {
        while let effect = loop.next(at: .now, using: &generator) { try carryOut(effect) }
        for actions in news {
            if let snapshot = actions.installed { tell(installed: snapshot) }
            for applied in actions.applied { tell(applied) }
        }
        news = []
    }

    private mutating func carryOut(_ effect: EventLoop<EmbeddedServer<Service>>.Effect) throws {
        switch effect {
        case .step(_, let output): send(output.requests)
        case .perform(let actions):
            send(actions.peer.datagrams)
            for job in actions.peer.snapshotJobs { loop.add(job.run()) }
            news.append(actions.peer)
        case .save(let change):
            let start = Instant.now
            try storage.save(change)
            loop.endWrite(.saved(Instant.now - start), at: .now)
        }
    }

    // MARK: What it writes

    private func send(_ datagrams: [OutgoingDatagram]) {
        for datagram in datagrams {
            guard let envelope = datagram.envelope else { continue }
            write("send") {
                $0.write(envelope.to.number, "to")
                $0.write(Base64.text(of: datagram.bytes), "datagram")
                $0.write(envelope.message.isReply, "isReply")
            }
        }
    }

    private mutating func tell(_ applied: AppliedCommand) {
        positions.append(applied.position)
        write("applied") {
            $0.write(snapshotCount + UInt64(positions.count), "index")
            $0.write(applied.position.term.number, "term")
            $0.write(Base64.text(of: applied.command), "command")
            $0.write(UInt64(storage.logBytes), "logBytes")
        }
    }

    private mutating func tell(installed snapshot: Snapshot) {
        guard let service = Service(snapshot: snapshot.data) else { return }
        snapshotCount = service.count
        positions = []
        write("installed") {
            $0.write(service.count, "index")
            $0.write(snapshot.last.term.number, "term")
            $0.write(Base64.text(of: service.data), "data")
            $0.write(UInt64(storage.logBytes), "logBytes")
        }
    }

    private func write(_ key: String, _ body: (inout JSONWriter) -> Void) {
        var line = JSONWriter()
        line.writeObject(key, body)
        StandardStream.output.write(String(decoding: line.object, as: UTF8.self) + "\n")
    }
}

/// The state machine of the peer: it counts commands, and the program outside does the rest.
struct Service {
    /// How many commands were applied.
    var count: UInt64 = 0

    /// The state of the program outside, as the last snapshot has it.
    var data: [UInt8] = []
}

extension Service: StateMachine {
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
