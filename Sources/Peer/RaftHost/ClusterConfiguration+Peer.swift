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

    /// The peer of this cluster that owns a data directory; `nil` if there is none.
    package func owner(of directory: String) -> NodeID? {
        Storage.examineOwner(directory, in: LocalFiles()).flatMap {
            $0.cluster == cluster ? $0.id : nil
        }
    }

    /// The addresses of the other members in the record of a data directory, if it has one.
    package static func recordedPeers(in directory: String) -> [PeerAddress] {
        guard let (owner, bytes) = Storage.examineRecord(directory, in: LocalFiles()) else {
            return []
        }
        return MembershipRecord(bytes: bytes)?.addresses(besides: owner.id) ?? []
    }

    /// Whether no other peer has this peer's entries; a record knows that better than the file.
    package func isOnlyMember(_ id: NodeID, in directory: String) -> Bool {
        let bytes = Storage.examineRecord(directory, in: LocalFiles())?.record
        return bytes.flatMap(MembershipRecord.init).map { $0.ids == [id] } ?? (peers.count == 1)
    }

    func addresses(besides id: NodeID) -> [PeerAddress] {
        peers.filter { $0.id != id }.map(\.address)
    }

    /// Whether a data directory has a record of the members, so that an old file is harmless.
    package static func hasRecord(in directory: String) -> Bool {
        Storage.examineRecord(directory, in: LocalFiles()) != nil
    }

    /// What a peer that was started with this file must know about a reloaded one.
    package func change(to other: ClusterConfiguration, for id: NodeID) -> ConfigurationChange {
        ConfigurationChange(
            restartKeys: keysToRestart(id, for: other),
            file: other.cluster == cluster ? other.file : nil)
    }
}

extension MembershipRecord {
    func addresses(besides id: NodeID) -> [PeerAddress] {
        members.filter { $0.votes && $0.id != id }.compactMap { try? PeerAddress($0.address) }
    }
}
