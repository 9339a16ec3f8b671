internal import Raft
internal import RaftService
internal import RaftServer
internal import RaftWire

// Tests in which peers of a healthy cluster restart with an old cluster file or an old disk. The
// tests are slow, so only a few runs include one of them, and no run includes both.
extension SimulatedOperator {
    /// The time for which the cluster is observed, in microseconds, which is enough for several
    /// elections.
    private static let observationTime: Int64 = 10_000_000

    /// In one of four runs, tests that the peers detect either an outdated cluster file or a disk
    /// that was rolled back.
    mutating func verifyStaleFileOrDiskIsDetected() {
        var generator = SeededGenerator(seed: settings.seed ^ 0x4D45_4D4F_0000_0000)
        switch generator.number(below: 8) {
        case 0: verifyOldClusterFileCannotLead(&generator)
        case 1: verifyRollbackIsDetected(&generator)
        default: break
        }
    }

    /// Checks that peers with an outdated, smaller cluster file cannot elect a leader among
    /// themselves.
    ///
    /// Suppose that a cluster with fixed members has grown from peers 1 to 3 to peers 1 to 5, and
    /// that peers 1 and 2 restart with the old file. They are a majority of the old three, while
    /// peers 3, 4 and 5 are a majority of the current five. If peers 1 and 2 trusted their file,
    /// both groups could elect a leader.
    mutating func verifyOldClusterFileCannotLead(_ generator: inout SeededGenerator) {
        healAllPeers()
        guard hasNoViolations, settings.timingFitsLatency, peers.count > 4, !settings.recordsMembers
        else {
            return
        }
        let old = Array(peers.indices.shuffled(using: &generator).dropLast(2))
        let returning = old.prefix(old.count / 2 + 1)
        for index in returning {
            restart(
                index,
                withFile: settings.clusterFile(of: index).keepingOnlyPeers(old.map { $0 + 1 }))
        }
        let end = now + Self.observationTime
        while hasNoViolations, now < end {
            cluster.runNextAction()
            for index in returning where peers[index].isLeading {
                cluster.reportViolation(
                    "it leads with the configuration from before the cluster grew", by: index)
            }
        }
        healAllPeers()
    }

    /// Restores a follower's disk to its state before the last election, and checks that the
    /// follower detects the rollback.
    ///
    /// The follower must also be able to vote again once all other peers have replied to it.
    mutating func verifyRollbackIsDetected(_ generator: inout SeededGenerator) {
        healAllPeers()
        guard hasNoViolations, settings.timingFitsLatency, let before = cluster.agreedLeader else {
            return
        }
        let followers = peers.indices.filter { $0 != before.peer }
        guard followers.count > 1 else { return }
        let victim = generator.pick(followers)
        let snapshot = peers[victim].disk
        let successor = followers.first { $0 != victim }.map { NodeID(at: $0) }
        cluster.sendQuery(.transfer(to: successor), to: before.peer)
        cluster.run(for: .microseconds(Self.observationTime))
        guard hasNoViolations, let after = cluster.agreedLeader, after.term > before.term,
            after.peer != victim, cluster.mayReplaceDisk(of: victim)
        else { return }
        cluster.crashPeer(victim, .host)
        cluster.replaceDisk(of: victim)
        cluster.peers[victim].disk = snapshot
        cluster.startDaemon(victim)
        cluster.run(for: .microseconds(Self.observationTime))
        if hasNoViolations, !peers[victim].server.peer.isRolledBack {
            cluster.reportViolation(
                "it does not notice that its disk went back to an earlier term", by: victim)
        }
        healAllPeers()
    }
}
