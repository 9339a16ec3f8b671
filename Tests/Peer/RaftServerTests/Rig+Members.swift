import Raft
import RaftWire

@testable import RaftServer

extension Rig {
    /// The id of the disk that the record names for a peer.
    static func disk(_ id: UInt64) -> UInt64 { 100 + id }

    /// What another peer says about itself: this file, and the same record as peer 1, if it has one.
    ///
    /// A file that has a standing keeps it.
    func introduction(of id: UInt64, with file: ConfigurationDigest = settings().digest)
        -> ConfigurationDigest
    {
        var file = file
        file.membershipHeader = file.membershipHeader ?? server.peer.node.record?.standing(of: id)
        return file
    }
}

extension MembershipRecord {
    fileprivate func standing(of id: UInt64) -> MembershipHeader {
        MembershipHeader(disk: Rig.disk(id), clusterID: clusterID, version: version)
    }
}

extension ServerSettings {
    /// The same peer with a saved record of the peers of its file.
    var recorded: ServerSettings {
        var settings = self
        let members = peers.sorted { $0.id < $1.id }.map { peer in
            MembershipRecord.Member(
                peer.id, disk: Rig.disk(peer.id.number), address: peer.address,
                priority: peer.priority)
        }
        settings.disk = Rig.disk(id.number)
        settings.record = MembershipRecord(
            clusterID: 77, version: .init(Term(1), 1), members: members)
        return settings
    }

    /// What another peer with the same file and the same record says about itself.
    func introduction(of id: UInt64) -> ConfigurationDigest {
        var file = digest
        file.membershipHeader = record?.standing(of: id)
        return file
    }

    /// The same peer without a record: it is new, or the others run an earlier version.
    var fixed: ServerSettings {
        var settings = self
        settings.record = nil
        return settings
    }
}
