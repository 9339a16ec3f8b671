internal import Raft
internal import RaftWire

// The faults that are injected during a membership change. Most are injected after a peer's step
// and before the datagrams of that step are sent. A membership record spreads within a millisecond,
// so a fault at a random time would hardly ever hit it.
extension MembershipChangeOperator {
    /// The kinds of faults that a seed can enable in a run with membership changes.
    static let faults: [FaultKind] =
        [.loss, .delay, .duplication, .reordering, .slowDisk, .cut, .partition, .transfer]
        + machineFaults

    /// The kinds of faults that affect a single machine.
    ///
    /// `SimulatedOperator` injects them, just as it does in runs without membership changes.
    private static let machineFaults: [FaultKind] = [
        .drift, .pause, .crash, .tornStep, .guardCrash, .signal,
    ]

    func isEnabled(_ kind: FaultKind) -> Bool { cluster.settings.mix[kind] > 0 }

    /// Runs the cluster until the current membership change is complete and its faults have ended.
    ///
    /// If faults are enabled for this change, this method first schedules up to two faults at
    /// random times. It waits at most 3.5 s for the change, and at most 8 s for the faults.
    mutating func runUntilChangeEnds() {
        if injectsFaults {
            cluster.isFaulty = true
            cluster.network.isFaulty = generator.oneIn(2)
            for _ in 0..<generator.number(below: 3) {
                scheduleAction(afterMilliseconds: 0...2_500) {
                    $0.injectRandomFault(at: $0.pick($0.involvedMachines))
                }
            }
        }
        let end = now + 3_500_000
        runCluster(withinMilliseconds: 8_000) { this in
            guard this.now >= this.earliestHealingTime else { return false }
            return this.now >= end || this.cluster.hasFullyAdopted(this.targetFile)
        }
    }

    /// Decides at random whether to disturb a membership change at a moment when it is vulnerable.
    ///
    /// One such moment is when a machine has adopted a membership record but has not saved it yet.
    /// This method may then inject a fault, or restore a link that was cut.
    mutating func handleFaultOpportunity(_ opportunity: FaultOpportunity) {
        switch opportunity {
        case .candidacy(let index):
            guard remainingTargetedFaults > 0, involvedMachines.contains(index), generator.oneIn(8)
            else { return }
            injectTargetedFault(at: index)
        case .firstRecord(let index):
            guard isEnabled(.crash), involvedMachines.contains(index), generator.oneIn(4) else {
                return
            }
            cluster.statistics.faults[.crash] += 1
            cluster.restartPeer(index, after: .host)
        case .unsavedRecord(let index):
            guard involvedMachines.contains(index) else { return }
            let isLeader = cluster.peers[index].node.isLeader
            let isFinalRecord = cluster.currentMembershipRecord(at: index)?.phase == .settled
            if isFinalRecord, generator.oneIn(2) { restoreRandomLink(of: index) }
            let leaderOdds = isFinalRecord ? 4 : 2
            guard remainingTargetedFaults > 0, generator.oneIn(isLeader ? leaderOdds : 12) else {
                return
            }
            injectTargetedFault(at: index)
        }
    }

    private mutating func injectTargetedFault(at index: Int) {
        remainingTargetedFaults -= 1
        earliestHealingTime = max(
            earliestHealingTime, now + generator.number(in: 300_000...2_500_000))
        switch generator.number(below: 4) {
        case 0:
            scheduleAction(afterMilliseconds: 0...pick([0, 3, 120])) {
                $0.injectRandomFault(at: $0.generator.oneIn(2) ? index : $0.leader)
            }
        case 1 where isEnabled(.cut): cutLink(index, pick(involvedMachines))
        default: if isEnabled(.partition) { injectShiftingPartition(around: index) }
        }
    }

