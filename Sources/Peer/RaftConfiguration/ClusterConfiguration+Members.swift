internal import Raft
internal import RaftAuthentication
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
            isPreempting: isPreempting, mayBootstrap: mayBootstrap,
            bootstrapConditions: bootstrapConditions)
    }

    /// What this file demands before its peers create a new cluster.
    package var bootstrapConditions: BootstrapConditions {
        let isLocal = listedPeers.map(\.address).allSatisfy {
            // A name such as `localhost.example.org` is looked up, and can be another machine.
            $0.isName ? $0.host.lowercased() == "localhost" : $0.isLoopback
        }
        return BootstrapConditions(
            needsAllPeers: !isLocal && !hasBootstrapSetting,
            needsKey: !isLocal && unsigned != .accepted)
    }

    /// A digest of this cluster file, which peers exchange to detect differences between their
    /// files.
    package var digest: ConfigurationDigest { file.digest(with: timing) }
}

extension ClusterFile.Peer {
    package init(_ peer: ClusterConfiguration.Peer) {
        self.init(
            id: peer.id, address: "\(peer.address)", endpoint: peer.address.literal,
            priority: peer.priority)
    }
}
