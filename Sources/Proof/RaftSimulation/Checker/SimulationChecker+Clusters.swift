internal import Raft
internal import RaftSafetyChecker
internal import RaftServer

// Every bootstrap and every recovery creates a new cluster (see `TrackedCluster`). This extension
// tracks which cluster each machine belongs to, and checks that each new cluster was allowed to
// begin.
extension SimulationChecker {
    /// The time for which a peer with an empty disk must not bootstrap after it has heard from an
    /// existing cluster.
    ///
    /// The value is in microseconds, and is reduced by a margin for clock drift.
    private static let bootstrapHoldOff: Int64 = 2_900_000

    /// Returns the index in `clusters` of the cluster that a machine belongs to.
    func clusterIndex(ofMachine index: Int) -> Int { machines[index].clusterIndex }

    /// Returns the index of the cluster chain that a machine belongs to.
    ///
    /// A cluster chain is a series of clusters that are linked by lossless recoveries (see
    /// `TrackedCluster`).
    func clusterChainIndex(ofMachine index: Int) -> Int {
        clusters[clusterIndex(ofMachine: index)].clusterChain
    }

    /// Returns the index of a cluster, followed by the indices of the clusters from which it was
    /// recovered, latest first.
    func ancestry(of cluster: Int) -> [Int] {
        Array(sequence(first: cluster) { [all = clusters] in all[$0].parent })
    }

    /// Returns the index of the cluster that a machine's disk belongs to, or `nil` if the disk is
    /// empty.
    func clusterIndex(ofDiskAt index: Int, _ disk: SimulatedDisk) -> Int? {
        if let record = disk.record { return clusterIndicesByID[record.clusterID] }
        return disk.state.term > .zero ? machines[index].bootstrappedCluster : nil
    }

    // MARK: Bootstrap

    /// Checks that a machine whose file demands all peers begins a bootstrap only if each of them
    /// can have told it of an empty disk.
    mutating func checkPeersOfBootstrap(
        _ step: NodeStep, of index: Int, _ peers: SimulatedPeers, _ addresses: SimulatedAddresses
    ) -> [String] {
        guard step.old.durable.isEmpty else { return [] }
        for other in machines.indices { machines[other].emptyMachines.insert(index) }
        let file = peers[index].file
        guard step.new.isBootstrapping, !step.old.isBootstrapping, file.bootstrapNeedsAllPeers,
            file == peers[index].fileAtStart
        else { return [] }
        let missing = file.ids.first { id in
            addresses.machineIndex(ofPeer: id, in: file).map(machines[index].emptyMachines.contains)
                != true
        }
        return missing.map { ["it bootstraps a cluster without peer \($0), which may have one"] }
            ?? []
    }

    /// Records that a machine is taking part in a bootstrap, and assigns the machine to a cluster.
    ///
    /// A machine takes part when it enters its first term without a membership record. If a
    /// bootstrap with the same peer ids is still in progress, the machine joins the latest such
    /// bootstrap. Otherwise, it begins a new cluster.
    mutating func recordBootstrapAttempt(
        of index: Int, _ node: RaftNode, _ peers: SimulatedPeers, _ addresses: SimulatedAddresses,
        at now: TrueTime
    ) {
        let ids = peers[index].file.ids
        let inProgress = clusters.indices.last { cluster in
            guard clusters[cluster].parent == nil else { return false }
            if let bootstrapIDs = clusters[cluster].bootstrapIDs, bootstrapIDs != ids {
                return false
            }
            guard clusters[cluster].hasMembershipRecord else { return true }
            return peers.indices.contains {
                $0 != index && machines[$0].clusterID == nil
                    && machines[$0].bootstrappedCluster == cluster
            }
        }
        let cluster = settings.changesMachines ? (inProgress ?? clusters.count) : 0
        if cluster == clusters.count { clusters.append(TrackedCluster(clusterChain: cluster)) }
        clusters[cluster].bootstrapIDs = ids
        machines[index].clusterIndex = cluster
        machines[index].bootstrappedCluster = cluster
        clusters[cluster].entries.recordPeerStart(of: index)
        let bootstrapsAnotherCluster = cluster > 0 && node.durable.vote == node.id
        machines[index].bootstrapViolation =
            bootstrapsAnotherCluster
            ? reasonNotToBootstrap(by: index, peers, addresses, at: now) : nil
    }

