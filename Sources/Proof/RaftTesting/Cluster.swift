package import RaftPOSIX
package import Raft
internal import RaftClient
package import RaftConfiguration

/// A cluster of real `raftd` processes on this machine, for end-to-end tests and benchmarks.
///
/// Describe the cluster in a ``ClusterPlan``, create it, and call ``startAll()``. Each peer gets
/// its own address and data directory, and can be signalled, killed and restarted through its
/// ``PeerProcess``. If the plan asks for it, all datagrams between the peers pass through a
/// ``DatagramProxy``, which can drop and delay them.
///
/// ```swift
/// let cluster = try Cluster(ClusterPlan(pathOfBuiltProgram("raftd"), peers: 3))
/// try cluster.startAll()
/// let first = try cluster.waitForLeader()
/// try cluster.waitUntilAllMayVote()
/// try cluster[first.leader].kill()
/// try cluster.waitForLeader(after: first.term)
/// ```
///
/// There are no background threads. The calling thread forwards the proxy's datagrams, reads the
/// peers' logs and queries the peers, but only while it is inside one of the methods that wait or
/// poll.
///
/// No peer is left running, however this process ends. A peer is killed when the thread that
/// started it exits, so that thread must live as long as the peer is needed.
package final class Cluster {
    /// The cluster's configuration, with the real addresses of the peers instead of those of the
    /// proxy.
    package let configuration: ClusterConfiguration

    /// The process of each peer, in the order in which `cluster.json` lists the peers.
    package let peers: [PeerProcess]

    package let timing: Timing

    /// The proxy through which the peers exchange their datagrams, or `nil` if they talk to each
    /// other directly.
    package let proxy: DatagramProxy?

    /// The temporary directory that holds all files of the cluster.
    ///
    /// It contains `cluster.json`, which matches ``configuration``. For each peer, it also contains
    /// the cluster file `cluster-ID.json` that the peer reads, and the peer's data directory
    /// `data-ID`.
    package let directory: TemporaryDirectory

    var client: ClusterClient

    /// The state queries that are in progress.
    ///
    /// The array is empty unless a caller is polling the peers.
    var queries: [PeerQuery] = []

    /// Writes the configuration and key files of a cluster, without starting any peer.
    package init(_ plan: ClusterPlan) throws {
        let layout = try ClusterLayout(plan)
        let proxy = plan.isProxied ? try DatagramProxy(layout) : nil
        let directory = try TemporaryDirectory(isInMemory: plan.isInMemory)
        let hasKeys = !plan.keys.isEmpty
        let json = layout.clusterFileJSON(
            addresses: layout.addressStrings, keyFile: hasKeys ? Self.keyFileName(of: nil) : nil)
        try directory.write(json, to: "cluster.json")
        for id in plan.ids {
            let visibleAddresses =
                proxy?.addresses(seenBy: id).map(\.description) ?? layout.addressStrings
            try directory.write(
                layout.clusterFileJSON(
                    addresses: visibleAddresses, keyFile: hasKeys ? Self.keyFileName(of: id) : nil),
                to: "cluster-\(id).json")
        }
        configuration = try ClusterConfiguration(json: Array(json.utf8), fileName: "cluster.json")
        timing = plan.timing
        peers = zip(plan.ids, layout.addresses).map { id, address in
            PeerProcess(
                id, at: address, command: plan.commandLine(forPeer: id, in: directory),
                in: directory.path)
        }
        client = try ClusterClient(configuration)
        self.proxy = proxy
        self.directory = directory
        guard hasKeys else { return }
        for id in [nil] + plan.ids.map(Optional.some) { try writeKeys(plan.keys, of: id) }
    }

    /// Returns the name of a peer's key file, or of the clients' key file if `id` is `nil`.
    private static func keyFileName(of id: NodeID?) -> String {
        id.map { "cluster-\($0).key" } ?? "cluster.key"
    }

    /// Replaces the lines in a peer's key file, or in the clients' key file if `id` is `nil`.
    package func writeKeys(_ lines: [String], of id: NodeID?) throws {
        try directory.write(
            lines.map { $0 + "\n" }.joined(), to: Self.keyFileName(of: id), isSecret: true)
    }

    package var ids: [NodeID] { peers.map(\.id) }

    /// The ids of the peers that have been started, and whose exit has not been observed yet.
    package var runningIDs: [NodeID] { peers.filter(\.isRunning).map(\.id) }

    /// The path of the cluster file for clients such as `raftctl`.
    package var configurationPath: String { directory.file("cluster.json") }

    /// Accesses the process of the peer with the given id.
    ///
    /// - Precondition: The cluster has a peer with that id.
    package subscript(id: NodeID) -> PeerProcess {
        guard let peer = peers.first(where: { $0.id == id }) else {
            preconditionFailure("there is no peer \(id)")
        }
        return peer
    }

    /// Starts every peer that is not already running.
    package func startAll() throws(SystemError) {
        for peer in peers where !peer.isRunning { try peer.start() }
    }

    /// Deletes a peer's data directory, as if the peer had lost its disk.
    ///
    /// - Precondition: The peer is not running.
    package func wipe(_ id: NodeID) {
        precondition(!self[id].isRunning, "peer \(id) still uses its disk")
        directory.remove("data-\(id)")
    }

    deinit {
        // Kill the peers first, so that their directory is not removed while they use it.
        for peer in peers { try? peer.kill() }
    }
}

extension ClusterPlan {
    /// Returns the command line that starts the given peer.
    fileprivate func commandLine(forPeer id: NodeID, in directory: TemporaryDirectory) -> [String] {
        let data = directory.file("data-\(id)")
        return (wrapper?(id, data) ?? [])
            + [program, "--config", directory.file("cluster-\(id).json"), "--id", "\(id)"]
            + ["--data-dir", data, "--log-format", "json"] + arguments
            + (argumentsOfPeer?(id) ?? [])
    }
}
