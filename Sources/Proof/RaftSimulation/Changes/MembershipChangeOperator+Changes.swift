internal import Raft
internal import RaftWire

// The membership changes that an operator makes on purpose.
extension MembershipChangeOperator {
    /// Runs the scenario for this kind of membership change.
    mutating func runScenario(for kind: MembershipChangeKind) {
        switch kind {
        case .ids:
            let file = makeFileWithRandomIDs()
            let grows = file.ids.contains { targetFile.hosts[$0] == nil }
            guard grows, file.hosts[peerID(ofMachine: leader)] != nil, decideToUseScriptedFaults()
            else {
                return changeMemberIDs(to: file)
            }
            suspendLeaderInJointConsensus(towards: file)
        case .disk: replaceDisk()
        case .machine: replaceMachine()
        case .move: moveRandomMember()
        case .settings: growWithNewKeysOrTiming()
        case .majority: replaceMajority()
        case .drained: shrinkToDrainedPeer()
        case .renumbering: installFileWithShiftedIDs()
        case .recovery: loseMajorityAndRecover()
        case .volumes: rebootWithMissingVolumes()
        case .halves: shrinkToOneSurvivorTwice()
        case .damage: damageLog()
        }
    }

    /// Rolls out a cluster file with different peer ids, and checks that this does not restart the
    /// service.
    ///
    /// The check applies only if no fault is injected and the leader remains a member. If faults
    /// are injected, the change is sometimes reverted afterwards.
    mutating func changeMemberIDs(to file: SimulatedClusterFile) {
        let old = targetFile
        let leader = leader
        let processNumber = cluster.peers[leader].command?.processNumber
        // A fault from the previous change may still cost the leader its lease. That is ruled out
        // if the lease was just renewed and every member has heard from a leader since it started.
        let remainingLease = cluster.peers[leader].lease(at: now) ?? .zero
        let isLeaseSecure =
            cluster.isServing(leader) && remainingLease > .milliseconds(150)
            && members.allSatisfy { cluster.peers[$0].node.leader != nil }
        // A peer that was removed while it was a candidate returns with a later term, which
        // deposes the leader.
        let bringsLaterTerm = cluster.machines(of: file).contains {
            cluster.peers[$0].disk.state.term > cluster.peers[leader].node.durable.term
        }
        let clusterCount = cluster.checker.clusters.count
        rollOut(file)
        runUntilChangeEnds()
        let id = peerID(ofMachine: leader)
        // A leader that either file makes a witness (priority 0) hands over the leadership.
        let staysLeader =
            file.hosts[id] != nil && file.priorities[id] != 0 && old.priorities[id] != 0
        let isSameCluster = cluster.checker.clusters.count == clusterCount
        let mustKeepRunning =
            !injectsFaults && isLeaseSecure && !bringsLaterTerm && staysLeader && isSameCluster
            && !cluster.settings.isStandby
        if hasNoViolations, mustKeepRunning,
            cluster.peers[leader].command?.processNumber != processNumber
        {
            cluster.reportViolation("the command was restarted without a fault")
        }
        // Half of an even-sized cluster may continue by itself, so two files must not list
        // different halves. The change is therefore reverted only if it removed no id.
        guard injectsFaults, old.ids.allSatisfy(file.ids.contains), generator.oneIn(4) else {
            return
        }
        revertChange(to: old)
    }

    /// Abandons the current change, and rolls out this earlier cluster file again.
    private mutating func revertChange(to file: SimulatedClusterFile) {
        cancelScheduledActions()
        rollOut(file)
        runUntilChangeEnds()
    }

    /// The range from which peer ids are chosen.
    ///
    /// It usually has only five ids, because each machine costs processor time.
    private var idRange: ClosedRange<Int> { 1...max(5, cluster.settings.peers) }

    /// Returns a cluster file with a new random set of peer ids.
    ///
    /// At least one current member stays. An id that was removed earlier may return on its old
    /// machine.
    private mutating func makeFileWithRandomIDs() -> SimulatedClusterFile {
        var next = targetFile
        while next.hosts == targetFile.hosts {
            let kept = pick(targetFile.ids)
            // These are the probabilities, in tenths, that a member stays and that a new id joins.
            let (staying, joining) = pick([(7, 4), (8, 7), (2, 8)])
            next = targetFile.keepingOnlyPeers([kept])
            for id in idRange where id != kept {
                let currentHost = targetFile.hosts[id]
                let tenths = currentHost == nil ? joining : staying
                guard generator.number(below: 10) < tenths else { continue }
                if let currentHost {
                    next.hosts[id] = currentHost
                } else {
                    let formerHost = generator.oneIn(2) ? formerHosts[id] : nil
                    next.hosts[id] = formerHost ?? allocateHostNumber()
                }
            }
        }
        next.priorities = next.hosts.count > 2 && generator.oneIn(3) ? [pick(next.ids): 0] : [:]
        return next
    }

    private mutating func replaceDisk() {
        if decideToUseScriptedFaults() { return replaceDiskDuringElection() }
        let victim = pick(members)
        cluster.powerOff(victim)
        cluster.replaceDisk(of: victim)
        scheduleAction(afterMilliseconds: 0...300) { $0.cluster.startDaemon(victim) }
        runUntilChangeEnds()
    }

