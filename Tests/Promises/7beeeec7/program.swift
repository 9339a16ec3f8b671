import RaftPeer

/// A text to which each command is appended.
struct Text: StateMachine {
    var bytes: [UInt8] = []

    init() {}

    init?(snapshot: [UInt8]) { bytes = snapshot }

    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        bytes += command
        return []
    }

    func snapshot() -> [UInt8] { bytes }
}

struct WorkFailure: Error {}

/// Runs peers that get their settings as arguments: an election without a state machine, whose
/// work moves when it throws, and then a signed cluster that replicates a command.
@main
struct Program {
    static let key = String(repeating: "0123456789abcdef", count: 4)

    static func main() async throws {
        try refuseUnknownID()
        try await moveFailingWork(among: addresses())
        try await replicate(among: addresses())
    }

    /// The test passes three free addresses as arguments.
    static func addresses() -> [NodeID: String] {
        let found = Array(CommandLine.arguments.dropFirst())
        return [1: found[0], 2: found[1], 3: found[2]]
    }

    static func refuseUnknownID() throws {
        do {
            _ = try Peer(cluster: "jobs", peers: addresses(), id: 4, dataDirectory: "none")
            fatalError("an id that is not among the peers was accepted")
        } catch PeerError.failed {}
    }

    static func moveFailingWork(among addresses: [NodeID: String]) async throws {
        let (starts, continuation) = AsyncStream.makeStream(of: (id: NodeID, term: Term).self)
        let runs = try addresses.keys.map { id in
            let peer: Peer<EmptyStateMachine> = try Peer(
                cluster: "jobs", peers: addresses, id: id, dataDirectory: "jobs-\(id)",
                electionTimeout: .seconds(1))
            return Task {
                try await peer.run(leading: { term in
                    continuation.yield((id, term))
                    throw WorkFailure()
                })
            }
        }
        var iterator = starts.makeAsyncIterator()
        guard let first = await iterator.next() else { fatalError("the work never starts") }
        while let next = await iterator.next() {
            guard next.id != first.id else { continue }
            precondition(next.term > first.term)
            break
        }
        try await stop(runs)
    }

    static func replicate(among addresses: [NodeID: String]) async throws {
        let peers = try addresses.map { id, address in
            try Peer(
                Text(), cluster: "texts", peers: addresses, id: id, dataDirectory: "texts-\(id)",
                listen: address, keys: [key], electionTimeout: .seconds(1), bootstrap: true,
                log: { _ = "\($0)" })
        }
        let runs = peers.map { peer in
            Task {
                try await peer.run(leading: { _ in
                    guard try await peer.read({ $0.bytes.isEmpty }) else { return }
                    try await peer.propose(Array("hello".utf8))
                })
            }
        }
        var texts = Set<String>()
        for peer in peers {
            while await peer.readLocally({ $0.bytes.isEmpty }) {
                try await Task.sleep(for: .milliseconds(5))
            }
            texts.insert(await peer.readLocally { String(decoding: $0.bytes, as: UTF8.self) })
        }
        let statuses = try await agreedStatuses(of: peers)
        precondition(!statuses.contains { $0.isRemoved })
        precondition(!peers[0].customMirror.children.isEmpty)
        try await stop(runs)
        print(
            "\(statuses.count) of 3 peers follow one leader in 1 term, and all have \(texts.joined())"
        )
    }

    /// Waits until all peers have caught up, and name the same leader and term.
    static func agreedStatuses(of peers: [Peer<Text>]) async throws -> [PeerStatus] {
        while true {
            var statuses: [PeerStatus] = []
            for peer in peers { statuses.append(await peer.status) }
            let first = statuses[0]
            let agree = statuses.allSatisfy {
                $0.isCaughtUp && $0.leader == first.leader && $0.term == first.term
            }
            if agree, first.leader != nil { return statuses }
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    static func stop(_ runs: [Task<Void, any Error>]) async throws {
        for run in runs { run.cancel() }
        for run in runs { try await run.value }
    }
}
