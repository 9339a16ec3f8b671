internal import Raft
package import RaftMembers
internal import RaftPOSIX

// RaftMembers makes no system calls, so it is given each address both as text and as a parsed
// endpoint.
extension ClusterConfiguration {
    /// The peers and settings of this cluster file, in the form that RaftMembers needs to plan
    /// membership changes.
    package var file: ClusterFile {
        ClusterFile(
            peers: listedPeers.map(ClusterFile.Peer.init), failover: timing.failover,
            isPreempting: isPreempting, mayBootstrap: mayBootstrap)
    }

    /// A digest of this cluster file, which peers exchange to detect differences between their
    /// files.
    package var digest: ConfigurationDigest { file.digest(with: timing) }
}

extension ClusterFile.Peer {
    package init(_ peer: ClusterConfiguration.Peer) {
        self.init(
            id: peer.id, address: "\(peer.address)",
            endpoint: SocketAddress(host: peer.address.host, port: peer.address.port),
            priority: peer.priority)
    }
}