    private mutating func replaceMachine() {
        let old = pick(members)
        if old != leader, decideToUseScriptedFaults() {
            return raceCandidatesWithSameID(replacing: old)
        }
        switch generator.number(below: injectsFaults ? 4 : 2) {
        case 0: cluster.powerOff(old)
        case 1: break
        default: partition(isolating: [old])
        }
        rollOut(makeFile(replacing: [old]))
        runUntilChangeEnds()
    }

    /// Returns a cluster file that replaces the given machines with new ones, under the same peer
    /// ids.
    ///
    /// The result is based on `targetFile`. If that file lists host names, it usually stays
    /// unchanged, and this method points the names at the new machines instead.
    mutating func makeFile(replacing machines: [Int]) -> SimulatedClusterFile {
        var file = targetFile
        let movesNames = file.usesNames && !generator.oneIn(4)
        for id in machines.map(peerID(ofMachine:)) {
            let host = allocateHostNumber()
            guard movesNames, let name = file.hosts[id].map(SimulatedAddresses.hostName) else {
                file.hosts[id] = host
                continue
            }
            cluster.network.addresses.names[name] = cluster.addMachine(id, at: host, with: file)
        }
        return file
    }

    private mutating func moveRandomMember() {
        let index = pick(members)
        let host = allocateHostNumber()
        cluster.powerOff(index)
        cluster.network.addresses.moveMachine(index, to: host)
        cluster.record(.custom(.move, "moves to \(cluster.network.addresses[index])"), at: index)
        rollOut(
            targetFile.usesNames
                ? targetFile : targetFile.placingPeer(peerID(ofMachine: index), onHost: host))
        runUntilChangeEnds()
    }

    private mutating func growWithNewKeysOrTiming() {
        var file = targetFile
        for id in idRange.filter({ file.hosts[$0] == nil }).prefix(generator.number(below: 4)) {
            file.hosts[id] = allocateHostNumber()
        }
        if generator.oneIn(3) {
            let other = Timing(electionTimeout: .milliseconds(400) ... .milliseconds(800))
            file.timing = file.timing == other ? cluster.settings.timing : other
        } else {
            file.keys = pick(SimulatedClusterFile.KeyPolicy.allCases.filter { $0 != file.keys })
        }
        rollOut(file)
        runCluster(forMilliseconds: 1_000...2_000)
    }

    /// Replaces a majority of the members with new machines while the old machines are still
    /// running.
    ///
    /// Sometimes the operator abandons this change. It then powers off each new machine that has no
    /// membership record yet, and returns to the old cluster file.
    private mutating func replaceMajority() {
        let old = targetFile
        let names = cluster.network.addresses.names
        let count = members.count / 2 + 1
        let replaced = shuffled(members).prefix(
            count + generator.number(below: members.count - count + 1))
        let isEveryone = replaced.count == members.count
        let file = makeFile(replacing: Array(replaced))
        if generator.oneIn(2) { for index in replaced { cluster.install(file, at: index) } }
        rollOut(file)
        if let kept = members.first(where: { cluster.peers[$0].hasStarted }) {
            scheduleAction(afterMilliseconds: 0...1_500) { $0.cluster.restartPeer(kept) }
        }
        runUntilChangeEnds()
        guard isEveryone || generator.oneIn(2) else { return }
        cancelScheduledActions()
        for index in members where cluster.peers[index].disk.record == nil {
            cluster.powerOff(index)
        }
        // Once the new machines have taken part in a recovery, the old machines are out of date, so
        // the operator cannot go back to them.
        guard
            isEveryone
                || members.allSatisfy({ cluster.peers[$0].disk.record?.requiresUnanimity != true })
        else { return }
        cluster.network.addresses.names.merge(names) { $1 }
        rollOut(old)
    }

    /// Shrinks the cluster file to a single drained follower, and then restores the old file.
    ///
    /// A drained peer has been asked not to lead, so the cluster is left without a willing leader.
    private mutating func shrinkToDrainedPeer() {
        let old = targetFile
        let leader = leader
        let successor = pick(members.filter { $0 != leader })
        guard targetFile.priorities[peerID(ofMachine: successor)] != 0 else { return }
        cluster.sendQuery(.drain, to: successor)
        injectsFaults = false
        rollOut(old.keepingOnlyPeers([peerID(ofMachine: successor)]))
        runCluster(forMilliseconds: 1_200...2_000)
        revertChange(to: old)
        healAndSettle(undraining: false)
    }

    /// Installs a wrong cluster file on every member, and checks that the service keeps running.
    ///
    /// In the wrong file, each peer id has the address of the next peer.
    private mutating func installFileWithShiftedIDs() {
        let old = targetFile
        let starts = cluster.statistics[.commands]
        var file = old
        file.hosts = Dictionary(
            uniqueKeysWithValues: zip(old.ids, old.ids.dropFirst().compactMap { old.hosts[$0] }))
        injectsFaults = false
        let wasServing = members.contains(where: cluster.isServing)
        for index in shuffled(members) { cluster.install(file, at: index) }
        runCluster(forMilliseconds: 1_500...1_500)
        if hasNoViolations, wasServing, !members.contains(where: cluster.isServing),
            cluster.statistics[.commands] == starts
        {
            cluster.reportViolation("a file that renumbers the peers has ended the service")
        }
    }
}
