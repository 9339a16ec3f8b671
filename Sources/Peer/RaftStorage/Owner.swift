package import Raft

/// The peer that owns a data directory, and is named in every file.
package struct Owner: Hashable, Sendable, CustomStringConvertible {
    /// The name of the cluster, from 1 to 64 bytes of UTF-8.
    package let cluster: String

    package let id: NodeID

    package init(cluster: String, id: NodeID) {
        precondition((1...64).contains(cluster.utf8.count), "a cluster's name has 1 to 64 bytes")
        self.cluster = cluster
        self.id = id
    }

    package var description: String { "peer \(id) of cluster \(cluster)" }
}
