internal import Raft
internal import RaftServer
internal import RaftService
internal import RaftWire

// The end of a change: the operator heals everything, and then does only what the manual asks for.
extension MembersOperator {
    /// Heals all faults, gives every machine the wanted file, and expects the cluster to settle.
    mutating func settle(undraining: Bool = true) {
        dropAgenda()
        isRough = false
        cluster.isFaulty = false
        cluster.network.heal()
        cluster.record(.told(.healing, "is healed"))
        let members = members
        for index in involved { heal(index, isMember: members.contains(index), undraining) }
        for _ in 0..<12 {
            if pass(upTo: 2_500, until: { $0.cluster.hasSettled(on: $0.wanted) }) {
                return cluster.checker.latestService = cluster.checker.service(of: members[0])
            }
            guard isSound else { return }
            intervene()
        }
        cluster.report("the members do not settle on \(wanted)")
    }

    private mutating func heal(_ index: Int, isMember: Bool, _ isUndraining: Bool) {
        cluster.peers[index].crashPoint = nil
        cluster.resume(index)
        let peer = cluster.peers[index]
        guard isMember || !wanted.lists(peer.id) else { return }
        if wanted.needsRestart(after: peer.firstFile) || peer.server.peer.isStopping {
            cluster.crash(index, .process)
        }
        cluster.install(wanted, at: index)
        if isMember || peer.disk.record != nil { cluster.start(index) }
        if isUndraining, peer.disk.isDrained { cluster.ask(.undrain, at: index) }
    }

    /// Stops the machines that were replaced, empties those of another history, and recovers if a
    /// majority of the disks is really gone.
    private mutating func intervene() {
        let members = members
        let checker = cluster.checker
        for index in cluster.peers.indices
        where !members.contains(index) && cluster.peers[index].isUp
            && (wanted.lists(cluster.peers[index].id) || !involved.contains(index))
        {
            cluster.powerOff(index)
        }
        let lineages = members.map { checker.lineage(ofDiskAt: $0, cluster.peers[$0].disk) }
        let own = lineages.compactMap(\.self).filter { checker.ancestry(of: $0).contains(0) }
        let ancestry = checker.ancestry(of: own.max() ?? 0)
        for (index, lineage) in zip(members, lineages)
        where lineage.map({ !ancestry.contains($0) }) == true {
            cluster.powerOff(index)
            cluster.replaceDisk(of: index)
            cluster.start(index)
        }
        if hasLostMajority(of: ancestry[0]) { askForRecovery() }
    }

    /// Whether the disks that run are no quorum of the newest record of a history.
    private func hasLostMajority(of lineage: Int) -> Bool {
        let running = involved.filter { cluster.peers[$0].isRunning }
        let record = running.filter { cluster.checker.lineage(of: $0) == lineage }
            .compactMap { cluster.peers[$0].disk.record }.max { $0.version < $1.version }
        guard let record else { return false }
        return !record.membership().isQuorum { id in
            running.contains {
                cluster.peers[$0].id == id && record.counts(id, disk: cluster.peers[$0].disk.id)
            }
        }
    }

    /// Types `raftctl recover` on a member, with the members that its file lacks.
    ///
    /// If no member is left, a removed peer has to do.
    mutating func askForRecovery() {
        let peers = cluster.peers
        let able = members.filter { peers[$0].isRunning && peers[$0].disk.record != nil }
        let counted = able.filter {
            peers[$0].disk.record?.counts(peers[$0].id, disk: peers[$0].disk.id) == true
        }
        let removed = able.filter { peers[$0].node.isRemoved }
        guard !counted.isEmpty || !removed.isEmpty else { return }
        let index = pick(counted.isEmpty ? removed : counted)
        let gone = cluster.peers[index].disk.record?.members.filter {
            $0.votes && !wanted.lists($0.id)
        }
        cluster.record(.told(.members, "is asked to recover"), at: index)
        cluster.ask(.recover(gone: gone?.map(\.id) ?? []), at: index)
    }
}
