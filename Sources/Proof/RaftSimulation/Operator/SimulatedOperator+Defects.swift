internal import Raft
internal import RaftGuard
internal import RaftService

/// A way in which the service fails every time that it is started on a particular machine.
enum ServiceDefect: Hashable {
    case failsCheck, hangsCheck, lacksProgram
    case exits(afterMicroseconds: Int64)
}

// The tests of `raftsim --defects`. If the service works on only one peer that may lead, and a
// majority can communicate, the service must end up on that peer.
extension SimulatedOperator {
    /// The longest time that the cluster may spend trying the service on one defective machine, in
    /// microseconds.
    ///
    /// It includes the backoff before the attempt.
    private static let longestServiceAttempt: Int64 = 40_000_000

    /// Makes the service fail on all machines except one, and checks that the service moves to that
    /// machine.
    ///
    /// Sometimes a follower is also powered off.
    mutating func verifyServiceMovesToWorkingMachine() {
        guard hasNoViolations else { return }
        for index in peers.indices { cluster.peers[index].defect = nil }
        healAllPeers()
        guard hasNoViolations, awaitLogConvergence() else { return }
        let working = generator.pick(peers.indices.filter { settings.priority(of: $0) > 0 })
        let others = peers.indices.filter { $0 != working }
        if peers.count > 2, generator.oneIn(3) {
            cluster.powerOff(generator.pick(others.filter { $0 != cluster.leader }))
        }
        for index in others { breakService(at: index) }
        verifyService(staysAt: working)
    }

    private mutating func breakService(at index: Int) {
        let exits = [10_000, 12_000_000, 25_000_000].map {
            ServiceDefect.exits(afterMicroseconds: $0)
        }
        let hasCheck = cluster.guardPlan.check != nil
        let defect = generator.pick(
            hasCheck ? [.failsCheck, .hangsCheck] : exits + [.lacksProgram])
        cluster.peers[index].defect = defect
        cluster.record(.custom(.trial, "has the defect \(defect)"), at: index)
        if !hasCheck { cluster.scheduleCommandEnd(of: index, after: 1_000) }
    }

    /// Checks that the service moves to the machine `working`, and then stays there for 45 s.
    ///
    /// The service fails on every other machine. There is one exception to staying: with the
    /// `preempt` setting, a peer of higher priority may take over and try again. The service must
    /// then return to `working`.
    mutating func verifyService(staysAt working: Int) {
        awaitService(at: working)
        guard cluster.run(within: 45_000_000, until: { !$0.hasWorkingService(working) }) else {
            return
        }
        guard mustYieldToHigherPriority(working), !settings.checksMachines else {
            return cluster.reportViolation(
                "the service leaves the only machine where it works", by: working)
        }
        awaitService(at: working)
    }

    /// Waits for the service to reach `working`, the only machine on which it can run.
    ///
    /// The cluster may try each machine once. Needing more time or more elections than that is a
    /// violation. The limit is stricter if the health check runs on all machines. The cluster then
    /// gets only one election, and the time for three failed health checks.
    private mutating func awaitService(at working: Int) {
        let tries = settings.checksMachines ? 1 : peers.count
        let won = cluster.statistics[.won]
        let limit = settings.checksMachines ? 4_500_000 : Self.longestServiceAttempt * Int64(tries)
        let works = cluster.run(within: limit) { $0.hasWorkingService(working) }
        let moves = cluster.statistics[.won] - won
        let hasTooManyMoves = moves > tries && !settings.preempts
        guard hasNoViolations, !works || hasTooManyMoves else { return }
        cluster.reportViolation(
            "only its service works, but \(works ? "needs" : "does not run after") \(moves) moves",
            by: working)
    }
}
