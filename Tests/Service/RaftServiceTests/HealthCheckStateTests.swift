import Raft
import Testing

@testable import RaftGuard
@testable import RaftService

@Suite struct HealthCheckStateTests {
    private func second(_ number: Int) -> Instant { .zero + .seconds(number) }
    private func failure(_ count: UInt32) -> HealthCheckResult {
        .failing(inARow: count, .tookTooLong)
    }

    /// Returns the state under `--check-on all` after these results, one each second.
    private func machine(isPaused: Bool = false, _ results: HealthCheckResult...)
        -> HealthCheckState
    {
        var check = HealthCheckState(HealthCheckPlan(), on: .all)
        check.setCheckingMachine(true)
        if isPaused { check.setPaused(true, at: second(0)) }
        for (time, result) in results.enumerated() {
            _ = check.recordMachineResult(result, at: second(time))
        }
        return check
    }

    /// Returns the state under `--check-on leader` after these results, from second 10 on.
    private func run(_ results: HealthCheckResult...) -> HealthCheckState {
        var check = HealthCheckState(HealthCheckPlan(), on: .leader)
        for (time, result) in zip(10..., results) {
            check.recordRunResult(result, at: second(time))
        }
        return check
    }

    @Test("one failure bars a spare, but only the limit bars the peer that has the address")
    func limit() {
        #expect(machine(failure(1)).barsPeer(hasRun: false))
        #expect(!machine(failure(1), failure(2)).barsPeer(hasRun: true))
        #expect(machine(failure(1), failure(2), failure(3)).barsPeer(hasRun: true))
        #expect(!machine(failure(1), .passing).barsPeer(hasRun: false))
    }

    @Test("failures during a pause are an outage for clients, but decide nothing")
    func pausedFailures() {
        let check = machine(isPaused: true, .passing, failure(1), failure(2), failure(3))
        #expect(check.showsOutage && check.failureStart == second(1))
        #expect(!check.barsPeer(hasRun: true) && !check.barsPeer(hasRun: false))
        #expect(check.isMachineReady)
    }

    @Test("a machine's results outlive a run, and a run's results do not")
    func endOfRun() {
        for (var check, isFailing) in [(machine(failure(1)), true), (run(failure(1)), false)] {
            check.forgetRun()
            #expect(check.condition.isFailing == isFailing)
        }
    }

    @Test("without a guard, a failure lasts and a pass does not")
    func lostGuard() {
        for (var check, isKnown) in [(machine(failure(1)), true), (machine(.passing), false)] {
            check.loseGuard()
            #expect((check.condition != .unknown) == isKnown)
        }
    }

    @Test("a restarted unit needs a new pass, although its run has passed before")
    func restart() {
        var check = run(.passing)
        #expect(check.allowsProof && !check.isUnchecked(hasRun: true))
        check.requireNewPass(at: second(20))
        #expect(!check.allowsProof && check.isUnchecked(hasRun: true) && !check.hasRunNeverPassed)
    }

    @Test("a series of failures is dated at the first one")
    func firstFailure() {
        #expect(run(.passing, failure(1), failure(2)).failureStart == second(11))
    }

    @Test("after a pause, a failure that does not count bars a spare, but moves no address")
    func failureAfterPause() {
        var check = machine(isPaused: true, .uncounted(.tookTooLong))
        check.setPaused(false, at: second(20))
        #expect(check.barsPeer(hasRun: false) && !check.barsPeer(hasRun: true))
    }
}
