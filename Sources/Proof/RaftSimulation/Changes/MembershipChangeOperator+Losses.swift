internal import RaftServer

// The membership changes that are forced by lost machines and disks.
extension MembershipChangeOperator {
    /// Takes a majority of the members down, recovers the cluster without them, and then brings
    /// them back.
    ///
    /// The returning machines must not keep running the service in the old cluster.
    mutating func loseMajorityAndRecover() {
        let all = shuffled(members)
        let lost = Array(all.prefix((all.count + 1) / 2 + generator.number(below: all.count / 2)))
        let old = targetFile
        let isCutOff = generator.oneIn(2)
        var survivorsFile = old.keepingOnlyPeers(all.dropFirst(lost.count).map(peerID(ofMachine:)))
        survivorsFile.priorities = [:]
        involvedMachines.removeAll(where: lost.contains)
        if isCutOff {
            partition(isolating: lost)
        } else {
            for index in lost { cluster.powerOff(index) }
        }
        runCluster(forMilliseconds: 600...1_000)
        rollOut(survivorsFile)
        for attempt in 0..<Int64(3) {
            let offset = 700 * attempt
            scheduleAction(afterMilliseconds: offset + 1_000...offset + 1_500) {
                $0.requestRecovery()
            }
        }
        runUntilChangeEnds()
        if !cluster.hasFullyAdopted(survivorsFile) { for index in lost { cluster.powerOff(index) } }
        healAndSettle()
        if generator.oneIn(2) {
            for index in lost {
                survivorsFile.hosts[peerID(ofMachine: index)] = allocateHostNumber()
            }
            for index in lost { cluster.powerOff(index) }
            setTargetFile(survivorsFile)
            healAndSettle()
        }
        for index in lost { cluster.startDaemon(index) }
        verifyOldClusterStopsServing(lost)
        involvedMachines += lost
    }

    /// Checks that lost machines do not keep the old cluster running when they return after a
    /// recovery.
    ///
    /// The check covers each machine in `lost` whose cluster file lists a current member. After 3
    /// s, none of them may still be serving as the old cluster's leader.
    private mutating func verifyOldClusterStopsServing(_ lost: [Int]) {
        let members = members
        let checker = cluster.checker
        let ancestry = checker.ancestry(of: checker.clusterIndex(ofMachine: members[0]))
        // A lost machine that has recovered by itself belongs to a separate cluster, which nothing
        // forces to end.
        let outdated = lost.filter { index in
            ancestry.contains(checker.clusterIndex(ofMachine: index))
                && cluster.machines(of: cluster.peers[index].file).contains(where: members.contains)
        }
        func isInOutdatedCluster(_ index: Int, in this: MembershipChangeOperator) -> Bool {
            ancestry.dropFirst().contains(this.cluster.checker.clusterIndex(ofMachine: index))
        }
        runCluster(withinMilliseconds: 3_000) { this in
            !outdated.contains { isInOutdatedCluster($0, in: this) }
        }
        if hasNoViolations,
            let index = outdated.first(where: {
                isInOutdatedCluster($0, in: self) && cluster.isServing($0)
            })
        {
            cluster.reportViolation(
                "it was lost, and goes on apart although it reaches a member", by: index)
        }
    }

    /// Reboots all machines, some of them without their data volumes, and later mounts those
    /// volumes again.
    ///
    /// The machines that keep their volumes may have missed the last log entries. If a new cluster
    /// needs all peers, those machines may also be out of reach. In half of the reboots, only one
    /// machine keeps its volume, so that a recovery could lose entries.
    mutating func rebootWithMissingVolumes() {
        let all = shuffled(members)
        let count = generator.oneIn(2) ? all.count - 1 : 1 + generator.number(below: all.count - 1)
        let unmounted = Array(all.prefix(count))
        if generator.oneIn(2) {
            for index in all.dropFirst(unmounted.count) { cluster.powerOff(index) }
            runCluster(forMilliseconds: 500...1_000)
            cluster.appendEntry(at: leader)
            runCluster(forMilliseconds: 20...20)
        }
        for index in all { cluster.powerOff(index) }
        for index in unmounted {
            cluster.removedDisks.append(cluster.peers[index].disk)
            cluster.replaceDisk(of: index)
        }
        let hidesData = targetFile.bootstrapNeedsAllPeers && generator.oneIn(2)
        for index in hidesData ? hide(Array(all.dropFirst(unmounted.count)), among: all) : all {
            scheduleAction(afterMilliseconds: 0...200) { $0.cluster.startDaemon(index) }
        }
        runCluster(forMilliseconds: 500...3_000)
        for index in unmounted {
            cluster.powerOff(index)
            cluster.mount(cluster.removedDisks.removeFirst(), at: index)
            scheduleAction(afterMilliseconds: 0...200) { $0.cluster.startDaemon(index) }
        }
        runUntilChangeEnds()
    }

    /// Shrinks the cluster to a single surviving member twice, with a different survivor each time.
    ///
    /// First, all members but one are powered off, and the survivor gets a cluster file that lists
    /// only itself. Then that survivor is powered off too. Finally, one of the other members is
    /// started again, also with a cluster file that lists only itself.
    mutating func shrinkToOneSurvivorTwice() {
        let old = targetFile
        let all = shuffled(members)
        for index in all.dropFirst() { cluster.powerOff(index) }
        for survivor in all.prefix(2) {
            var file = old.keepingOnlyPeers([peerID(ofMachine: survivor)])
            file.priorities = [:]
            involvedMachines = [survivor]
            setTargetFile(file)
            healAndSettle()
            cluster.appendEntry(at: survivor)
            runCluster(forMilliseconds: 20...200)
            if survivor == all[0] { cluster.powerOff(survivor) }
        }
        formerHosts[peerID(ofMachine: all[0])] = nil
    }

    /// Damages a member's log, and powers off all other members as soon as that member has
    /// discarded the log.
    ///
    /// In half of the cases, the member then gets a cluster file that lists only itself.
    mutating func damageLog() {
        let old = targetFile
        let victim = pick(members)
        cluster.powerOff(victim)
        cluster.damageLog(of: victim)
        cluster.startDaemon(victim)
        let lines = cluster.peers[victim].log.count
        runEventByEvent(withinMilliseconds: 2_000) {
            $0.cluster.peers[victim].log[lines...].contains { $0.event == "logReplaced" }
        }
        for index in members where index != victim { cluster.powerOff(index) }
        if generator.oneIn(2) {
            cluster.install(old.keepingOnlyPeers([peerID(ofMachine: victim)]), at: victim)
        }
        runCluster(forMilliseconds: 500...2_000)
    }
}
