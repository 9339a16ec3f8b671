import Raft
@testable import RaftSimulation
import Testing

@Suite("Tools for analyzing a run")
struct ToolTests {
    @Test("the statistics of a run round-trip through their one-line format")
    func tallyLine() {
        let statistics = Simulation(peers: 3, seed: 5, seconds: 2).run().statistics
        let copy = RunStatistics(line: statistics.line)
        #expect(copy?.line == statistics.line)
        #expect(copy?.summary == statistics.summary)
        #expect(RunStatistics(line: "1 2 nonsense") == nil)
    }

    @Test("a quantile is the smallest value that the given fraction of the samples does not exceed")
    func quantiles() {
        var counts = Counts<Int>()
        #expect(counts.quantile(0.5) == nil)
        counts[10] = 3
        counts[20] = 1
        counts[500] = 1
        #expect(counts.quantile(0.5) == 10)
        #expect(counts.quantile(0.8) == 20)
        #expect(counts.quantile(1) == 500)
    }

    @Test("shrinking leaves a run without violations unchanged")
    func shrinksNothing() {
        let simulation = Simulation(peers: 3, seed: 1, seconds: 1)
        #expect(simulation.shrunkToSimplestFailure() == simulation)
    }

    @Test("shrinking reduces a failing run to a short run without unnecessary faults")
    func shrinks() {
        var hasty = Simulation(peers: 3, seed: 1, seconds: 8)
        hasty.settings.timing = Timing(heartbeatInterval: .milliseconds(50))
        let shrunk = hasty.shrunkToSimplestFailure()
        #expect(
            shrunk.run().violations.first?.text
                == "it sends peer 2 more than ten heartbeats within a second")
        var faultless = hasty.settings
        faultless.mix = .none
        #expect(shrunk.settings == faultless)
        #expect(shrunk.faultyMilliseconds < 1_000)
    }

    @Test("a simulation length of 1.001 seconds converts to exactly 1,001 milliseconds")
    func printedSeconds() {
        #expect(Simulation(peers: 3, seed: 1, seconds: 1.001).faultyMilliseconds == 1_001)
    }

    @Test("shrinking keeps the faults that the failure needs")
    func shrinksNoFurther() {
        // The run fails only because the priorities let no peer lead.
        var leaderless = Simulation(peers: 3, seed: 1, seconds: 1)
        leaderless.settings = Settings(peers: 3, seed: 1)
        leaderless.settings.priorities = [0, 0, 0]
        for kind in [FaultKind.priority, .loss] { leaderless.settings.mix[kind] = 1 }
        let shrunk = leaderless.shrunkToSimplestFailure()
        #expect(shrunk.settings.mix.enabledKinds == [.priority])
        #expect(!shrunk.run().violations.isEmpty)
    }

    @Test(
        "a fault kind marked as required occurs in every simulated run"
    )
    func requiredFaults() {
        for seed in UInt64(0)..<2 {
            var simulation = Simulation(peers: 3, seed: seed, seconds: 4)
            let kinds = [FaultKind.adversary, .guardCrash, .staleConfiguration]
            for kind in kinds { simulation.settings.requireFault(kind) }
            #expect(simulation.settings.hasKeys)
            #expect(simulation.settings.hasGuards)
            let faults = simulation.run().statistics.faults
            #expect(kinds.allSatisfy { faults[$0] > 0 })
        }
    }

    @Test("a simulated clock deviates from true time by its drift rate")
    func clock() {
        let clock = SimulatedClock(reading: 5, partsPerMillion: 4_000)
        #expect(clock.instant(at: TrueTime(microseconds: 0)).microseconds == 5)
        #expect(clock.instant(at: TrueTime(microseconds: 1_000_000)).microseconds == 1_004_005)
    }

    @Test("updating a test's expected trace replaces the matching string literal in the source")
    func storyUpdate() {
        let source = #"""
                expect(&cluster, tells: """
                    10 peer 1 leads

                    20 peer 2 follows
                    """)
            """#
        #expect(
            StoryUpdate.replacing(
                "10 peer 1 leads\n\n20 peer 2 follows", by: "12 peer 1 leads", in: source)
                    == #"""
                        expect(&cluster, tells: """
                            12 peer 1 leads
                            """)
                    """#)
        #expect(StoryUpdate.replacing("10 peer 1 leads", by: "", in: source) == nil)
    }
}
