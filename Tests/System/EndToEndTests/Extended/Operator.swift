import FoundationEssentials
import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import Testing

extension Cluster {
    /// Writes one machine's `cluster.json`, which lists only the given peers.
    ///
    /// - Parameters:
    ///   - id: The peer that runs on the machine.
    ///   - members: The peers to list in the file.
    ///   - moved: A peer to list with a different port than it had originally.
    ///   - fields: Additional JSON fields, each followed by a comma.
    /// - Throws: An error if the file cannot be written.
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

    /// Stops a peer with SIGTERM, and expects that it exits with status 0.
    func stop(_ id: NodeID) throws {
        self[id].send(.terminate)
        #expect(try waitForExit(of: id, upTo: .seconds(20)) == .status(0))
    }
}

/// A simulated operator, who runs `raftctl` on each machine with that machine's own `cluster.json`.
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

    func run(_ arguments: String..., on id: NodeID) throws -> CompletedProgram {
        let file = cluster.directory.file("cluster-\(id).json")
        return try CompletedProgram(raftctl, arguments + ["--config", file], upTo: .seconds(60))
    }

    func state(on id: NodeID) throws -> [Peer] {
        let output = try run("state", "--json", on: id).output
        return try JSONDecoder().decode([Peer].self, from: Data(output.utf8))
    }

    /// Waits until all peers in a machine's cluster file follow the same leader and may vote, and
    /// the service is running.
    ///
    /// Also expects that the term has not decreased since the last call.
    @discardableResult
    func settle(on id: NodeID) throws -> LeaderAndTerm {
        let found = try cluster.waitForCondition("all peers to agree", upTo: .seconds(30)) { _ in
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
        try cluster.waitForCondition("peer \(id) to know a leader", upTo: .seconds(30)) { _ in
            try state(on: id).first { $0.id == id.number }?.leader.map { NodeID($0) }
        }
    }
}
