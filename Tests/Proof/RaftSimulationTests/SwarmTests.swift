import Raft
import RaftService
import RaftGuard
import RaftServer
import RaftSafetyChecker
import Testing

@testable import RaftSimulation

@Suite("A cluster under every kind of fault", .long)
struct SwarmTests {
    @Test(
        "a cluster under random faults violates no invariant, and recovers when the faults end",
        arguments: [3, 5])
    func keepsPromises(peers: Int) {
        let cluster = Simulation(peers: peers, seed: 1, seconds: 2).run()
        #expect(cluster.violations == [], "\(cluster.settings.mix)")
    }

    @Test(
        "a failed cleanup is retried until it succeeds, and never runs at the same time as the service",
        arguments: UInt64(0)..<4)
    func failedCleanups(seed: UInt64) {
        var simulation = Simulation(peers: 3, seed: seed, seconds: 6)
        simulation.settings = Settings(peers: 3, seed: seed)
        simulation.settings.hasGuards = true
        let policies = CommandSettings.ExitPolicy.allCases
        simulation.settings.command = CommandSettings(
            name: "command", exitPolicy: policies[Int(seed) % policies.count],
            plan: GuardPlan(hasCleanup: true, stopGrace: .milliseconds(200)))
        for kind in [FaultKind.commandEnd, .partition, .guardCrash, .guardPause, .signal, .crash] {
            simulation.settings.requireFault(kind)
        }
        #expect(simulation.run().violations == [])
    }

    @Test("a cluster elects a leader even if two candidates with slow disks cannot hear each other")
    func slowRivals() {
        var simulation = Simulation(peers: 5, seed: 95_017_419, seconds: 5)
        simulation.settings.pace = 4
        simulation.settings.storeClients = 0
        let cluster = simulation.run()
        #expect(cluster.settings.extraVoteFlushDuration > 800_000)
        #expect(cluster.settings.severedPercentage > 0)
        #expect(cluster.violations == [])
    }

    @Test(
        "a cluster under random faults violates no invariant when the followers run the service in standby"
    )
    func standbys() {
        var simulation = Simulation(peers: 3, seed: 1, seconds: 2)
        simulation.settings.useStandbys()
        let cluster = simulation.run()
        #expect(cluster.violations == [])
        #expect(cluster.peers.contains { $0.command?.standby != nil })
    }

    @Test("a cluster that is reported as able to lose a peer really survives the loss")
    func verdict() {
        var simulation = Simulation(peers: 3, seed: 1, seconds: 1)
        simulation.checksVerdict = true
        simulation.settings.storeClients = 0
        let cluster = simulation.run()
        #expect(cluster.violations == [])
        #expect(cluster.statistics[.lossesSurvived] >= 3)
        #expect(cluster.statistics[.badVerdicts] > 0)
    }

    @Test("the verdict does not advise waiting for a peer that has lost its log")
    func lostLog() {
        var simulation = Simulation(peers: 2, seed: 31_280_019)
        simulation.checksVerdict = true
        #expect(simulation.run().violations == [])
    }

    @Test("the verdict stops counting on a distant follower after a drain has moved the leadership")
    func distantFollowerAfterDrain() {
        var simulation = Simulation(peers: 4, seed: 31_281_050)
        simulation.checksVerdict = true
        #expect(simulation.run().violations == [])
    }

    @Test("a healthy cluster passes the check even if a peer's state needs a long reply")
    func longState() {
        var simulation = Simulation(peers: 7, seed: 31_281_102)
        simulation.checksVerdict = true
        #expect(simulation.run().violations == [])
    }

    @Test("some seeds have the narrowest range of timeouts, also with distant peers")
    func narrowTimeouts() {
        let narrow = (UInt64(0)..<200).map { Settings.swarmTest(peers: 5, seed: $0) }.filter {
            let timeout = $0.timing.electionTimeout
            return timeout.upperBound < timeout.lowerBound * 7 / 5
        }
        #expect(narrow.contains { $0.timing.electionTimeout.upperBound == .milliseconds(400) })
        #expect(narrow.contains { $0.longestRoundTrip > 100_000 })
    }