    /// Returns why this machine must not bootstrap a new cluster, or `nil` if it may.
    ///
    /// A machine must not bootstrap if it should know that a cluster already exists. Either it has
    /// recently heard from a member of that cluster, or its cluster file lists a member that was
    /// reachable the whole time.
    private func reasonNotToBootstrap(
        by index: Int, _ peers: SimulatedPeers, _ addresses: SimulatedAddresses, at now: TrueTime
    ) -> String? {
        let own = machines[index]
        let file = peers[index].file
        if own.lastContacts.values.contains(where: {
            $0.time < now && now - $0.time < Self.bootstrapHoldOff
        }) {
            return "a member of another one has just spoken to it"
        }
        guard file == peers[index].fileAtStart else { return nil }
        let member = file.ids.compactMap { addresses.machineIndex(ofPeer: $0, in: file) }.first {
            other in
            peers[other].disk.record != nil && peers[other].isRunning
                && machines[other].runningSince <= own.startTime
                && !own.unreachableMachines.contains(other)
                && clusterIndex(ofMachine: other) != own.clusterIndex
        }
        return member.map { "peer \(peers[$0].id) of its file has another one, and is in reach" }
    }

    // MARK: Records

    /// Updates which cluster a machine belongs to, according to the cluster id in its membership
    /// record.
    ///
    /// A new cluster id can come from a recovery. If no operator requested that recovery, this
    /// method checks that the peer was allowed to begin it, and returns any violations.
    mutating func trackMembershipRecord(
        _ record: MembershipRecord, of index: Int, applied: LogIndex, _ peers: SimulatedPeers,
        at now: TrueTime
    ) -> [String] {
        guard record.clusterID != machines[index].clusterID else { return [] }
        var violations: [String] = []
        if clusterIndicesByID[record.clusterID] == nil, let parent = record.ancestors.last {
            var recovered = TrackedCluster(
                clusterChain: clusterChainIndex(ofMachine: index),
                parent: clusterIndicesByID[parent])
            recovered.isLossless = record.phase == .regrouping
            clusterIndicesByID[record.clusterID] = clusters.count
            clusters.append(recovered)
            if !isAskedToRecover {
                violations = checkAutomaticRecovery(record, by: index, peers, at: now)
            }
        }
        // A cluster's first record can be seen later in this iteration than the election of the
        // leader that wrote it.
        guard
            let cluster = clusterIndicesByID[record.clusterID]
                ?? machines[index].bootstrappedCluster
        else { return [] }
        clusterIndicesByID[record.clusterID] = cluster
        if cluster != machines[index].clusterIndex {
            clusters[cluster].entries.recordPeerStart(of: index, snapshotIndex: applied)
        }
        machines[index].clusterIndex = cluster
        machines[index].clusterID = record.clusterID
        clusters[cluster].hasMembershipRecord = true
        return violations
    }

    /// Checks that a peer was allowed to recover the cluster without an operator's request.
    ///
    /// The peer's cluster file must permit automatic recovery. If the file demands all peers, the
    /// recovery must be lossless, which `checkFirstLeader` then verifies. In addition, a recovery
    /// must not drop a voter that is evidently alive. A voter counts as alive if the peer has heard
    /// from it within the minimum election timeout.
    private func checkAutomaticRecovery(
        _ record: MembershipRecord, by index: Int, _ peers: SimulatedPeers, at now: TrueTime
    ) -> [String] {
        guard peers[index].file.mayBootstrap else {
            return ["it recovers by itself, although its file forbids that"]
        }
        if peers[index].file.bootstrapNeedsAllPeers, record.phase != .regrouping {
            return ["it recovers by itself, although disks with later entries may return"]
        }
        let timeout = peers[index].node.timing.electionTimeout.lowerBound.microseconds
        let alive = peers[index].disk.record?.members.first { member in
            member.isVoting && !record.hasVoter(member.id, disk: member.disk)
                && machines[index].lastContacts.values.contains {
                    $0.disk == member.disk && now - $0.time < timeout
                }
        }
        return alive.map { ["it recovers by itself, but has just heard member \($0.id)"] } ?? []
    }

