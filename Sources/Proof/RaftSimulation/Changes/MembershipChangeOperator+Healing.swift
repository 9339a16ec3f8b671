internal import Raft
internal import RaftServer
internal import RaftService
internal import RaftWire

// At the end of a membership change, the operator heals all faults and then does only what the
// manual asks for.
extension MembershipChangeOperator {
    /// Heals all faults, gives every machine the target cluster file, and checks that the cluster
    /// adopts that file within 30 s.
    ///
    /// Every 2.5 s without success, the operator applies the remedies that the manual describes.
    mutating func healAndSettle(undraining: Bool = true) {
        cancelScheduledActions()
        injectsFaults = false
        cluster.isFaulty = false
        cluster.network.heal()
        cluster.record(.custom(.healing, "is healed"))
        let members = members
        for index in involvedMachines {
            healMachine(index, isMember: members.contains(index), undraining: undraining)
        }
        for _ in 0..<12 {
            if runCluster(
                withinMilliseconds: 2_500, until: { $0.cluster.hasFullyAdopted($0.targetFile) })
            {
                cluster.checker.latestClusterChain = cluster.checker.clusterChainIndex(
                    ofMachine: members[0])
                return
            }
            guard hasNoViolations else { return }
            applyManualRemedies()
        }
        cluster.reportViolation("the members do not settle on \(targetFile)")
    }

    /// Ends the faults on a machine, and gives it the target cluster file.
    ///
    /// A machine that has been replaced under the same peer id keeps its old file.
    private mutating func healMachine(_ index: Int, isMember: Bool, undraining isUndraining: Bool) {
        cluster.peers[index].crashPoint = nil
        cluster.resumeDaemon(index)
        let peer = cluster.peers[index]
        guard isMember || !targetFile.lists(peer.id) else { return }
        if targetFile.needsRestart(after: peer.fileAtStart) || peer.server.peer.isStopping {
            cluster.crashPeer(index, .process)
        }
        cluster.install(targetFile, at: index)
        if isMember || peer.disk.record != nil { cluster.startDaemon(index) }
        if isUndraining, peer.disk.isDrained { cluster.sendQuery(.undrain, to: index) }
    }

    /// Does what the user manual recommends when a cluster is stuck in a membership change.
    ///
    /// The operator powers off the machines that were replaced, and wipes the members whose disks
    /// belong to an unrelated cluster. If a majority of the disks is really gone, the operator also
    /// requests a recovery.
    private mutating func applyManualRemedies() {
        let members = members
        let checker = cluster.checker
        for index in cluster.peers.indices
        where !members.contains(index) && cluster.peers[index].isUp {
            let isReplaced = targetFile.lists(cluster.peers[index].id)
            if isReplaced || !involvedMachines.contains(index) { cluster.powerOff(index) }
        }
        let diskClusters = members.map {
            checker.clusterIndex(ofDiskAt: $0, cluster.peers[$0].disk)
        }
        // Cluster 0 is the one with which the run began.
        let descendants = diskClusters.compactMap(\.self).filter {
            checker.ancestry(of: $0).contains(0)
        }
        let ancestry = checker.ancestry(of: descendants.max() ?? 0)
        for (index, diskCluster) in zip(members, diskClusters) {
            guard let diskCluster, !ancestry.contains(diskCluster) else { continue }
            cluster.powerOff(index)
            cluster.replaceDisk(of: index)
            cluster.startDaemon(index)
        }
        if hasLostMajority(of: ancestry[0]) { requestRecovery() }
    }

    /// Returns whether a cluster has too few running voters to form a quorum.
    ///
    /// A run can contain several clusters, and `clusterIndex` selects one from
    /// `SimulationChecker.clusters`. Its voters are read from the newest membership record on any
    /// of its running machines.
    private func hasLostMajority(of clusterIndex: Int) -> Bool {
        let running = involvedMachines.filter { cluster.peers[$0].isRunning }
        let record = running.filter { cluster.checker.clusterIndex(ofMachine: $0) == clusterIndex }
            .compactMap { cluster.peers[$0].disk.record }.max { $0.version < $1.version }
        guard let record else { return false }
        return !record.votingMembership().isQuorum { id in
            running.contains {
                cluster.peers[$0].id == id && record.hasVoter(id, disk: cluster.peers[$0].disk.id)
            }
        }
    }

    /// Simulates `raftctl recover`, so that the cluster continues without its lost voters.
    ///
    /// A voter is declared lost if the target cluster file no longer lists it. The command runs on
    /// a random member that is a voter according to its own membership record. If no such member is
    /// running, it runs on a peer that considers itself removed.
    mutating func requestRecovery() {
        let peers = cluster.peers
        let candidates = members.filter { peers[$0].isRunning && peers[$0].disk.record != nil }
        let counted = candidates.filter {
            peers[$0].disk.record?.hasVoter(peers[$0].id, disk: peers[$0].disk.id) == true
        }
        let removed = candidates.filter { peers[$0].node.isRemoved }
        guard !counted.isEmpty || !removed.isEmpty else { return }
        let index = pick(counted.isEmpty ? removed : counted)
        let gone = cluster.peers[index].disk.record?.members.filter {
            $0.isVoting && !targetFile.lists($0.id)
        }
        cluster.record(.custom(.members, "is asked to recover"), at: index)
        cluster.sendQuery(.recover(gone: gone?.map(\.id) ?? []), to: index)
    }
}
