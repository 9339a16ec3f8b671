package import Raft

/// The settings of a cluster of real processes.
package struct ClusterPlan: Sendable {
    /// The path of `raftd`.
    package var program: String

    /// The ids of the peers, in the order of `cluster.json`.
    package var ids: [NodeID]

    /// The timing of the peers, and whether they probe.
    package var timing = Timing()

    /// The host where all peers listen, as `cluster.json` spells it, such as `[::1]` or a name of
    /// this machine; `nil` for an IPv4 loopback address that no other run has.
    package var host: String?

    /// The initial lines of the key files; empty for no keys.
    ///
    /// Each peer has its own file, `cluster-ID.key`; clients use `cluster.key`.
    package var keys: [String] = []

    /// The priorities of the peers that do not have the default.
    package var priorities: [NodeID: Int] = [:]

    /// Whether all datagrams between the peers go through a ``DatagramProxy``.
    package var isProxied = false

    /// Whether the peers keep their state in memory instead of on this machine's disk.
    package var isInMemory = true

    /// More arguments for `raftd`, such as `--log-level debug`.
    package var arguments: [String] = []

    /// Per-peer arguments, which follow all others.
    package var argumentsOfPeer: (@Sendable (_ id: NodeID) -> [String])?

    /// A program that runs `raftd`, with its arguments; they precede `raftd` on the command line.
    ///
    /// The function gets the peer's id and the path prefix of the peer's files. The program must
    /// exec `raftd`, so that the process stays the same.
    package var wrapper: (@Sendable (_ id: NodeID, _ path: String) -> [String])?

    /// A wrapper that runs the peers and their commands in the cluster's directory.
    package static let inDirectory: @Sendable (NodeID, String) -> [String] = { _, path in
        let directory = path.split(separator: "/").dropLast().joined(separator: "/")
        return ["/bin/sh", "-c", "cd /\(directory) && exec \"$0\" \"$@\""]
    }

    /// Plans a cluster of this many peers, with the ids from 1 on.
    package init(_ program: String, peers count: Int) {
        self.program = program
        ids = (0..<count).map { NodeID(UInt64($0 + 1)) }
    }
}
