package import Raft
package import RaftConfiguration
internal import RaftPOSIX
package import RaftServer
internal import RaftStorage
internal import RaftWire

// What a file means for one peer, at its start and at a reload.
extension ClusterConfiguration {
    /// This file with the peer that owns a data directory, if the file omits that peer and the
    /// directory knows its address; otherwise `nil`.
    ///
    /// A peer that leaves gets the new file too, and must still be able to start.
    package func includingOwner(of directory: String) -> (id: NodeID, file: ClusterConfiguration)? {
        guard let (owner, bytes) = Storage.examineRecord(directory, in: LocalFiles()),
            owner.cluster == cluster, peer(owner.id) == nil,
            let member = MembershipRecord(bytes: bytes)?[owner.id],
            let address = try? PeerAddress(member.address)
        else { return nil }
        return (owner.id, adding(owner.id, at: address, priority: member.priority))
    }

    /// Whether a data directory has a record of the members, so that an old file is harmless.
    package static func hasRecord(in directory: String) -> Bool {
        Storage.examineRecord(directory, in: LocalFiles()) != nil
    }

    /// What a peer that was started with this file must know about a reloaded one.
    package func change(to other: ClusterConfiguration, for id: NodeID) -> ConfigurationChange {
        let file = ClusterFile(
            peers: other.peers.map(ServerSettings.Peer.init), isProbing: other.timing.isProbing,
            isPreempting: other.isPreempting)
        return ConfigurationChange(
            restartKeys: keysToRestart(id, for: other), file: other.cluster == cluster ? file : nil)
    }
}

extension ServerSettings.Peer {
    init(_ peer: ClusterConfiguration.Peer) {
        self.init(
            id: peer.id, address: "\(peer.address)",
            endpoint: SocketAddress(host: peer.address.host, port: peer.address.port),
            priority: peer.priority)
    }
}
