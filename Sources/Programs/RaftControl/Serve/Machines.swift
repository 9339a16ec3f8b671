internal import RaftCommandLine
internal import Raft
internal import RaftConfiguration

/// The operator's names for the machines of the peers.
struct Machines {
    private let peers: [ClusterConfiguration.Peer]

    /// For each peer, the address to which its name resolves, if that is known.
    var addresses: [String?] = []

    /// Whether several peers have the same host, as in a cluster on one machine.
    private let areShared: Bool

    init(_ configuration: ClusterConfiguration) {
        peers = configuration.peers
        areShared = Set(peers.map(\.address.host)).count < peers.count
    }

    /// The machine in one word: `db-2`, `10.0.1.12`; on a shared host `peer 2`.
    func name(of id: NodeID) -> String {
        guard let peer = peers.first(where: { $0.id == id }), !areShared else {
            return "peer \(id)"
        }
        return peer.address.host
    }

    /// The machine's name at the beginning of a sentence: `db-2`, `Peer 2`.
    func subject(_ id: NodeID) -> String { areShared ? "Peer \(id)" : name(of: id) }

    /// The machine and how to find it: `db-2 (10.0.1.12)`, `10.0.1.12 (peer 2)`,
    /// `peer 2 (127.0.0.1:7002)`.
    func place(of id: NodeID) -> String {
        guard let index = peers.firstIndex(where: { $0.id == id }) else { return "peer \(id)" }
        let address = peers[index].address
        if areShared { return "peer \(id) (\(address))" }
        guard address.isName else { return "\(address.host) (peer \(id))" }
        let known = addresses.indices.contains(index) ? addresses[index] : nil
        return known.map { "\(address.host) (\($0))" } ?? address.host
    }

    /// A list of machines: `db-1`, `db-1 or db-3`, `db-1, db-2 or db-3`.
    func list(_ ids: [NodeID], _ joint: String) -> String { ids.map(name).listed(with: joint) }
}
