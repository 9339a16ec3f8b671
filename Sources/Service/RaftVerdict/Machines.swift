internal import RaftCommandLine
package import Raft
package import RaftClient
package import RaftConfiguration

/// The operator's names for the machines of the peers.
package struct Machines {
    private let peers: [ClusterConfiguration.Peer]

    /// For each peer, the address to which its name resolves, if that is known.
    package var addresses: [String?] = []

    /// Whether several peers have the same host, as in a cluster on one machine.
    package let areShared: Bool

    package init(_ configuration: ClusterConfiguration) { self.init(configuration.peers) }

    fileprivate init(_ peers: [ClusterConfiguration.Peer]) {
        self.peers = peers
        areShared = Set(peers.map(\.address.host)).count < peers.count
    }

    /// The machine in one word: `db-2`, `10.0.1.12`; on a shared host `peer 2`.
    package func name(of id: NodeID) -> String {
        guard let peer = peers.first(where: { $0.id == id }), !areShared else {
            return "peer \(id)"
        }
        return peer.address.host
    }

    /// The machine's name at the beginning of a sentence: `db-2`, `Peer 2`.
    package func subject(_ id: NodeID) -> String { areShared ? "Peer \(id)" : name(of: id) }

    /// The machine and how to find it: `db-2 (10.0.1.12)`, `10.0.1.12 (peer 2)`,
    /// `peer 2 (127.0.0.1:7002)`.
    package func place(of id: NodeID) -> String {
        guard let index = peers.firstIndex(where: { $0.id == id }) else { return "peer \(id)" }
        let address = peers[index].address
        if areShared { return "peer \(id) (\(address))" }
        guard address.isName else { return "\(address.host) (peer \(id))" }
        let known = addresses.indices.contains(index) ? addresses[index] : nil
        return known.map { "\(address.host) (\($0))" } ?? address.host
    }

    /// A list of machines: `db-1`, `db-1 or db-3`, `db-1, db-2 or db-3`.
    package func list(_ ids: [NodeID], _ joint: String) -> String {
        ids.map(name).listed(with: joint)
    }

    /// The subject of a sentence: `db-1 and db-3`, or `peers 1 and 3` if the hosts have no names.
    package func names(_ ids: [NodeID]) -> String { areNamed ? list(ids, "and") : ids.asPeers }

    /// A choice, with the same names as ``names(_:)``: `db-1 or db-3`, `peer 1 or peer 3`.
    func alternatives(_ ids: [NodeID]) -> String { ids.map { names([$0]) }.listed(with: "or") }

    /// A leader and its term: `db-2 leads term 4`, `peer 2 leads term 4`.
    package func describe(_ leadership: Leadership) -> String {
        "\(names([leadership.leader])) leads term \(leadership.term)"
    }

    /// Replaces `peer 2` by `db-2` in a sentence that a peer has written.
    ///
    /// The text after a colon is left alone. It quotes an error, which may be about the ids in a file.
    package func replacingIDs(in sentence: String) -> String {
        let end = sentence.firstIndex(of: ":") ?? sentence.endIndex
        var words: [String] = []
        for word in sentence[..<end].split(separator: " ", omittingEmptySubsequences: false) {
            let digits = word.prefix(while: \.isNumber)
            if words.last == "peer", let number = UInt64(digits) {
                words[words.count - 1] = names([NodeID(number)]) + word.dropFirst(digits.count)
            } else {
                words.append(String(word))
            }
        }
        return words.joined(separator: " ") + sentence[end...]
    }

    /// Whether these peers all have loopback addresses, so that no network can be at fault.
    package func areLoopback(_ ids: [NodeID]) -> Bool {
        ids.allSatisfy { id in peers.contains { $0.id == id && $0.address.isLoopback } }
    }

    /// Whether sentences call the peers by their host names instead of their ids.
    package var areNamed: Bool { !areShared && peers.contains(where: \.address.isName) }
}

extension ClusterView {
    package var machines: Machines { Machines(peers.map(\.peer)) }
}
