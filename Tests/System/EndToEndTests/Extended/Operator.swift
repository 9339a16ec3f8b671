import FoundationEssentials
import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import Testing

extension Cluster {
    /// Writes a machine's `cluster.json` with only these peers.
    ///
    /// - Parameters:
    ///   - id: The peer of the machine.
    ///   - members: The peers in the file.
    ///   - moved: A peer that has another port than at first.
    ///   - fields: More fields, each followed by a comma.
    /// - Throws: the error of the system.
    func configure(
        _ id: NodeID, peers members: [NodeID], moved: NodeID? = nil, fields: String = ""
    ) throws {
        let entries = members.map { member in
            let address = self[member].address
            let port = address.port + (member == moved ? 100 : 0)
            return #"{"id":\#(member),"address":"\#(address.withPort(port))"}"#
        }
        let start = directory.read("cluster.json").split(separator: "\n")
            .prefix { !$0.contains(#""peers""#) }.joined()
        try directory.write(
            start + fields + #""peers":[\#(entries.joined(separator: ","))]}"#,
            to: "cluster-\(id).json")
    }

    /// Ends a peer with SIGTERM, and expects the status 0.
    func stop(_ id: NodeID) throws {
        self[id].send(.terminate)
        #expect(try waitForExit(of: id, upTo: .seconds(20)) == .status(0))
    }
}

/// An operator who runs `raftctl` on each machine, with the `cluster.json` of that machine.
final class Operator {
    let cluster: Cluster
    private var lastTerm = Term.zero

    /// An element of the output of `raftctl state --json`.
    struct Peer: Decodable {
        let id: UInt64
        let term: UInt64?
        let leader: UInt64?
        let mayVote: Bool?
        let key: String?
        let command: Command?
    }

    struct Command: Decodable { let state: String }

    init(of cluster: Cluster) { self.cluster = cluster }

    func run(_ words: String..., on id: NodeID) throws -> ProgramRun {
        let file = cluster.directory.file("cluster-\(id).json")
        return try ProgramRun(raftctl, words + ["--config", file], upTo: .seconds(60))
    }

    func state(on id: NodeID) throws -> [Peer] {
        let output = try run("state", "--json", on: id).output
        return try JSONDecoder().decode([Peer].self, from: Data(output.utf8))
    }

    /// Waits until all peers of a machine's file follow one leader and may vote, and the command
    /// runs; expects that the term has not gone down.
    @discardableResult
    func settle(on id: NodeID) throws -> LeaderAndTerm {
        let found = try cluster.wait(for: "all peers to agree", upTo: .seconds(30)) { _ in
            try Self.leadership(in: state(on: id))
        }
        #expect(found.term >= lastTerm)
        lastTerm = found.term
        return found
    }

    private static func leadership(in peers: [Peer]) -> LeaderAndTerm? {
        guard let leader = peers[0].leader, let term = peers[0].term,
            peers.allSatisfy({ $0.leader == leader && $0.term == term && $0.mayVote == true }),
            peers.contains(where: { $0.command?.state == "running" })
        else { return nil }
        return LeaderAndTerm(leader: NodeID(leader), term: Term(term))
    }

    /// Waits until a peer knows a leader, and returns that leader.
    @discardableResult
    func leader(of id: NodeID) throws -> NodeID {
        try cluster.wait(for: "peer \(id) to know a leader", upTo: .seconds(30)) { _ in
            try state(on: id).first { $0.id == id.number }?.leader.map { NodeID($0) }
        }
    }
}
