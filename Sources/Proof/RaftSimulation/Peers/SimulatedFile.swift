internal import Raft
internal import RaftServer

/// The `cluster.json` of one machine.
struct SimulatedFile: Hashable, Sendable {
    /// The host of each id: the number in its address, or in its name.
    var hosts: [Int: Int]

    var usesNames = false

    /// The priorities that are not the default, by id.
    var priorities: [Int: Int] = [:]

    var mayBootstrap = true

    /// A process keeps the timing and the keys with which it has started.
    var timing = Timing()
    var keys = Keys.none

    enum Keys: CaseIterable {
        case none
        /// The peer signs, and accepts unsigned datagrams too.
        case optional
        case required
        /// The peer requires a key that is not the cluster's.
        case foreign
    }

    /// The file in which each of these ids is on the host of the same number.
    init(ids: some Sequence<Int>) {
        hosts = Dictionary(uniqueKeysWithValues: ids.map { ($0, $0) })
    }

    var ids: [Int] { hosts.keys.sorted() }

    var peers: [ClusterFile.Peer] { ids.map(peer) }

    func peer(_ id: Int) -> ClusterFile.Peer {
        let host = hosts[id] ?? id
        let endpoint = SimulatedAddresses.endpoint(UInt32(host))
        return ClusterFile.Peer(
            id: NodeID(UInt64(id)),
            address: usesNames ? SimulatedAddresses.name(host) : "\(endpoint)",
            endpoint: usesNames ? nil : endpoint,
            priority: priorities[id] ?? Membership.defaultPriority)
    }

    func lists(_ id: NodeID) -> Bool { hosts[Int(id.number)] != nil }

    /// This file with only some of its ids.
    func keeping(_ ids: some Sequence<Int>) -> SimulatedFile {
        var file = self
        file.hosts = hosts.filter { ids.contains($0.key) }
        return file
    }

    /// This file with an id on this host.
    func putting(_ id: Int, on host: Int) -> SimulatedFile {
        var file = self
        file.hosts[id] = host
        return file
    }

    /// Whether a process that has started with the other file must restart to use this one.
    func needsRestart(after other: SimulatedFile) -> Bool {
        timing != other.timing || keys != other.keys
    }
}

extension SimulatedFile: CustomStringConvertible {
    /// For example `1, 2, 3 at 13`.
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
    }
}
