import Foundation
import RaftPeer

/// A text to which each command is appended.
struct Text: StateMachine, Codable {
    enum Command: Codable {
        case append(String)
    }

    var value = ""

    init() {}

    init?(snapshot: [UInt8]) {
        guard let saved = try? JSONDecoder().decode(Self.self, from: Data(snapshot)) else {
            return nil
        }
        self = saved
    }

    mutating func apply(_ bytes: [UInt8], at position: LogPosition) -> [UInt8] {
        switch try? JSONDecoder().decode(Command.self, from: Data(bytes)) {
        case .append(let text): value += text
        case nil: fatalError("cannot read the command at index \(position.index)")
        }
        return []
    }

    func snapshot() -> [UInt8] { Array((try? JSONEncoder().encode(self)) ?? Data()) }
}

extension Peer<Text> {
    func submit(_ command: Text.Command) async throws {
        try await propose(Array(JSONEncoder().encode(command)))
    }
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
        } catch let error as PeerError {
            switch error {
            case .failed: break
            case .notLeader, .outcomeUnknown, .commandTooLong, .stopped, .alreadyRunning:
                throw error
            }
        }
    }

    static func moveFailingWork(among addresses: [NodeID: String]) async throws {
        let (starts, continuation) = AsyncStream.makeStream(of: (id: NodeID, term: Term).self)
        let runs = try addresses.keys.map { id in
            let peer: Peer<EmptyStateMachine> = try Peer(
                cluster: "jobs", peers: addresses, id: id, dataDirectory: "jobs-\(id)",
                electionTimeout: .seconds(1), log: { _ = "\($0)" })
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
            precondition(next.term > first.term && next.term.number > first.term.number)
            break
        }
        try await stop(runs)
    }

    static func replicate(among addresses: [NodeID: String]) async throws {
        let (lines, log) = AsyncStream.makeStream(of: PeerLogLine.self)
        let peers = try addresses.map { id, address in
            try Peer(
                Text(), cluster: "texts", peers: addresses, id: id, dataDirectory: "texts-\(id)",
                listen: address, keys: [key], electionTimeout: .seconds(1), bootstrap: true,
                log: { log.yield($0) })
        }
        let runs = peers.map { peer in
            Task {
                try await peer.run(leading: { _ in
                    guard try await peer.read({ $0.value.isEmpty }) else { return }
                    try await peer.submit(.append("hello"))
                })
            }
        }
        var texts = Set<String>()
        for peer in peers {
            _ = await peer.statuses.contains { $0.isCaughtUp }
            let isReported = await peer.watch({ $0.value }).contains("hello")
            precondition(isReported)
            texts.insert(await peer.readLocally { $0.value })
        }
        let statuses = try await agreedStatuses(of: peers)
        precondition(!statuses.contains { $0.isRemoved })
        precondition(!peers[0].customMirror.children.isEmpty)
        try await stop(runs)
        log.finish()
        let hasLogged = await lines.contains {
            $0.level < .warning && $0.level.rawValue == "info" && "\($0)".hasSuffix($0.message)
        }
        precondition(hasLogged)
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
