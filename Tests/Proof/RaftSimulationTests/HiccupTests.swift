import Raft
import Testing

@testable import RaftSimulation

@Suite("A cluster with the timing that raftctl init installs")
struct HiccupTests {
    private func started(seed: UInt64) -> SimulatedOperator {
        var settings = Settings.typicalInstallation(peers: 3, seed: seed)
        settings.useFloatingAddress()
        settings.storeClients = 0
        var run = SimulatedOperator(settings)
        run.startWithoutFaults()
        return run
    }

    @Test(
        "a brief disturbance neither restarts the service nor causes an election",
        arguments: Hiccup.allCases)
    func survives(hiccup: Hiccup) {
        var run = started(seed: 0)
        run.verifyServiceSurvives(hiccup)
        #expect(run.cluster.violations == [])
    }

    @Test(
        "the service moves within a second of a crash, a transfer, or the lease expiry after a power loss",
        arguments: [LeadershipTrial.kill, .transfer, .silence])
    func moves(trial: LeadershipTrial) {
        var run = started(seed: 0)
        run.verifyServiceMoves(after: trial)
        #expect(run.cluster.violations == [])
        #expect(run.cluster.statistics[.won] == 2)
    }

    @Test(
        "a frozen leader that has been replaced gives up the service promptly when it wakes",
        arguments: UInt64(0)..<3, [nil, FrozenLeaderScenario.PlannedStop.shutdown])
    func wakes(seed: UInt64, plannedStop: FrozenLeaderScenario.PlannedStop?) {
        var run = started(seed: seed)
        run.verifyFrozenLeaderYieldsOnWaking(
            FrozenLeaderScenario(plannedStop: plannedStop, successorDelay: 1_000_000))
        #expect(run.cluster.violations == [])
        #expect(run.cluster.statistics[.won] == 2)
    }

    @Test("a leader that was frozen during a hand-over soon gives up a service that it restarts")
    func restartsAfterWaking() {
        #expect(Simulation(hiccupsAmong: 7, seed: 51_408_006).run().violations == [])
    }

    @Test(
        "the simulator reports a violation if the service restarts during a brief network disturbance",
        arguments: UInt64(0)..<3)
    func noticesRestart(seed: UInt64) throws {
        var run = started(seed: seed)
        let leader = try #require(run.cluster.leader)
        run.cluster.schedule(after: 3_000_000) { $0.killGuard(of: leader) }
        run.verifyServiceSurvives(.narrowPath)
        #expect(
            run.cluster.violations.map(\.text) == [
                "a path that drops long datagrams for 9000 ms ends the service"
            ])
    }

    @Test(
        "every kind of service keeps running through every kind of brief disturbance", .long,
        arguments: UInt64(0)..<12)
    func survivesAll(seed: UInt64) {
        #expect(Simulation(hiccupsAmong: 3, seed: seed).run().violations == [])
    }
}
