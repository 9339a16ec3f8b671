package import RaftPOSIX
package import Raft
internal import RaftClient
package import RaftConfiguration

/// A cluster of real processes, each with an address and a directory of its own.
///
/// Everything happens on the calling thread, which serves the proxy, reads the logs and queries the
/// peers while it waits. No peer is left behind, however this process ends. A peer dies with the
/// thread that started it, so that thread must live long enough.
package final class Cluster {
    /// The cluster as its peers are configured, without the proxy.
    package let configuration: ClusterConfiguration

    /// The peers, in the order of `cluster.json`.
    package let peers: [PeerProcess]

    package let timing: Timing

    /// The proxy for the datagrams between the peers, if there is one.
    package let proxy: DatagramProxy?

    /// The directory of the cluster.
    ///
    /// It has `cluster.json`, with the content of ``configuration``; `cluster-ID.json`, which each
    /// peer reads; and the data directories of the peers, `data-ID`.
    package let directory: TemporaryDirectory

    var client: ClusterClient

    /// The queries that are under way.
    var queries: [PeerQuery] = []

    /// Prepares the cluster; no peer runs yet.
    package init(_ plan: ClusterPlan) throws {
        let layout = try ClusterLayout(plan)
        let proxy = plan.isProxied ? try DatagramProxy(layout) : nil
        let directory = try TemporaryDirectory(isInMemory: plan.isInMemory)
        let hasKeys = !plan.keys.isEmpty
        let json = layout.json(layout.spellings, keyFile: hasKeys ? Self.keyFile(nil) : nil)
        try directory.write(json, to: "cluster.json")
        for id in plan.ids {
            let seen = proxy?.addresses(seenBy: id).map(\.description) ?? layout.spellings
            try directory.write(
                layout.json(seen, keyFile: hasKeys ? Self.keyFile(id) : nil),
                to: "cluster-\(id).json")
        }
        configuration = try ClusterConfiguration(json: Array(json.utf8), fileName: "cluster.json")
        timing = plan.timing
        peers = zip(plan.ids, layout.addresses).map { id, address in
            PeerProcess(
                id, at: address, command: plan.command(id, in: directory), in: directory.path)
        }
        client = try ClusterClient(configuration)
        self.proxy = proxy
        self.directory = directory
        guard hasKeys else { return }
        for id in [nil] + plan.ids.map(Optional.some) { try writeKeys(plan.keys, of: id) }
    }

    /// The name of the key file of a peer, or of the clients.
    private static func keyFile(_ id: NodeID?) -> String {
        id.map { "cluster-\($0).key" } ?? "cluster.key"
    }

    /// Replaces the lines in a peer's key file, or in the clients' key file if `id` is `nil`.
    package func writeKeys(_ lines: [String], of id: NodeID?) throws {
        try directory.write(
            lines.map { $0 + "\n" }.joined(), to: Self.keyFile(id), isSecret: true)
    }

    package var ids: [NodeID] { peers.map(\.id) }

    /// The peers that have a process.
    package var running: [NodeID] { peers.filter(\.isRunning).map(\.id) }

    /// The path of the configuration for clients such as `raftctl`.
    package var configurationPath: String { directory.file("cluster.json") }

    /// The peer with this id.
    ///
    /// - Precondition: there is one.
    package subscript(id: NodeID) -> PeerProcess {
        guard let peer = peers.first(where: { $0.id == id }) else {
            preconditionFailure("there is no peer \(id)")
        }
        return peer
    }

    /// Starts all peers that do not run.
    package func startAll() throws(SystemError) {
        for peer in peers where !peer.isRunning { try peer.start() }
    }

    /// Removes a peer's data, as if its disk was lost.
    ///
    /// - Precondition: it does not run.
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
    fileprivate func command(_ id: NodeID, in directory: TemporaryDirectory) -> [String] {
        let data = directory.file("data-\(id)")
        return (wrapper?(id, data) ?? [])
            + [program, "--config", directory.file("cluster-\(id).json"), "--id", "\(id)"]
            + ["--data-dir", data, "--log-format", "json"] + arguments
            + (argumentsOfPeer?(id) ?? [])
    }
}