    /// Cuts a machine off from part of the cluster, and later replaces that partition with a
    /// different one.
    ///
    /// During the first partition, the machine can usually reach only the members that are joining.
    /// It often suffers another fault before the second partition begins.
    private mutating func injectShiftingPartition(around index: Int) {
        let record = cluster.currentMembershipRecord(at: index)
        let newcomers = involvedMachines.filter { other in
            let member = record?[cluster.peers[other].id]
            let isNew = member?.status == .joining || member?.status == .replacing
            return isNew && member?.disk == cluster.peers[other].disk.id
        }
        let side =
            generator.oneIn(3) ? involvedMachines.filter { _ in generator.oneIn(3) } : newcomers
        if generator.oneIn(2) { cluster.network.endAllLinkCuts() }
        partition(isolating: side + [index])
        switch generator.number(below: 4) {
        case 0 where isEnabled(.transfer) && !side.isEmpty:
            let successor = pick(side)
            scheduleAction(afterMilliseconds: 5...180) {
                $0.transferLeadership(from: index, to: successor)
            }
        case 1 where isEnabled(.pause):
            scheduleAction(afterMilliseconds: 0...10) { $0.cluster.appendEntry(at: index) }
            scheduleAction(afterMilliseconds: 20...150) { $0.suspendDaemon(index) }
        case 2: scheduleAction(afterMilliseconds: 0...150) { $0.injectRandomFault(at: index) }
        default: break
        }
        scheduleAction(afterMilliseconds: 300...1_200) { this in
            this.cluster.network.endAllLinkCuts()
            let members = this.members
            let outsiders = this.involvedMachines.filter {
                let isSuspended = this.cluster.peers[$0].process == .suspended
                let isReplaced =
                    !members.contains($0) && this.targetFile.lists(this.cluster.peers[$0].id)
                return isSuspended || isReplaced
            }
            let isRandom = outsiders.isEmpty || this.generator.oneIn(4)
            this.partition(isolating: isRandom ? [this.pick(this.involvedMachines)] : outsiders)
            this.earliestHealingTime = max(this.earliestHealingTime, this.now + 700_000)
        }
    }

    /// Injects a fault at this machine, choosing its kind at random among the enabled kinds.
    mutating func injectRandomFault(at index: Int) {
        let kinds = (Self.machineFaults + [.transfer, .cut]).filter(isEnabled)
        guard !kinds.isEmpty else { return }
        switch pick(kinds) {
        case .transfer: transferLeadership(from: leader, to: index)
        case .cut: cutLink(index, pick(involvedMachines))
        case let kind:
            let inject = SimulatedOperator.makeAction {
                if $0.injectFault(kind, at: index) { $0.cluster.statistics.faults[kind] += 1 }
            }
            inject(&cluster)
        }
    }

    /// Suspends a machine's daemon for five seconds.
    mutating func suspendDaemon(_ index: Int) {
        cluster.statistics.faults[.pause] += 1
        cluster.suspendDaemon(index, for: 5_000_000)
    }

    mutating func transferLeadership(from leader: Int, to successor: Int) {
        guard cluster.peers[leader].isRunning else { return }
        cluster.statistics.faults[.transfer] += 1
        cluster.sendQuery(.transfer(to: cluster.peers[successor].id), to: leader)
    }

    // MARK: Links

    mutating func cutLink(_ one: Int, _ other: Int) {
        guard one != other else { return }
        cluster.statistics.faults[.cut] += 1
        setLink(one, other, cutUntil: .never)
        cluster.record(
            .custom(.linkFault, "loses its link to \(cluster.trace.peerName(other))"), at: one)
    }

    /// Cuts all links between the given machines and the rest of the cluster.
    mutating func partition(isolating side: [Int]) {
        cluster.statistics.faults[.partition] += 1
        for one in side {
            for other in cluster.peers.indices where !side.contains(other) {
                setLink(one, other, cutUntil: .never)
            }
        }
        let names = side.map(cluster.trace.peerName).joined(separator: ", ")
        cluster.record(.custom(.partition, "cuts off \(names)"))
    }

    /// Restores one of a machine's cut links at random.
    ///
    /// If the daemon at the other end is suspended, it is resumed soon afterwards.
    private mutating func restoreRandomLink(of index: Int) {
        let unreachable = involvedMachines.filter { !cluster.network[index, $0].isOpen(at: now) }
        guard !unreachable.isEmpty else { return }
        let other = pick(unreachable)
        restoreLink(index, other)
        scheduleAction(afterMilliseconds: 0...20) { $0.cluster.resumeDaemon(other) }
        earliestHealingTime = max(earliestHealingTime, now + 500_000)
    }

    mutating func restoreLink(_ one: Int, _ other: Int) {
        setLink(one, other, cutUntil: .zero)
        cluster.record(
            .custom(.linksMended, "reaches \(cluster.trace.peerName(other)) again"), at: one)
    }

    private mutating func setLink(_ one: Int, _ other: Int, cutUntil end: TrueTime) {
        cluster.network[one, other].cutUntil = end
        cluster.network[other, one].cutUntil = end
    }
}
