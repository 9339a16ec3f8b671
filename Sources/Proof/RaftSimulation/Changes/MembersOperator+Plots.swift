internal import Raft
internal import RaftServer
internal import RaftService
internal import RaftWire

// Chains of four or five faults, each at its moment, which single faults would hardly ever form. They
// make an old disk, an old campaign or an old leader meet a new record. Victims and times are random.
extension MembersOperator {
    /// Whether a change among faults has a chain of them, instead of faults that strike one by one.
    mutating func beginsPlot() -> Bool {
        guard isRough, has(.partition), members.count > 2, chance.oneIn(3) else { return false }
        isRough = false
        return true
    }

    /// Lets a replaced machine and its successor stand in the same term, on two sides of a split.
    mutating func raceTwins(replacing old: Int) {
        let leader = leader
        let id = id(of: old)
        cluster.areClientsIdle = true
        pass(100...200)
        split(off: [old])
        roll(replacing([old]))
        let successor = cluster.machine(id, in: wanted)
        let rest = members.filter { $0 != leader && $0 != successor }
        for other in rest { cut(successor, other) }
        guard awaitRecord(.joint, among: [leader]) else { return }
        cluster.network.mendAll()
        split(off: [leader, successor])
        for other in rest where !chance.oneIn(8) {
            cluster.take(.event(.electionCooldown(for: .seconds(2))), at: other)
        }
        pass(80...170)
        transfer(from: leader, to: successor)
        pass(300...900)
        cluster.network.mendAll()
        split(off: [old])
        pass(500...1_000)
    }

    /// Gives one term two candidates, replaces a disk of the winner's majority, and lets the loser ask it.
    ///
    /// The loser has restarted behind a cut link, so it never knew the disk that is replaced.
    mutating func outliveCampaign() {
        let leader = leader
        let others = shuffled(members.filter { $0 != leader })
        let loser = others[0]
        let victim = others[others.count - 1]
        cut(loser, victim)
        cluster.crash(loser, .process)
        cluster.start(loser)
        pass(400...600)
        let term = cluster.peers[loser].node.durable.term
        transfer(from: leader, to: loser)
        step(upTo: 300) { $0.cluster.peers[loser].node.durable.term > term }
        split(off: Array(others.prefix((members.count - 1) / 2)))
        pass(100...300)
        cluster.network.mendAll()
        split(off: [loser])
        cluster.powerOff(victim)
        cluster.replaceDisk(of: victim)
        cluster.start(victim)
        pass(500...900)
        for other in others.dropFirst() where other == victim || chance.oneIn(2) {
            mend(loser, other)
            pass(100...600)
        }
    }

    /// Pauses a leader whose joint record only the newcomers have, until the others end the change.
    mutating func pauseInJointConsensus(towards file: SimulatedFile) {
        let leader = leader
        let old = members
        roll(file)
        guard awaitRecord(.joint, among: [leader]) else { return }
        split(off: [leader] + members.filter { !old.contains($0) })
        cluster.write(at: leader)
        pass(10...150)
        pause(leader)
        pass(300...900)
        cluster.network.mendAll()
        split(off: [leader])
        let version = cluster.recordInUse(at: leader)?.version.number ?? 0
        let others = members.filter { $0 != leader }
        guard awaitRecord(.settled, after: version, among: others) else { return }
        cluster.network.mendAll()
        pass(10...50)
        cluster.resume(leader)
    }

    /// Runs until one of these machines takes such a record, and stops before its datagrams leave.
    private mutating func awaitRecord(
        _ phase: MembershipRecord.Phase, after number: UInt64 = 0, among machines: [Int]
    ) -> Bool {
        step(upTo: 4_000) { this in
            this.cluster.openings.contains { opening in
                guard case .record(let index) = opening, machines.contains(index),
                    let record = this.cluster.peers[index].server.peer.node.record
                else { return false }
                return record.phase == phase && record.version.number > number
            }
        }
    }
}
