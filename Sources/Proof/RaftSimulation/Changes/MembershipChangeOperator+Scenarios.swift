internal import Raft
internal import RaftServer
internal import RaftService

// Chains of four or five precisely timed faults, which independent random faults would hardly ever
// form. Each chain confronts an old disk, an old election or an old leader with a new membership
// record. The victims and the delays are random.
extension MembershipChangeOperator {
    /// Decides at random whether the current membership change gets a scripted sequence of faults.
    ///
    /// If the result is `true`, the usual random faults are switched off for the rest of the
    /// change.
    mutating func decideToUseScriptedFaults() -> Bool {
        guard injectsFaults, isEnabled(.partition), members.count > 2, generator.oneIn(3) else {
            return false
        }
        injectsFaults = false
        return true
    }

    /// Makes two machines with the same peer id become candidates in the same term.
    ///
    /// One machine is replacing the other, and they are on opposite sides of a partition. Suppose
    /// that peer 1 leads peers 1, 2 and 3, and that a new machine takes over id 3. As soon as peer
    /// 1 has created the joint membership record, the network splits. Peer 2 and the old peer 3 are
    /// on one side and never see that record, so they can elect the old peer 3. On the other side,
    /// peer 1 hands over to the new peer 3. If the votes of peer 1 and the new peer 3 were enough
    /// to win, the term would have two leaders.
    mutating func raceCandidatesWithSameID(replacing old: Int) {
        let leader = leader
        let id = peerID(ofMachine: old)
        cluster.areClientsIdle = true
        runCluster(forMilliseconds: 100...200)
        partition(isolating: [old])
        rollOut(makeFile(replacing: [old]))
        let successor = cluster.findOrAddMachine(id, in: targetFile)
        let rest = members.filter { $0 != leader && $0 != successor }
        for other in rest { cutLink(successor, other) }
        guard awaitMembershipRecord(.joint, among: [leader]) else { return }
        cluster.network.endAllLinkCuts()
        partition(isolating: [leader, successor])
        for other in rest where !generator.oneIn(8) {
            cluster.handle(.event(.electionCooldown(for: .seconds(2))), at: other)
        }
        runCluster(forMilliseconds: 80...170)
        transferLeadership(from: leader, to: successor)
        runCluster(forMilliseconds: 300...900)
        cluster.network.endAllLinkCuts()
        partition(isolating: [old])
        runCluster(forMilliseconds: 500...1_000)
    }

    /// Replaces a voter's disk during an election, to tempt that voter into voting twice in one
    /// term.
    ///
    /// Suppose that peer 1 leads term 4 and hands over to peer 2, which is cut off just after it
    /// has become a candidate in term 5. Peers 1 and 3 elect a different leader for term 5. Peer 3
    /// then gets an empty disk, and its link to peer 2 is restored. If peer 3 now voted for peer 2,
    /// term 5 would have two leaders.
    ///
    /// Peer 2 has restarted beforehand, while its link to peer 3 was cut. It has therefore never
    /// seen the old disk of peer 3, and cannot notice the replacement by itself.
    mutating func replaceDiskDuringElection() {
        let leader = leader
        let others = shuffled(members.filter { $0 != leader })
        let loser = others[0]
        let victim = others[others.count - 1]
        cutLink(loser, victim)
        cluster.crashPeer(loser, .process)
        cluster.startDaemon(loser)
        runCluster(forMilliseconds: 400...600)
        let term = cluster.peers[loser].node.durable.term
        transferLeadership(from: leader, to: loser)
        runEventByEvent(withinMilliseconds: 300) {
            $0.cluster.peers[loser].node.durable.term > term
        }
        partition(isolating: Array(others.prefix((members.count - 1) / 2)))
        runCluster(forMilliseconds: 100...300)
        cluster.network.endAllLinkCuts()
        partition(isolating: [loser])
        cluster.powerOff(victim)
        cluster.replaceDisk(of: victim)
        cluster.startDaemon(victim)
        runCluster(forMilliseconds: 500...900)
        for other in others.dropFirst() where other == victim || generator.oneIn(2) {
            restoreLink(loser, other)
            runCluster(forMilliseconds: 100...600)
        }
    }

    /// Suspends the leader in the middle of joint consensus, until the other peers have completed
    /// the change.
    ///
    /// When the leader is suspended, its joint membership record has reached only the new members.
    mutating func suspendLeaderInJointConsensus(towards file: SimulatedClusterFile) {
        let leader = leader
        let old = members
        rollOut(file)
        guard awaitMembershipRecord(.joint, among: [leader]) else { return }
        partition(isolating: [leader] + members.filter { !old.contains($0) })
        cluster.appendEntry(at: leader)
        runCluster(forMilliseconds: 10...150)
        suspendDaemon(leader)
        runCluster(forMilliseconds: 300...900)
        cluster.network.endAllLinkCuts()
        partition(isolating: [leader])
        let version = cluster.currentMembershipRecord(at: leader)?.version.number ?? 0
        let others = members.filter { $0 != leader }
        guard awaitMembershipRecord(.settled, after: version, among: others) else { return }
        cluster.network.endAllLinkCuts()
        runCluster(forMilliseconds: 10...50)
        cluster.resumeDaemon(leader)
    }

    /// Runs the cluster until one of `machines` creates or adopts a membership record in the given
    /// phase.
    ///
    /// The record's version number must be above `number`. This method returns before the machine
    /// has sent the record to anyone, so that the caller can cut links first. The result is `false`
    /// if no such record appears within 4 s.
    private mutating func awaitMembershipRecord(
        _ phase: MembershipRecord.ChangePhase, after number: UInt64 = 0, among machines: [Int]
    ) -> Bool {
        runEventByEvent(withinMilliseconds: 4_000) { this in
            this.cluster.faultOpportunities.contains { opening in
                guard case .unsavedRecord(let index) = opening, machines.contains(index),
                    let record = this.cluster.peers[index].server.peer.node.record
                else { return false }
                return record.phase == phase && record.version.number > number
            }
        }
    }
}