    // MARK: Leaders

    /// Checks a new leader for election safety and leader completeness within its cluster.
    ///
    /// If it is the cluster's first leader, this method also checks the bootstrap or recovery that
    /// created the cluster.
    mutating func checkNewLeader(_ node: RaftNode, _ index: Int, _ file: SimulatedClusterFile)
        -> [String]
    {
        let own = clusterIndex(ofMachine: index)
        var violations = clusters[own].elections.recordLeader(
            NodeID(at: index), in: node.durable.term)
        violations += clusters[own].entries.checkLeaderCompleteness(of: node)
        if clusters[own].firstLeader == nil {
            violations += checkFirstLeader(of: own, node)
            if clusters[own].parent == nil,
                let reason = file.mayBootstrap
                    ? machines[index].bootstrapViolation : "its file forbids that"
            {
                violations.append("it bootstraps a cluster, although \(reason)")
            }
        }
        latestClusterChain = clusters[own].clusterChain
        leases.assignPeer(index, toClusterChain: latestClusterChain)
        commands.clusterChains[index] = latestClusterChain
        return violations
    }

    /// Checks and records the first leader of a cluster.
    ///
    /// If the cluster was created by a lossless recovery, the leader must have every entry that the
    /// old cluster committed. Clusters that are linked in this way form one cluster chain (see
    /// `TrackedCluster`). After any other recovery, the cluster begins a new chain.
    private mutating func checkFirstLeader(of own: Int, _ leader: RaftNode) -> [String] {
        defer { clusters[own].firstLeader = (leader.durable.term, leader.log.last) }
        let earlier = ancestry(of: own).dropFirst()
        guard let parent = earlier.first(where: { clusters[$0].firstLeader != nil }) else {
            return []
        }
        let isAlreadyContinued = clusters.indices.contains {
            clusters[$0].firstLeader != nil && ancestry(of: $0).dropFirst().contains(parent)
        }
        if clusters[own].isLossless, !isAlreadyContinued {
            clusters[own].clusterChain = clusters[parent].clusterChain
            return clusters[parent].entries.checkLeaderCompleteness(of: leader)
        }
        clusters[own].clusterChain = own
        if !isAlreadyContinued {
            commands.inheritFencingToken(of: clusters[parent].clusterChain, in: own)
        }
        return clusters[own].claimsNoLoss
            ? ["it says that nothing is lost, but other members have gone on without it"] : []
    }

    // MARK: Last copies

    /// Checks that a disk write has not destroyed the last copy of a committed entry.
    ///
    /// A recovery can begin a new cluster that lacks some committed entries of the old cluster.
    /// Those entries must not be erased everywhere. At least one copy must remain in a log or a log
    /// backup, even if only on a removed disk. It is enough to check the last of those entries.
    ///
    /// Call this method after the write. `old` is the position at which the disk's log ended before
    /// the write.
    func checkLastCopyOfEntrySurvives(
        previousLogEnd old: LogPosition, _ peers: SimulatedPeers, _ removedDisks: [SimulatedDisk]
    ) -> [String] {
        for cluster in clusters {
            guard let parent = cluster.parent, let (term, inherited) = cluster.firstLeader,
                let lost = clusters[parent].entries.lastCommitted, lost > inherited
            else { continue }
            func containsLostEntry(_ last: LogPosition) -> Bool { last >= lost && last.term < term }
            guard containsLostEntry(old),
                !(peers.map(\.disk) + removedDisks).contains(where: {
                    containsLostEntry($0.log.last)
                        || $0.logBackups.contains(where: containsLostEntry)
                })
            else { continue }
            return ["it overwrites the last copy of \(lost), which was committed"]
        }
        return []
    }
}