    @Test("two simulations with the same seed produce the same trace")
    func sameSeedSameHistory() {
        let one = Simulation(peers: 5, seed: 7, seconds: 4).run()
        let two = Simulation(peers: 5, seed: 7, seconds: 4).run()
        #expect(one.trace.text() == two.trace.text())
        #expect(one.peers.map(\.node) == two.peers.map(\.node))
        #expect(one.statistics == two.statistics)
    }

    @Test("a simulation produces the same trace in another process")
    func sameSeedSameHistoryElsewhere() async throws {
        let elsewhere = try await #require(
            processExitsWith: .success, observing: [\.standardOutputContent]
        ) {
            print(Simulation(peers: 5, seed: 7, seconds: 4).run().trace.text())
        }
        let here = Simulation(peers: 5, seed: 7, seconds: 4).run().trace.text()
        let printed = String(decoding: elsewhere.standardOutputContent, as: UTF8.self)
        #expect(here.count > 1_000)
        #expect(printed.contains(here))
    }

    @Test("simulations with different seeds produce different traces")
    func otherSeedOtherHistory() {
        let one = Simulation(peers: 5, seed: 7, seconds: 1).run()
        let two = Simulation(peers: 5, seed: 8, seconds: 1).run()
        #expect(one.trace.text() != two.trace.text())
    }

    @Test(
        "each of 100 seeds gives a different mix of faults, and together they include every kind of fault"
    )
    func mixes() {
        let mixes = Set((UInt64(0)..<100).map { Settings.swarmTest(peers: 3, seed: $0).mix })
        #expect(mixes.count == 100)
        for kind in FaultKind.allCases {
            #expect(mixes.contains { $0[kind] > 0 }, "\(kind) is in no mix")
        }
    }

    @Test("every kind of fault really strikes if it is in the mix")
    func strikes() {
        // Priorities do not strike. They are settings, which show only after the faults have ended.
        var unseen = FaultKind.allCases.filter { $0 != .priority }
        for seed in UInt64(0)..<30 where !unseen.isEmpty {
            var settings = Settings.swarmTest(peers: 3, seed: seed)
            for kind in unseen { settings.requireFault(kind) }
            var run = SimulatedOperator(settings)
            run.cluster.run(for: .seconds(5))
            unseen.removeAll { run.cluster.statistics.faults[$0] > 0 }
        }
        #expect(unseen == [])
    }

    @Test("a cluster under a steady load commits the clients' proposals and loses none")
    func commits() {
        var settings = Settings(peers: 5, seed: 1)
        settings.proposalsPerSecond = 50
        var run = SimulatedOperator(settings)
        run.cluster.run(for: .seconds(20))
        #expect(run.cluster.violations == [])
        #expect(run.cluster.checker.clusters[0].entries.committedEntries.count > 700)
    }

    @Test(
        "a leader whose disk fails stops its service in time, even if its guard process is suspended",
        .long)
    func failedDiskWithSuspendedGuard() throws {
        for seed in UInt64(0)..<10 {
            var settings = Settings(peers: 3, seed: seed)
            settings.hasGuards = true
            settings.command = CommandSettings(name: "command", exitPolicy: .restart)
            var cluster = SimulatedCluster(settings)
            cluster.reachSteadyState()
            let leader = try #require(cluster.peers.firstIndex { $0.isLeading })
            #expect(cluster.peers[leader].command != nil)
            let isStopped = cluster.suspendGuard(of: leader, for: 10_000_000)
            #expect(isStopped)
            cluster.failDisk(of: leader)
            cluster.run(for: .seconds(5))
            #expect(cluster.violations == [])
        }
    }
}
