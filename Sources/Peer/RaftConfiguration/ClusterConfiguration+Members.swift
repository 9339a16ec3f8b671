internal import Raft
package import RaftMembers
internal import RaftPOSIX

// The policy of the members calls no system, so it gets each address as a text and an endpoint.
extension ClusterConfiguration {
    /// The members as this file wishes them.
    package var file: ClusterFile {
        ClusterFile(
            peers: listed.map(ClusterFile.Peer.init), isProbing: timing.isProbing,
            isPreempting: isPreempting, mayBootstrap: mayBootstrap)
    }

    /// The digest that a peer with this file reports.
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
