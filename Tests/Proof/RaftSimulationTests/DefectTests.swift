import RaftGuard
import RaftService
import Testing

@testable import RaftSimulation

@Suite("A service with lasting defects on some machines")
struct DefectTests {
    @Test(
        "peers find the one machine where the service works")
    func third() {
        var settings = Settings(peers: 3, seed: 1)
        settings.hasGuards = true
        settings.command = CommandSettings(name: "command", exitPolicy: .resign)
        var run = SimulatedOperator(settings)
        for index in 0..<2 {
            run.cluster.peers[index].defect = .exits(
                status: 1, after: .seconds(12), passesCheck: false)
        }
        run.startWithoutFaults()
        run.verifyServiceSettlesOnWorkingMachine()
        #expect(run.hasNoViolations)
    }

    @Test(
        "a unit that exits with 0 every 40 s moves only if it has a check that it never passes",
        arguments: [false, true])
    func cleanExits(hasCheck: Bool) throws {
        var settings = Settings(peers: 3, seed: 1)
        let plan = GuardPlan(check: hasCheck ? HealthCheckPlan() : nil, service: .units)
        settings.hasGuards = true
        settings.command = CommandSettings(name: "unit", exitPolicy: .resign, plan: plan)
        settings.unitRestart.delay = .seconds(40)
        var run = SimulatedOperator(settings)
        run.startWithoutFaults()
        let host = try #require(run.serviceHost)
        run.cluster.setDefect(.exits(status: 0, after: .seconds(1), passesCheck: false), at: host)
        run.cluster.run(for: .seconds(90))
        #expect(run.cluster.violations == [])
        #expect(run.cluster.hostsService(host) == !hasCheck)
    }

    @Test(
        "if only the address moves, the verdict and the history show an outage as a client sees it",
        arguments: SimulatedOperator.ReasonToStay.allCases)
    func clientView(reason: SimulatedOperator.ReasonToStay) throws {
        var run = addressOnlyCluster()
        let host = try #require(run.serviceHost)
        run.verifyOutageIsReported(on: host, despite: reason)
        #expect(run.cluster.violations == [])
    }

    @Test(
        "during and after a migration, the verdict agrees with the clients, and does no harm",
        arguments: SimulatedOperator.Migration.allCases)
    func migration(_ migration: SimulatedOperator.Migration) throws {
        var run = addressOnlyCluster()
        try #require(run.cluster.serviceHistory.current != nil)
        run.verifyMigration(migration)
        #expect(run.cluster.violations == [])
    }

    @Test(
        "with a long check interval, a drain does not trust a pass from before the move",
        arguments: 1...8 as ClosedRange<UInt64>)
    func drainWithLongInterval(seed: UInt64) throws {
        var run = addressOnlyCluster(HealthCheckPlan(interval: .seconds(10)), seed: seed)
        run.cluster.run(for: .seconds(3))
        run.verifyDrain(of: try #require(run.serviceHost))
        #expect(run.cluster.violations == [])
    }

    @Test(
        "some random drain finds no working spare, and raftctl check then fails",
        arguments: [GuardPlan.ServiceKind.command, .units])
    func noWorkingSpare(service: GuardPlan.ServiceKind) throws {
        let isReached = try (1...60 as ClosedRange<UInt64>).contains { seed in
            var settings = Settings(peers: 3, seed: seed)
            let plan = GuardPlan(
                check: HealthCheckPlan(startupGrace: .seconds(3)), service: service)
            settings.hasGuards = true
            settings.command = CommandSettings(name: "service", exitPolicy: .resign, plan: plan)
            var run = SimulatedOperator(settings)
            run.startWithoutFaults()
            run.cluster.run(for: .seconds(4))
            run.verifyDrain(of: try #require(run.serviceHost))
            #expect(run.cluster.violations == [], "seed \(seed)")
            // A peer sees a missing program by itself, without any record of the earlier runs.
            return run.cluster.statistics[.verdictsWithoutSpare] > 0
                && !run.peers.contains { $0.defect == .lacksProgram }
        }
        #expect(isReached, "no seed reaches verifyCheckFailsWithoutSpare")
    }

    @Test("the history counts the trial of a slow unit from its activation")
    func slowActivation() {
        var history = ServiceHistory(hasCheck: false)
        history.beginRun(on: 0, at: .zero, activation: .zero + 8_000_000)
        let times = [12_000_000, 13_000_000, 14_000_000].map { TrueTime.zero + $0 }
        #expect(times.map(history.isProven) == [false, true, true])
        #expect(times.map(history.mustAppearProven) == [false, false, true])
    }

    private func addressOnlyCluster(_ check: HealthCheckPlan = HealthCheckPlan(), seed: UInt64 = 1)
        -> SimulatedOperator
    {
        var settings = Settings(peers: 3, seed: seed)
        let plan = GuardPlan(check: check, service: .nothing, holdsAddress: true)
        settings.hasGuards = true
        settings.command = CommandSettings(name: "address", exitPolicy: .resign, plan: plan)
        settings.command?.checkScope = .all
        var run = SimulatedOperator(settings)
        run.startWithoutFaults()
        return run
    }

    @Test(
        "no machine starts a unit early whose work survives outside its control group",
        arguments: 1...4 as ClosedRange<UInt64>)
    func outsideWork(seed: UInt64) {
        var settings = Settings(peers: 3, seed: seed)
        settings.hasGuards = true
        settings.command = CommandSettings(
            name: "unit", exitPolicy: .resign, plan: GuardPlan(service: .units))
        var run = SimulatedOperator(settings)
        run.startWithoutFaults()
        run.verifyWorkOutsideIsAwaited()
        #expect(run.cluster.violations == [])
    }

    @Test(
        "the verdict, the failover and the drain keep their promises", .long,
        arguments: [(2, false), (17, false), (67, false), (7, true), (31, true)] as [(UInt64, Bool)]
    )
    func promises(seed: UInt64, hasResources: Bool) {
        var simulation = Simulation(defectsAmong: 3, seed: seed, hasResources: hasResources)
        simulation.checksVerdict = true
        #expect(simulation.run().violations == [])
    }

    @Test("under --on-exit exit, a failback's delay begins after the unit's restarts")
    func slowRestartsOnPreferredMachine() {
        let simulation = Simulation(defectsAmong: 2, seed: 41_328_008, hasResources: true)
        #expect(simulation.run().violations == [])
    }

    @Test("under --on-exit exit, the service returns after one of two peers has exited")
    func exitCostsMajority() {
        var simulation = Simulation(defectsAmong: 2, seed: 31_310_056, hasResources: false)
        simulation.checksVerdict = true
        #expect(simulation.run().violations == [])
    }

    @Test(
        "failback to a broken machine does not keep the service from a working one", .long,
        arguments: [(6, 28_200_037, false), (7, 28_030_169, true)] as [(Int, UInt64, Bool)])
    func brokenPreferredMachine(peers: Int, seed: UInt64, hasResources: Bool) {
        var simulation = Simulation(defectsAmong: peers, seed: seed, hasResources: hasResources)
        simulation.checksVerdict = true
        #expect(simulation.run().violations == [])
    }
}
