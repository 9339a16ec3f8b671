import Raft
@testable import RaftSimulation
import Testing

@Suite("Measuring the time without a leader in simulated trials", .long)
struct TrialTests {
    private func study(_ trial: LeadershipTrial, peers: Int) -> TrialMeasurements {
        TrialMeasurements(trial, peers: peers, roundTrip: 1_000, runs: 20)
    }

    @Test("at low latency, a dead leader is replaced in one election", arguments: [3, 4, 5])
    func kill(peers: Int) {
        let study = study(.kill, peers: peers)
        #expect(study.elections == Array(repeating: 1, count: 20))
        #expect(study.quantile(1) < 130_000)
    }

    @Test(
        "a killed leader is replaced quickly, although false refusals have once been sent for it",
        arguments: 1...5 as ClosedRange<UInt64>)
    func killAfterFalseRefusal(seed: UInt64) throws {
        var settings = Settings(peers: 3, seed: seed)
        settings.timing = Timing(shortestTimeout: Timing.recommendedTimeout)
        settings.hasGuards = false
        var run = SimulatedOperator(settings)
        run.cluster.reachSteadyState()
        #expect(run.run(.forgedRefusals).terms == 0)
        let leaderlessTime = try #require(run.run(.kill).leaderlessTime)
        #expect(leaderlessTime <= settings.failoverLimits(for: .kill).leaderlessTime)
    }

    @Test(
        "without probing, five peers replace a silent leader within 5 s, also with the lab's timeouts",
        arguments: [400, 600], [1, 50, 100])
    func labTimeouts(longest: Int, roundTrip: Int64) {
        let timing = Timing(
            electionTimeout: .milliseconds(300) ... .milliseconds(longest), isProbing: false)
        let study = TrialMeasurements(
            .silence, peers: 5, roundTrip: roundTrip * 1_000, timing: timing, runs: 20)
        print(
            "300 to \(longest) ms, round trip \(roundTrip) ms: median "
                + "\(study.quantile(0.5) / 1_000) ms, slowest \(study.quantile(1) / 1_000) ms")
        #expect(study.failures == 0 && study.quantile(1) < 5_000_000)
    }

    @Test(
        "slow disks do not cause split votes", arguments: [3, 7], [12_800, 25_600])
    func slowDisks(peers: Int, flush: Int64) {
        let study = TrialMeasurements(.kill, peers: peers, roundTrip: 200, flush: flush, runs: 5)
        #expect(study.elections == Array(repeating: 1, count: 5))
    }

    @Test(
        "with very slow disks, a failover takes little more than two disk flushes",
        arguments: [3, 5], [0.3, 1, 2])
    func verySlowDisks(peers: Int, seconds: Double) {
        let flush = Int64(seconds * 1_000_000)
        let study = TrialMeasurements(.kill, peers: peers, roundTrip: 200, flush: flush, runs: 5)
        #expect(study.failures == 0)
        #expect(study.quantile(1) < 2 * flush + 500_000)
    }

    @Test("at low latency, a leadership transfer takes a few round trips")
    func transfer() {
        let study = study(.transfer, peers: 3)
        #expect(study.elections == Array(repeating: 1, count: 20))
        #expect(study.quantile(1) < 5_000)
    }

    @Test(
        "a leader that can send but not receive is replaced in one election, within 400 ms",
        arguments: [3, 4, 5])
    func deafLeader(peers: Int) {
        let study = study(.deafLeader, peers: peers)
        #expect(study.elections == Array(repeating: 1, count: 20))
        #expect(study.quantile(1) < 400_000)
    }

    @Test(
        "a leader must survive a reload, unless the handshakes for a new key outlast its lease",
        arguments: [(false, 150_000, true), (true, 50_000, true), (true, 60_000, false)])
    func reload(hasKeys: Bool, roundTrip: Int, mustStay: Bool) {
        var settings = Settings(peers: 3, seed: 1)
        settings.hasKeys = hasKeys
        settings.latency = 1...Int64(roundTrip / 2)
        #expect((settings.failoverLimits(for: .reload).terms == 0) == mustStay)
    }

    @Test("a restart among two peers may take one more term, because its first election is lost")
    func restartAmongTwo() {
        let terms = [2, 3].map { Settings(peers: $0, seed: 1).failoverLimits(for: .restart).terms }
        #expect(terms == [3, 2])
    }

    @Test("a failover benchmark computes its quantiles from each run's time without a leader")
    func quantiles() {
        let study = study(.silence, peers: 3)
        #expect(study.failures == 0)
        #expect(study.quantile(1) == study.leaderlessTimes.max())
        #expect(study.quantile(0.5) == study.leaderlessTimes.sorted()[9])
    }

    @Test(
        "with slow disks, a failover takes two elections if the peer that deposed the leader dies at once"
    )
    func deadSuccessor() {
        let study = TrialMeasurements(
            .higherTerm, peers: 4, roundTrip: 1_000, flush: 1_000_000, runs: 3)
        #expect(study.elections == [2, 2, 2])
    }
}
