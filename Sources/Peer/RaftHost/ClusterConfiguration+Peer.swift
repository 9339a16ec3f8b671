package import Raft
package import RaftConfiguration
internal import RaftPOSIX
package import RaftServer
internal import RaftStorage
internal import RaftWire

// Combines the cluster file with what a peer's data directory says, at start-up and on a reload.
extension ClusterConfiguration {
    /// Returns this configuration with the local peer added back, if the cluster file no longer
    /// lists it.
    ///
    /// A peer that is being removed gets the new cluster file too, and must still be able to start.
    /// Its id and address then come from `directory`, its data directory. The result is `nil` if
    /// the file still lists the peer, if the directory belongs to another cluster, or if the
    /// directory has no address for the peer.
    package func addingUnlistedPeer(owning directory: String) -> (
        id: NodeID, file: ClusterConfiguration
    )? {
        guard let (owner, bytes) = Storage.readMembershipRecord(directory, in: LocalFileSystem()),
            owner.cluster == cluster, peer(owner.id) == nil,
            let member = MembershipRecord(bytes: bytes)?[owner.id],
            let address = try? PeerAddress(member.address)
        else { return nil }
        return (owner.id, adding(owner.id, at: address, priority: member.priority))
    }

    /// Returns the id of the peer that owns a data directory, or `nil` if the directory does not
    /// belong to a peer of this cluster.
    package func idOfPeer(owning directory: String) -> NodeID? {
        Storage.readOwner(directory, in: LocalFileSystem()).flatMap {
            $0.cluster == cluster ? $0.id : nil
        }
    }

    /// Returns the addresses of the other voting members in a data directory's membership record.
    ///
    /// The result is empty if the directory has no such record.
    package static func recordedPeers(in directory: String) -> [PeerAddress] {
        guard let (owner, bytes) = Storage.readMembershipRecord(directory, in: LocalFileSystem())
        else {
            return []
        }
        return MembershipRecord(bytes: bytes)?.addresses(excluding: owner.id) ?? []
    }

    /// Returns whether the peer is the cluster's only member, in which case no other peer has a
    /// copy of its log.
    ///
    /// The membership record in the data directory takes precedence over the cluster file.
    package func isOnlyMember(_ id: NodeID, in directory: String) -> Bool {
        let bytes = Storage.readMembershipRecord(directory, in: LocalFileSystem())?.record
        return bytes.flatMap(MembershipRecord.init).map { $0.ids == [id] } ?? (peers.count == 1)
    }

    func addresses(excluding id: NodeID) -> [PeerAddress] {
        peers.filter { $0.id != id }.map(\.address)
    }

    /// Returns whether a data directory contains a saved record of the cluster's members.
    ///
    /// A peer with such a record does not depend on an up-to-date cluster file.
    package static func hasMembershipRecord(in directory: String) -> Bool {
        Storage.readMembershipRecord(directory, in: LocalFileSystem()) != nil
    }

    /// Returns what has changed between the peer's startup configuration and a reloaded one.
    package func configurationChange(to other: ClusterConfiguration, for id: NodeID)
        -> ConfigurationChange
    {
        ConfigurationChange(
            restartKeys: settingsRequiringRestart(of: id, toApply: other),
            file: other.cluster == cluster ? other.file : nil)
    }
}

extension MembershipRecord {
    /// Returns the addresses of all voting members except the given one.
    func addresses(excluding id: NodeID) -> [PeerAddress] {
        members.filter { $0.isVoting && $0.id != id }.compactMap { try? PeerAddress($0.address) }
    }
}
