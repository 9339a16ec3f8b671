internal import Raft
internal import RaftWire

// The faults that are injected during a membership change. Most are injected after a peer's step
// and before the datagrams of that step are sent. A membership record spreads within a millisecond,
// so a fault at a random time would hardly ever hit it.
extension MembersOperator {
    /// The kinds of faults that a seed can enable in a run with membership changes.
    static let faults: [FaultKind] =
        [.loss, .delay, .duplication, .reordering, .slowDisk, .cut, .partition, .transfer] + blows

    /// The faults that affect a single machine, which are injected in the same way as in runs
    /// without membership changes.
    private static let blows: [FaultKind] = [
        .drift, .pause, .crash, .tornStep, .guardCrash, .signal,
    ]

    func has(_ kind: FaultKind) -> Bool { cluster.settings.mix[kind] > 0 }

    /// Runs the cluster until the current membership change is complete and its faults have ended.
    ///
    /// If the change injects faults, this method first schedules up to two of them at random times.
    /// It stops waiting for the change after 3.5 s, and for the faults after 8 s.
    mutating func weather() {
        if isRough {
            cluster.isFaulty = true
            cluster.network.isFaulty = generator.oneIn(2)
            for _ in 0..<generator.below(3) { soon(0...2_500) { $0.hit($0.pick($0.involved)) } }
        }
        let end = now + 3_500_000
        pass(upTo: 8_000) { this in
            guard this.now >= this.roughUntil else { return false }
            return this.now >= end || this.cluster.hasSettled(on: this.wanted)
        }
    }

    /// Decides at random whether to inject a fault, or to restore a cut link, at a critical moment
    /// of a membership change.
    mutating func aim(at opportunity: Opening) {
        switch opportunity {
        case .candidacy(let index):
            guard ambushes > 0, involved.contains(index), generator.oneIn(8) else { return }
            ambush(index)
        case .firstRecord(let index):
            guard has(.crash), involved.contains(index), generator.oneIn(4) else { return }
            cluster.statistics.faults[.crash] += 1
            cluster.restart(index, after: .host)
        case .record(let index):
            guard involved.contains(index) else { return }
            let isLeader = cluster.peers[index].node.isLeader
            let isFinalRecord = cluster.recordInUse(at: index)?.phase == .settled
            if isFinalRecord, generator.oneIn(2) { mendLinks(of: index) }
            let leaderOdds = isFinalRecord ? 4 : 2
            guard ambushes > 0, generator.oneIn(isLeader ? leaderOdds : 12) else { return }
            ambush(index)
        }
    }

    private mutating func ambush(_ index: Int) {
        ambushes -= 1
        roughUntil = max(roughUntil, now + generator.number(in: 300_000...2_500_000))
        switch generator.below(4) {
        case 0: soon(0...pick([0, 3, 120])) { $0.hit($0.generator.oneIn(2) ? index : $0.leader) }
        case 1 where has(.cut): cut(index, pick(involved))
        default: if has(.partition) { divide(at: index) }
        }
    }

    /// Partitions the network around a machine, often injects a further fault there, and later
    /// replaces the partition with a different one.
    ///
    /// Usually, the machine can then reach only the members that are joining.
    private mutating func divide(at index: Int) {
        let record = cluster.recordInUse(at: index)
        let newcomers = involved.filter { other in
            let member = record?[cluster.peers[other].id]
            let isNew = member?.status == .joining || member?.status == .replacing
            return isNew && member?.disk == cluster.peers[other].disk.id
        }
        let side = generator.oneIn(3) ? involved.filter { _ in generator.oneIn(3) } : newcomers
        if generator.oneIn(2) { cluster.network.mendAll() }
        split(off: side + [index])
        switch generator.below(4) {
        case 0 where has(.transfer) && !side.isEmpty:
            let successor = pick(side)
            soon(5...180) { $0.transfer(from: index, to: successor) }
        case 1 where has(.pause):
            soon(0...10) { $0.cluster.write(at: index) }
            soon(20...150) { $0.suspendDaemon(index) }
        case 2: soon(0...150) { $0.hit(index) }
        default: break
        }
        soon(300...1_200) { this in
            this.cluster.network.mendAll()
            let members = this.members
            let outsiders = this.involved.filter {
                let isSuspended = this.cluster.peers[$0].process == .suspended
                let isReplaced =
                    !members.contains($0) && this.wanted.lists(this.cluster.peers[$0].id)
                return isSuspended || isReplaced
            }
            let isRandom = outsiders.isEmpty || this.generator.oneIn(4)
            this.split(off: isRandom ? [this.pick(this.involved)] : outsiders)
            this.roughUntil = max(this.roughUntil, this.now + 700_000)
        }
    }

    /// Injects a fault at this machine, choosing its kind at random among the enabled kinds.
    mutating func hit(_ index: Int) {
        let kinds = (Self.blows + [.transfer, .cut]).filter(has)
        guard !kinds.isEmpty else { return }
        switch pick(kinds) {
        case .transfer: transfer(from: leader, to: index)
        case .cut: cut(index, pick(involved))
        case let kind:
            let inject = Operator.errand {
                if $0.cause(kind, index) { $0.cluster.statistics.faults[kind] += 1 }
            }
            inject(&cluster)
        }
    }

    /// Suspends a machine's daemon for five seconds.
    mutating func suspendDaemon(_ index: Int) {
        cluster.statistics.faults[.pause] += 1
        cluster.suspend(index, for: 5_000_000)
    }

    mutating func transfer(from leader: Int, to successor: Int) {
        guard cluster.peers[leader].isRunning else { return }
        cluster.statistics.faults[.transfer] += 1
        cluster.sendQuery(.transfer(to: cluster.peers[successor].id), to: leader)
    }

    // MARK: Links

    mutating func cut(_ one: Int, _ other: Int) {
        guard one != other else { return }
        cluster.statistics.faults[.cut] += 1
        setLink(one, other, cutUntil: .never)
        cluster.record(
            .custom(.linkFault, "loses its link to \(cluster.trace.subject(other))"), at: one)
    }

    /// Cuts all links between the given machines and the rest of the cluster.
    mutating func split(off side: [Int]) {
        cluster.statistics.faults[.partition] += 1
        for one in side {
            for other in cluster.peers.indices where !side.contains(other) {
                setLink(one, other, cutUntil: .never)
            }
        }
        let names = side.map(cluster.trace.subject).joined(separator: ", ")
        cluster.record(.custom(.partition, "cuts off \(names)"))
    }

    /// Restores one of a machine's cut links, and soon afterwards resumes the daemon at the other
    /// end if it is suspended.
    private mutating func mendLinks(of index: Int) {
        let unreachable = involved.filter { !cluster.network[index, $0].isOpen(at: now) }
        guard !unreachable.isEmpty else { return }
        let other = pick(unreachable)
        mend(index, other)
        soon(0...20) { $0.cluster.resume(other) }
        roughUntil = max(roughUntil, now + 500_000)
    }

    mutating func mend(_ one: Int, _ other: Int) {
        setLink(one, other, cutUntil: .zero)
        cluster.record(
            .custom(.linksMended, "reaches \(cluster.trace.subject(other)) again"), at: one)
    }

    private mutating func setLink(_ one: Int, _ other: Int, cutUntil end: TrueTime) {
        cluster.network[one, other].cutUntil = end
        cluster.network[other, one].cutUntil = end
    }
}
