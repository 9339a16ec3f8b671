internal import Raft
internal import RaftService
internal import RaftServer
internal import RaftWire

// Checks of old files and old disks in a healthy cluster. They are slow, so only a few runs include
// one, and no run includes both.
extension Operator {
    /// How long the cluster is observed, in microseconds: enough for several elections.
    private static let patience: Int64 = 10_000_000

    /// Runs one of the two checks, if the seed selects one.
    mutating func proveMemory() {
        var chance = SeededGenerator(seed: settings.seed ^ 0x4D45_4D4F_0000_0000)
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
        guard isSound, settings.isTimingFit, peers.count > 4, !settings.recordsMembers else {
            return
        }
        let old = Array(peers.indices.shuffled(using: &chance).dropLast(2))
        let returning = old.prefix(old.count / 2 + 1)
        for index in returning {
            replaceFile(of: index, by: settings.file(of: index).keeping(old.map { $0 + 1 }))
        }
        let end = now + Self.patience
        while isSound, now < end {
            cluster.advance()
            for index in returning where peers[index].isLeading {
                cluster.report(
                    "it leads with the configuration from before the cluster grew", by: index)
            }
        }
        healEverybody()
    }

    /// Rolls a follower's disk back to before the last election.
    ///
    /// The follower must notice, and votes again once all other peers have answered.
    mutating func proveRollback(_ chance: inout SeededGenerator) {
        healEverybody()
        guard isSound, settings.isTimingFit, let before = cluster.agreedLeader else { return }
        let followers = peers.indices.filter { $0 != before.peer }
        guard followers.count > 1 else { return }
        let victim = chance.pick(followers)
        let snapshot = peers[victim].disk
        let successor = followers.first { $0 != victim }.map { NodeID(at: $0) }
        cluster.ask(.transfer(to: successor), at: before.peer)
        cluster.run(for: .microseconds(Self.patience))
        guard isSound, let after = cluster.agreedLeader, after.term > before.term,
            after.peer != victim, cluster.mayReplaceDisk(of: victim)
        else { return }
        cluster.crash(victim, .host)
        cluster.replaceDisk(of: victim)
        cluster.peers[victim].disk = snapshot
        cluster.start(victim)
        cluster.run(for: .microseconds(Self.patience))
        if isSound, !peers[victim].server.peer.isRolledBack {
            cluster.report(
                "it does not notice that its disk went back to an earlier term", by: victim)
        }
        healEverybody()
    }
}
