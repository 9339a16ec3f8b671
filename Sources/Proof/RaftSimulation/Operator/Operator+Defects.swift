internal import Raft
internal import RaftGuard
internal import RaftService

/// How the service fails on a machine, each time.
enum Defect: Hashable {
    case failsCheck, hangsCheck, lacksProgram
    case exits(afterMicroseconds: Int64)
}

// If the service works on one peer that may lead, and a majority can talk, it ends up there.
extension Operator {
    /// The longest try on a machine with a defect, with the pause before it, in microseconds.
    private static let longestTry: Int64 = 40_000_000

    /// Breaks the service on all machines except one, and perhaps switches a follower off.
    mutating func provePlacement() {
        guard isSound else { return }
        for index in peers.indices { cluster.peers[index].defect = nil }
        healEverybody()
        guard isSound, levelLogs() else { return }
        let good = chance.pick(peers.indices.filter { settings.priority(of: $0) > 0 })
        let others = peers.indices.filter { $0 != good }
        if peers.count > 2, chance.oneIn(3) {
            cluster.powerOff(chance.pick(others.filter { $0 != cluster.leader }))
        }
        for index in others { breakService(at: index) }
        proveService(staysAt: good)
    }

    private mutating func breakService(at index: Int) {
        let exits = [10_000, 12_000_000, 25_000_000].map { Defect.exits(afterMicroseconds: $0) }
        let hasCheck = cluster.guardPlan.check != nil
        let defect = chance.pick(hasCheck ? [.failsCheck, .hangsCheck] : exits + [.lacksProgram])
        cluster.peers[index].defect = defect
        cluster.record(.told(.trial, "has the defect \(defect)"), at: index)
        if !hasCheck { cluster.planCommandEnd(of: index, after: 1_000) }
    }

    /// Checks that the service comes to this machine, and leaves it only for a retry of `preempt`.
    mutating func proveService(staysAt good: Int) {
        awaitService(at: good)
        guard cluster.run(within: 45_000_000, until: { !$0.hasWorkingService(good) }) else {
            return
        }
        guard mayGiveWay(good), !settings.checksMachines else {
            return cluster.report("the service leaves the only machine where it works", by: good)
        }
        awaitService(at: good)
    }

    /// Each machine gets one try; if all run the check, its three failures and one election must do.
    private mutating func awaitService(at good: Int) {
        let tries = settings.checksMachines ? 1 : peers.count
        let won = cluster.statistics[.won]
        let limit = settings.checksMachines ? 4_500_000 : Self.longestTry * Int64(tries)
        let works = cluster.run(within: limit) { $0.hasWorkingService(good) }
        let moves = cluster.statistics[.won] - won
        guard isSound, !works || moves > tries && !settings.preempts else { return }
        cluster.report(
            "only its service works, but \(works ? "needs" : "does not run after") \(moves) moves",
            by: good)
    }
}
