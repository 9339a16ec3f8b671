internal import Raft
internal import RaftVerdict

/// The options, the signal and the packet loss of one simulated `raftctl drain`.
struct DrainScenario {
    /// The value of `--timeout`, if it is given.
    let timeout: Duration?

    /// How long after its start the command gets SIGINT, if at all.
    let signalDelay: Duration?

    /// Whether some of the command's requests and replies are lost.
    let isLossy: Bool

    /// The machine of `--to`, if it is given.
    let target: Int?

    /// The value of `--monitor`, if it is given.
    let monitoringTime: Duration?
}

extension DrainScenario {
    init(followers: [Int], using generator: inout SeededGenerator) {
        target = !followers.isEmpty && generator.oneIn(3) ? generator.pick(followers) : nil
        monitoringTime = generator.oneIn(3) ? .seconds(generator.pick([1, 15, 40])) : nil
        timeout = generator.oneIn(3) ? .milliseconds(generator.pick([300, 2_000, 8_000])) : nil
        signalDelay =
            generator.oneIn(3)
            ? .microseconds(generator.longTailedNumber(from: 50_000, doublings: 9)) : nil
        isLossy = generator.oneIn(2)
    }
}

// A drain of a working leader ends well, or says that it has not.
extension SimulatedOperator {
    /// Gives the followers defects, drains the machine that runs the service, and checks the state
    /// in which the drain leaves the service.
    mutating func verifyDrain(of host: Int) {
        guard let scenario = prepareDrain(of: host) else { return }
        let start = now
        // The peers blame a spare only if the service was proven here before.
        let hasWorkedHere = cluster.serviceHistory.mustAppearProven(at: now)
        guard let outcome = runDrain(of: host, scenario) else { return }
        verifyServiceAfterDrain(of: host, since: start, hasSucceeded: outcome.isSuccess)
        if outcome.ending == .proven { verifyProof(elsewhereThan: host, since: start) }
        if let target = scenario.target {
            verifyTrial(on: target, from: host, since: start, outcome)
        }
        if let time = scenario.monitoringTime, outcome.isSuccess {
            verifyServiceHasLasted(time, since: start)
        }
        if outcome.ending == .interrupted, peers[host].node.isDrained {
            cluster.reportViolation("its drain stays in force after a signal", by: host)
        }
        if !outcome.isSuccess, mustSucceed(scenario) {
            cluster.reportViolation("its drain fails, although all machines work", by: host)
        }
        if hasWorkedHere, outcome.restoredOn == peers[host].id {
            verifyCheckFailsWithoutSpare(for: host, since: start)
        }
    }

    /// Gives the followers defects, and chooses how to drain `host` if it still runs the service.
    mutating func prepareDrain(of host: Int) -> DrainScenario? {
        let workingInFour = generator.pick([0, 0, 2, 4])
        for index in peers.indices where index != host {
            assignRandomDefect(to: index, works: generator.number(below: 4) < workingInFour)
        }
        cluster.run(for: .milliseconds(generator.number(below: 2_000)))
        // A peer of higher priority may have taken over in the meantime.
        guard cluster.hostsService(host), cluster.hasProvenService else { return nil }
        let scenario = DrainScenario(
            followers: eligibleMachines.filter { $0 != host }, using: &generator)
        cluster.record(.custom(.trial, "is drained: \(scenario)"), at: host)
        return scenario
    }

    /// Checks that `drain --to` has tried one machine, and has cost no more than that one try.
    private mutating func verifyTrial(
        on target: Int, from host: Int, since start: TrueTime, _ outcome: MoveOutcome
    ) {
        let failures = cluster.serviceHistory.runs(since: start).filter(\.hasFailed)
        if outcome.isSuccess {
            guard
                !cluster.hostsService(target)
                    || cluster.serviceHistory.failures(since: start, at: now) > 0
            else { return }
            cluster.reportViolation("its drain succeeds, although the trial has not", by: host)
        } else if peers[host].node.isDrained {
            cluster.reportViolation("it stays drained after a failed trial", by: host)
        } else if outcome.ending == .failed, let first = failures.first, outcome.restoredOn != nil,
            let run = cluster.serviceHistory.current, run.machine == target, run.start > first.end
        {
            cluster.reportViolation(
                "the service stays on the machine whose trial has failed", by: target)
        }
    }

    /// Checks that a drain which reports a proof has not relied on a check from before the move.
    private mutating func verifyProof(elsewhereThan host: Int, since start: TrueTime) {
        let endedRuns = cluster.serviceHistory.runs(since: start).filter { $0.machine != host }
        guard !cluster.hasProvenService, !endedRuns.contains(where: \.wasProven) else { return }
        cluster.reportViolation("a drain reports a proof, although the new run has none")
    }

    /// Checks that no run has failed during the time of `--monitor`.
    private mutating func verifyServiceHasLasted(_ time: Duration, since start: TrueTime) {
        let watchStart = now + -time.microseconds
        if watchStart < start || cluster.serviceHistory.failures(since: watchStart, at: now) > 0 {
            cluster.reportViolation(
                "a drain succeeds, although the service has not lasted for --monitor")
        }
    }

    /// Returns whether nothing could justify a failed drain.
    ///
    /// Without this test, a drain that always gives up would keep every promise.
    private func mustSucceed(_ scenario: DrainScenario) -> Bool {
        scenario.timeout == nil && scenario.signalDelay == nil && eligibleMachines.count > 1
            && !cluster.serviceHistory.runs(since: .zero).contains(where: \.hasFailed)
            && peers.allSatisfy { settings.serviceWorks(despite: $0.defect) }
    }

    /// Checks that the service is proven, is starting without any failure so far, or is free to
    /// return, and that only the first two count as a success.
    private mutating func verifyServiceAfterDrain(
        of host: Int, since start: TrueTime, hasSucceeded: Bool
    ) {
        let isDrained = peers[host].node.isDrained
        if hasSucceeded, !isDrained || cluster.hostsService(host) {
            return cluster.reportViolation("its drain succeeds without vacating it", by: host)
        }
        let failures = cluster.serviceHistory.failures(since: start, at: now)
        guard failures > 0, !cluster.serviceHistory.appearsProven(at: now), isDrained else {
            return
        }
        let outcome = hasSucceeded ? "succeeds" : "stays in force"
        cluster.reportViolation(
            "its drain \(outcome), although \(failures) runs have failed and none is proven",
            by: host)
    }
}
