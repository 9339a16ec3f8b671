import Raft
import RaftWire

@testable import RaftServer

extension Rig {
    /// Returns the disk id that the membership record lists for a peer.
    static func disk(_ id: UInt64) -> UInt64 { 100 + id }

    /// Returns the configuration digest that another peer advertises.
    ///
    /// If `file` has no membership header, the result gets one from peer 1's membership record, or
    /// just the disk id if there is no record.
    func advertisedConfiguration(of id: UInt64, with file: ConfigurationDigest = settings().digest)
        -> ConfigurationDigest
    {
        var file = file
        file.membershipHeader =
            file.membershipHeader ?? server.peer.node.record?.header(of: id)
            ?? MembershipHeader(disk: Self.disk(id))
        return file
    }
}

extension MembershipRecord {
    fileprivate func header(of id: UInt64) -> MembershipHeader {
        MembershipHeader(disk: Rig.disk(id), clusterID: clusterID, version: version)
    }
}

extension ServerSettings {
    /// These settings with a saved membership record that lists the peers of the cluster file.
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

    /// Returns the configuration digest that another peer with the same cluster file and membership
    /// record advertises.
    func advertisedConfiguration(of id: UInt64) -> ConfigurationDigest {
        var file = digest
        file.membershipHeader = record?.header(of: id)
        return file
    }

    /// These settings without a membership record, as for a new peer or a peer of a fixed cluster.
    var fixed: ServerSettings {
        var settings = self
        settings.record = nil
        return settings
    }
}
