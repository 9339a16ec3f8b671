package import Raft
internal import RaftPOSIX

/// The settings from which a test or a benchmark creates a ``Cluster`` of real processes.
package struct ClusterPlan: Sendable {
    /// The path of the `raftd` executable that the peers run.
    package var program: String

    /// The ids of the peers, in the order in which `cluster.json` lists them.
    package var ids: [NodeID]

    /// The peers' heartbeat interval and election timeout, and whether followers probe a leader
    /// whose heartbeat is late.
    package var timing = Timing()

    /// The host on which all peers listen, as it is written in `cluster.json`, such as `[::1]` or a
    /// name of this machine.
    ///
    /// If this is `nil`, the cluster gets a random IPv4 loopback address of its own.
    package var host: String?

    /// The initial lines of every key file.
    ///
    /// If the array is empty, the cluster does not sign its datagrams. Each peer has its own key
    /// file, `cluster-ID.key`, and clients use `cluster.key`.
    package var keys: [String] = []

    /// The election priorities of individual peers.
    ///
    /// A peer that is not listed has the default priority.
    package var priorities: [NodeID: Int] = [:]

    /// Whether all datagrams between the peers go through a ``DatagramProxy``.
    package var isProxied = false

    /// Whether the peers' data directories are on an in-memory file system instead of this
    /// machine's disk.
    package var isInMemory = true

    /// Additional arguments for every `raftd` process, such as `--log-level debug`.
    package var arguments: [String] = []

    /// A function that returns additional arguments for one peer, which are placed last on its
    /// command line.
    package var argumentsOfPeer: (@Sendable (_ id: NodeID) -> [String])?

    /// A function that returns a command prefix for starting a peer through a wrapper program.
    ///
    /// If this is `nil`, `raftd` is started directly.
    ///
    /// The function receives the peer's id and the path of the peer's data directory. It can append
    /// a suffix to that path to name files of its own. The wrapper must `exec` `raftd`, so that the
    /// process id stays the same.
    package var wrapper: (@Sendable (_ id: NodeID, _ path: String) -> [String])?

    /// A `wrapper` that makes the cluster's directory the working directory of each peer.
    ///
    /// The peer's service inherits that working directory.
    package static let clusterDirectoryWrapper: @Sendable (NodeID, String) -> [String] = {
        _, path in
        ["/bin/sh", "-c", "cd \(path.parentDirectory) && exec \"$0\" \"$@\""]
    }

    /// Creates a plan for `count` peers that run the given program, with ids that start at 1.
    package init(_ program: String, peers count: Int) {
        self.program = program
        ids = (0..<count).map { NodeID(UInt64($0 + 1)) }
    }
}
