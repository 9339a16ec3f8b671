internal import Raft
internal import RaftServer
internal import RaftWire

// Checks of old files and old disks in a healthy cluster. They are slow, so only a few runs include
// one, and no run includes both.
extension Operator {
    /// How long the cluster is observed, in microseconds: enough for several elections.
    private static let patience: Int64 = 10_000_000

    /// Runs one of the two checks, if the seed selects one.
    mutating func proveMemory() {
        var chance = SeededGenerator(seed: cluster.settings.seed ^ 0x4D45_4D4F_0000_0000)
        switch chance.below(8) {
        case 0: proveOldFiles(&chance)
        case 1: proveRollback(&chance)
        default: break
        }
    }

    /// Checks that no peer leads under the file from before the cluster grew, even if a majority of
    /// that file's peers restart with it.
    mutating func proveOldFiles(_ chance: inout SeededGenerator) {
        healEverybody()
        guard violations.isEmpty, cluster.settings.isTimingFit, cluster.peers.count > 4 else {
            return
        }
        let old = Array(cluster.peers.indices.shuffled(using: &chance).dropLast(2))
        let returning = old.prefix(old.count / 2 + 1)
        for index in returning {
            cluster.crash(index, .process)
            cluster.peers[index].staleConfiguration = .peers(old.sorted())
            cluster.trace.add(
                .told(.configuration, "comes back with an old file"), by: index, at: cluster.now)
            cluster.planRestart(of: index)
        }
        let end = cluster.now + Self.patience
        while violations.isEmpty, cluster.now < end {
            advance()
            for index in returning where cluster.peers[index].isLeading {
                cluster.report(
                    ["it leads with the configuration from before the cluster grew"], by: index)
            }
        }
        healEverybody()
    }

    /// Rolls a follower's disk back to before the last election.
    ///
    /// The follower must notice, and votes again once all other peers have answered.
    mutating func proveRollback(_ chance: inout SeededGenerator) {
        healEverybody()
        guard violations.isEmpty, cluster.settings.isTimingFit, let before = cluster.agreedLeader
        else { return }
        let followers = cluster.peers.indices.filter { cluster.peers[$0].node.id != before.leader }
        guard followers.count > 1 else { return }
        let victim = followers[chance.below(followers.count)]
        let snapshot = cluster.peers[victim].disk
        let successor = followers.first { $0 != victim }.map { cluster.peers[$0].node.id }
        cluster.ask(.transfer(to: successor), at: before.leader.index)
        run(for: .microseconds(Self.patience))
        guard violations.isEmpty, let after = cluster.agreedLeader, after.term > before.term,
            after.leader != cluster.peers[victim].node.id, cluster.mayReplaceDisk(of: victim)
        else { return }
        cluster.crash(victim, .host)
        cluster.replaceDisk(of: victim)
        cluster.peers[victim].disk = snapshot
        cluster.start(victim)
        run(for: .microseconds(Self.patience))
        if violations.isEmpty, !cluster.peers[victim].server.isRolledBack {
            cluster.report(
                ["it does not notice that its disk went back to an earlier term"], by: victim)
        }
        healEverybody()
    }
}
