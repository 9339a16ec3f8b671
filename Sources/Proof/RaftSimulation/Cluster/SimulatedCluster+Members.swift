internal import Raft
internal import RaftServer
internal import RaftWire

// Disk ids and membership records, if the peers keep them.
extension SimulatedCluster {
    /// The id of a new disk; `nil` for a peer that stays fixed, as an earlier version does.
    mutating func newDiskID(at index: Int) -> UInt64? {
        guard settings.recordsMembers, index >= settings.oldPeers else { return nil }
        serial += 1
        return UInt64(serial)
    }

    /// Saves a record beside the loop, unless the disk is full or the process dies first.
    mutating func write(record bytes: [UInt8], at index: Int) {
        let isSlow = suffers(.slowDisk) && chance.disks.oneIn(8)
        let delay = isSlow ? chance.disks.longTailed(from: 500, doublings: 12) : 0
        plan(inLifeOf: index, after: settings.flush + delay) { cluster in
            guard cluster.now >= cluster.peers[index].fullUntil,
                let record = MembershipRecord(bytes: bytes)
            else { return cluster.take(.recordSaved(failure: "the disk is full"), at: index) }
            cluster.peers[index].disk.record = record
            cluster.record(.told(.members, "saves the members: \(record.summary)"), at: index)
            cluster.take(.recordSaved(failure: nil), at: index)
        }
    }

    /// Whether no change of the members is due or under way: every record counts the present disks.
    var hasSettledMembers: Bool {
        peers.allSatisfy { peer in
            guard let record = peer.disk.record else { return true }
            return record.phase == .settled
                && peers.indices.allSatisfy {
                    record.counts(NodeID(at: $0), disk: peers[$0].disk.id)
                }
        }
    }

    /// Gives every machine the file of all peers: reloads those that run, and starts the others.
    mutating func addNewcomers() {
        let file = ClusterFile(
            peers: network.addresses.configured(settings), isProbing: settings.timing.isProbing,
            isPreempting: false)
        for index in peers.indices {
            peers[index].staleConfiguration = nil
            guard peers[index].isUp else {
                start(index)
                continue
            }
            record(.told(.members, "reloads a cluster.json of \(peers.count) peers"), at: index)
            take(.configurationRead(ConfigurationChange(file: file)), at: index)
        }
    }
}

extension MembershipRecord {
    /// The ids, such as `1, 2, 3 and also 1, 2, 3, 4` for a joint consensus.
    fileprivate var summary: String {
        let halves = phase == .joint ? [ids, nextIDs] : [ids]
        return halves.map { $0.map(\.description).joined(separator: ", ") }.joined(
            separator: " and also ")
    }
}
