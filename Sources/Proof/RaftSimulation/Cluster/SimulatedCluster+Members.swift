internal import Raft
internal import RaftServer
internal import RaftService
internal import RaftWire

/// A moment at which a fault does the most harm.
enum Opening: Hashable, Sendable {
    /// A machine has written or taken a record, and not saved it yet.
    case record(of: Int)
    /// An empty machine has saved a record, and no term yet.
    case firstRecord(of: Int)
    /// A machine stands for election.
    case candidacy(of: Int)
}

// Disk ids and membership records, if the peers keep them.
extension SimulatedCluster {
    /// The id of a new disk; `nil` for a peer that stays fixed, as an earlier version does.
    mutating func newDiskID(at index: Int) -> UInt64? {
        guard settings.recordsMembers, index >= settings.oldPeers else { return nil }
        serial += 1
        return UInt64(serial)
    }

    /// Saves a record beside the loop, unless the disk is full or the process dies first.
    mutating func write(record bytes: [UInt8], settingLogAside: Bool, at index: Int) {
        let isSlow = suffers(.slowDisk) && chance.disks.oneIn(8)
        let delay = isSlow ? chance.disks.longTailed(from: 500, doublings: 12) : 0
        plan(inIncarnationOf: index, after: settings.flush + delay + stall(of: index)) { cluster in
            guard cluster.now >= cluster.peers[index].fullUntil,
                !cluster.peers[index].refusesRecords, let record = MembershipRecord(bytes: bytes)
            else { return cluster.take(.recordSaved(failure: "the disk is full"), at: index) }
            if settingLogAside { cluster.peers[index].disk.setLogAside() }
            cluster.peers[index].disk.record = record
            if cluster.settings.changesMachines, cluster.peers[index].disk.state.isEmpty {
                cluster.openings.append(.firstRecord(of: index))
            }
            cluster.record(.told(.members, "saves the members: \(record.summary)"), at: index)
            cluster.take(.recordSaved(failure: nil), at: index)
        }
    }

    /// The record that a process uses, saved or not.
    mutating func recordInUse(at index: Int) -> MembershipRecord? {
        look(at: index) { $0.loop.server.peer.node.record }
    }

    /// Whether no change of the members is due or under way: every record counts the present disks.
    var hasSettledMembers: Bool {
        // A loop over the peers themselves would copy each of them.
        peers.indices.allSatisfy { index in
            guard let record = peers[index].disk.record else { return true }
            return record.phase == .settled
                && peers.indices.allSatisfy { record.counts(peers[$0].id, disk: peers[$0].disk.id) }
        }
    }

    /// Whether the peers of a file have saved the same settled record of exactly themselves, may vote,
    /// and have a leader whose command works.
    func hasSettled(on file: SimulatedFile) -> Bool {
        let members = machines(of: file)
        guard members.count == file.hosts.count, let record = peers[members[0]].disk.record,
            record.phase == .settled,
            members.allSatisfy({ peers[$0].isRunning && peers[$0].disk.record == record }),
            members.allSatisfy({ peers[$0].node.isRecordSaved }),
            record.ids == members.map({ peers[$0].id }), members.contains(where: isServing)
        else { return false }
        return zip(members, file.peers).allSatisfy { index, listed in
            record.counts(listed.id, disk: peers[index].disk.id)
                && record[listed.id]?.address == listed.address
                && peers[index].server.peer.state(at: clock(index)).mayVote == true
        }
    }

    /// Whether a peer leads, and its command works under the lease.
    func isServing(_ index: Int) -> Bool {
        hasWorkingService(index) && peers[index].isLeading
            && peers[index].lease(at: now) != nil
    }

    /// Gives every machine the file of all peers: reloads those that run, and starts the others.
    mutating func addNewcomers() {
        for index in peers.indices {
            if peers[index].isUp { install(file, at: index) } else { start(index) }
        }
    }
}

extension MembershipRecord {
    /// The ids, such as `1, 2, 3 and also 1, 2, 3, 4` for a joint consensus.
    fileprivate var summary: String {
        let halves = phase == .joint ? [ids, nextIDs] : [ids]
        return halves.map(\.listed).joined(separator: " and also ")
    }
}
