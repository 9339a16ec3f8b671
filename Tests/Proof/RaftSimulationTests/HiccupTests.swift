import Raft
import Testing

@testable import RaftSimulation

@Suite("A cluster with the timing of init")
struct HiccupTests {
    private func started(seed: UInt64) -> Operator {
        var settings = Settings.installed(peers: 3, seed: seed)
        settings.useResources()
        settings.storeClients = 0
        var run = Operator(settings)
        run.startWithoutFaults()
        return run
    }

    @Test("keeps its service through a hiccup", arguments: Hiccup.allCases)
    func survives(hiccup: Hiccup) {
        var run = started(seed: 0)
        run.verifyServiceSurvives(hiccup)
        #expect(run.cluster.violations == [])
    }

    @Test("waits for the lease only after silence", arguments: [Trial.kill, .transfer, .silence])
    func moves(trial: Trial) {
        var run = started(seed: 0)
        run.verifyServiceMoves(after: trial)
        #expect(run.cluster.violations == [])
        #expect(run.cluster.statistics[.won] == 2)
    }

    @Test(
        "lets a woken leader give up its command, its unit or its address in time",
        arguments: UInt64(0)..<3, [nil, FrozenLeaderScenario.PlannedStop.shutdown])
    func wakes(seed: UInt64, plannedStop: FrozenLeaderScenario.PlannedStop?) {
        var run = started(seed: seed)
        run.verifyWokenLeaderYields(
            FrozenLeaderScenario(plannedStop: plannedStop, successorDelay: 1_000_000))
        #expect(run.cluster.violations == [])
        #expect(run.cluster.statistics[.won] == 2)
    }

    @Test(
        "breaks the promise if a command, a unit or an address starts again on the same machine",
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

    @Test("keeps every kind of service through all hiccups", .long, arguments: UInt64(0)..<12)
    func survivesAll(seed: UInt64) {
        #expect(Simulation(hiccupsAmong: 3, seed: seed).run().violations == [])
    }
}
