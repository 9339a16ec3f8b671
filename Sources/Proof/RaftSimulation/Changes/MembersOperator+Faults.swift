internal import Raft
internal import RaftWire

// Faults during a change. Most strike between a step and the departure of its datagrams, because a
// record passes in a millisecond, which a fault at a random time would hardly ever hit.
extension MembersOperator {
    /// The kinds of faults that a seed draws from.
    static let faults: [FaultKind] =
        [.loss, .delay, .duplication, .reordering, .slowDisk, .cut, .partition, .transfer] + blows

    /// The faults that hit one machine, as in any other run.
    private static let blows: [FaultKind] = [
        .drift, .pause, .crash, .tornStep, .guardCrash, .signal,
    ]

    func has(_ kind: FaultKind) -> Bool { cluster.settings.mix[kind] > 0 }

    /// Runs until the change has ended and its faults are over, or for some seconds.
    mutating func weather() {
        if isRough {
            (cluster.isFaulty, cluster.network.isFaulty) = (true, chance.oneIn(2))
            for _ in 0..<chance.below(3) { soon(0...2_500) { $0.hit($0.pick($0.involved)) } }
        }
        let end = now + 3_500_000
        pass(upTo: 8_000) { this in
            this.now >= this.roughUntil
                && (this.now >= end || this.cluster.hasSettled(on: this.wanted))
        }
    }

    /// Decides whether a fault strikes at this moment, or ends.
    mutating func aim(at moment: Opening) {
        switch moment {
        case .candidacy(let index):
            guard ambushes > 0, involved.contains(index), chance.oneIn(8) else { return }
            ambush(index)
        case .firstRecord(let index):
            guard has(.crash), involved.contains(index), chance.oneIn(4) else { return }
            cluster.statistics.faults[.crash] += 1
            cluster.restart(index, after: .host)
        case .record(let index):
            guard involved.contains(index) else { return }
            let isWriter = cluster.peers[index].node.isLeader
            let isLast = cluster.recordInUse(at: index)?.phase == .settled
            if isLast, chance.oneIn(2) { mendLinks(of: index) }
            guard ambushes > 0, chance.oneIn(isWriter ? (isLast ? 4 : 2) : 12) else { return }
            ambush(index)
        }
    }

    private mutating func ambush(_ index: Int) {
        ambushes -= 1
        roughUntil = max(roughUntil, now + chance.number(in: 300_000...2_500_000))
        switch chance.below(4) {
        case 0: soon(0...pick([0, 3, 120])) { $0.hit($0.chance.oneIn(2) ? index : $0.leader) }
        case 1 where has(.cut): cut(index, pick(involved))
        default: if has(.partition) { divide(at: index) }
        }
    }

    /// Splits the network at a machine, troubles that machine, and later shifts the split.
    private mutating func divide(at index: Int) {
        let record = cluster.recordInUse(at: index)
        let newcomers = involved.filter { other in
            let member = record?[cluster.peers[other].id]
            return member?.disk == cluster.peers[other].disk.id
                && (member?.part == .joining || member?.part == .replacing)
        }
        let side = chance.oneIn(3) ? involved.filter { _ in chance.oneIn(3) } : newcomers
        if chance.oneIn(2) { cluster.network.mendAll() }
        split(off: side + [index])
        switch chance.below(4) {
        case 0 where has(.transfer) && !side.isEmpty:
            let successor = pick(side)
            soon(5...180) { $0.transfer(from: index, to: successor) }
        case 1 where has(.pause):
            soon(0...10) { $0.cluster.write(at: index) }
            soon(20...150) { $0.pause(index) }
        case 2: soon(0...150) { $0.hit(index) }
        default: break
        }
        soon(300...1_200) { this in
            this.cluster.network.mendAll()
            let members = this.members
            let outsiders = this.involved.filter {
                this.cluster.peers[$0].process == .paused
                    || !members.contains($0) && this.wanted.lists(this.cluster.peers[$0].id)
            }
            let isRandom = outsiders.isEmpty || this.chance.oneIn(4)
            this.split(off: isRandom ? [this.pick(this.involved)] : outsiders)
            this.roughUntil = max(this.roughUntil, this.now + 700_000)
        }
    }

    mutating func hit(_ index: Int) {
        let kinds = (Self.blows + [.transfer, .cut]).filter(has)
        guard !kinds.isEmpty else { return }
        switch pick(kinds) {
        case .transfer: transfer(from: leader, to: index)
        case .cut: cut(index, pick(involved))
        case let kind:
            Operator.errand {
                if $0.cause(kind, index) { $0.cluster.statistics.faults[kind] += 1 }
            }(
                &cluster)
        }
    }

    mutating func pause(_ index: Int) {
        cluster.statistics.faults[.pause] += 1
        cluster.pause(index, for: 5_000_000)
    }

    mutating func transfer(from leader: Int, to successor: Int) {
        guard cluster.peers[leader].isRunning else { return }
        cluster.statistics.faults[.transfer] += 1
        cluster.ask(.transfer(to: cluster.peers[successor].id), at: leader)
    }

    // MARK: Links

    mutating func cut(_ one: Int, _ other: Int) {
        guard one != other else { return }
        cluster.statistics.faults[.cut] += 1
        setLink(one, other, cutUntil: .never)
        cluster.record(
            .told(.linkFault, "loses its link to \(cluster.trace.subject(other))"), at: one)
    }

    /// Lets these machines reach only each other.
    mutating func split(off side: [Int]) {
        cluster.statistics.faults[.partition] += 1
        for one in side {
            for other in cluster.peers.indices where !side.contains(other) {
                setLink(one, other, cutUntil: .never)
            }
        }
        let names = side.map(cluster.trace.subject).joined(separator: ", ")
        cluster.record(.told(.partition, "cuts off \(names)"))
    }

    /// Lets a machine reach one that it could not, which goes on if it was paused.

    private mutating func mendLinks(of index: Int) {
        let hidden = involved.filter { !cluster.network[index, $0].isOpen(at: now) }
        guard !hidden.isEmpty else { return }
        let other = pick(hidden)
        mend(index, other)
        soon(0...20) { $0.cluster.resume(other) }
        roughUntil = max(roughUntil, now + 500_000)
    }

    mutating func mend(_ one: Int, _ other: Int) {
        setLink(one, other, cutUntil: .zero)
        cluster.record(
            .told(.linksMended, "reaches \(cluster.trace.subject(other)) again"), at: one)
    }

    private mutating func setLink(_ one: Int, _ other: Int, cutUntil end: TrueTime) {
        cluster.network[one, other].cutUntil = end
        cluster.network[other, one].cutUntil = end
    }
}
