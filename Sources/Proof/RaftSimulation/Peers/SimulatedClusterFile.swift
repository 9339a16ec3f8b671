internal import Raft
internal import RaftServer

/// The `cluster.json` of one machine.
struct SimulatedClusterFile: Hashable, Sendable {
    /// The host number for each peer id, from which the peer's address or host name is derived.
    var hosts: [Int: Int]

    var usesNames = false

    /// The priorities that differ from the default, by peer id.
    var priorities: [Int: Int] = [:]

    var mayBootstrap = true

    /// Whether a new cluster needs all peers, as it does for a real file without `bootstrap`.
    var bootstrapNeedsAllPeers = false

    /// The timing, which a daemon reads only when it starts.
    var timing = Timing()

    /// The policy for signing datagrams, which a daemon reads only when it starts.
    var keys = KeyPolicy.none

    /// Whether a peer signs its datagrams and requires signatures from others.
    enum KeyPolicy: CaseIterable {
        case none
        /// The peer signs its datagrams, but also accepts unsigned ones.
        case optional
        case required
        /// The peer requires signatures, but has a different key than the rest of the cluster.
        case foreign
    }

    /// Creates a cluster file that puts each of these peer ids on the host with the same number.
    init(ids: some Sequence<Int>) {
        hosts = Dictionary(uniqueKeysWithValues: ids.map { ($0, $0) })
    }

    var ids: [Int] { hosts.keys.sorted() }

    var bootstrapConditions: BootstrapConditions {
        BootstrapConditions(needsAllPeers: bootstrapNeedsAllPeers)
    }

    var peers: [ClusterFile.Peer] { ids.map(peer) }

    func peer(_ id: Int) -> ClusterFile.Peer {
        let host = hosts[id] ?? id
        let endpoint = SimulatedAddresses.endpoint(UInt32(host))
        return ClusterFile.Peer(
            id: NodeID(UInt64(id)),
            address: usesNames ? SimulatedAddresses.hostName(host) : "\(endpoint)",
            endpoint: usesNames ? nil : endpoint,
            priority: priorities[id] ?? Membership.defaultPriority)
    }

    func lists(_ id: NodeID) -> Bool { hosts[Int(id.number)] != nil }

    /// Returns a copy of this cluster file that lists only the given peer ids.
    func keepingOnlyPeers(_ ids: some Sequence<Int>) -> SimulatedClusterFile {
        var file = self
        file.hosts = hosts.filter { ids.contains($0.key) }
        return file
    }

    /// Returns a copy of this cluster file in which the given peer id is on the given host.
    func placingPeer(_ id: Int, onHost host: Int) -> SimulatedClusterFile {
        var file = self
        file.hosts[id] = host
        return file
    }

    /// Returns whether a daemon that was started with the cluster file `other` must restart to use
    /// this file.
    func needsRestart(after other: SimulatedClusterFile) -> Bool {
        timing != other.timing || keys != other.keys
    }
}

extension SimulatedClusterFile: CustomStringConvertible {
    /// A summary of the file for the trace, such as `1, 2, 3 at 13` if peer 3 is on host 13.
    var description: String {
        let peers = ids.map { id in
            "\(id)" + (hosts[id] == id ? "" : " at \(hosts[id] ?? id)")
                + (priorities[id] == 0 ? " (witness)" : "")
        }
        let timeout = timing.electionTimeout.lowerBound
        return peers.joined(separator: ", ") + (keys == .none ? "" : "; keys \(keys)")
            + (timeout == Timing().electionTimeout.lowerBound
                ? "" : "; an election timeout from \(timeout.milliseconds) ms on")
            + (mayBootstrap ? "" : "; no bootstrap")
            + (mayBootstrap && bootstrapNeedsAllPeers ? "; a bootstrap needs all peers" : "")
    }
}
