package import Raft

/// The peer to which a data directory belongs, identified by its cluster's name and its id.
///
/// The header of every data file names the owner, so that a peer never uses the files of another
/// peer.
package struct DataDirectoryOwner: Hashable, Sendable, CustomStringConvertible {
    /// The name of the cluster, which has 1 to 64 bytes in UTF-8.
    package let cluster: String

    package let id: NodeID

    package init(cluster: String, id: NodeID) {
        precondition((1...64).contains(cluster.utf8.count), "a cluster's name has 1 to 64 bytes")
        self.cluster = cluster
        self.id = id
    }

    package var description: String { "peer \(id) of cluster \(cluster)" }
}
