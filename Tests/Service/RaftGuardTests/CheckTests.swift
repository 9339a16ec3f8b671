import Raft
import Testing

@testable import RaftGuard

@Suite("The service's health check")
struct CheckTests {
    private let plan = GuardPlan(
        check: HealthCheckPlan(
            interval: .milliseconds(100), timeout: .milliseconds(50), failures: 2,
            startupGrace: .milliseconds(250)), stopGrace: .milliseconds(300))

    private func started() -> GuardRig {
        var rig = GuardRig(plan)
        rig.startService(leaseUntil: 100_000)
        return rig
    }

    /// Runs the check that is due at `time` and ends it with `end`.
    private func check(
        _ rig: inout GuardRig, at time: UInt64, _ end: ProcessEnd
    ) -> [GuardAction] {
        rig.advance(to: time)
        #expect(
            rig.timeline.last == GuardRig.TimedAction(at: time, action: .spawn(.check, Term(7))))
        return rig.handle(.taskEnded(.check, end))
    }

    @Test(
        "the health check runs at each interval, and a repeated pass is no new result"
    )
    func passing() {
        var rig = started()
        #expect(check(&rig, at: 100, .status(0)) == [.report(.checked(.passing))])
        #expect(check(&rig, at: 200, .status(0)) == [])
    }

    @Test("raftd learns when a failed check began, even during the grace period")
    func startOfFailure() {
        var rig = started()
        rig.advance(to: 150)
        let report = GuardReport.checkFailed(startedAt: instant(100))
        #expect(rig.time(of: .report(report)) == 150)
        #expect(GuardReport(line: report.line[...]) == report)
    }

    @Test(
        "raftd learns the error of a check that does not count, be it an extra or a regular one",
        arguments: [(Duration.milliseconds(100), UInt64(100)), (.seconds(60), 0)])
    func ignoredFailure(interval: Duration, start: UInt64) {
        var rig = GuardRig(GuardPlan(check: HealthCheckPlan(interval: interval)))
        rig.order(.start(Term(7), leaseUntil: instant(100_000)))
        rig.handle(.spawned(.command, process: 812))
        rig.advance(to: start)
        #expect(rig.handle(.taskEnded(.check, .status(7))) == [])
        let report = GuardReport.checkIgnored(.ended(.status(7)), graceEnd: instant(10_000))
        #expect(rig.time(of: .report(report)) == start)
    }

    @Test("an extra check that is killed to make way for a regular one has not failed")
    func extraCheckCutShort() {
        let check = HealthCheckPlan(interval: .seconds(2), timeout: .seconds(5))
        var rig = GuardRig(GuardPlan(check: check))
        rig.order(.start(Term(7), leaseUntil: instant(100_000)))
        rig.handle(.spawned(.command, process: 812))
        rig.advance(to: 2_000)
        #expect(rig.time(of: .kill(.check)) == 2_000)
        let report = GuardReport.checkIgnored(.tookTooLong, graceEnd: instant(10_000))
        #expect(rig.time(of: .report(report)) == nil)
    }

    @Test(
        "failed checks are ignored during the grace period, and afterwards two in a row stop the service"
    )
    func failing() {
        var rig = started()
        #expect(check(&rig, at: 100, .status(1)) == [])
        #expect(check(&rig, at: 200, .status(1)) == [])
        #expect(
            check(&rig, at: 300, .status(1))
                == [.report(.checked(.failing(inARow: 1, .ended(.status(1)))))])
        #expect(
            check(&rig, at: 400, .signal(11))
                == [.report(.checked(.failing(inARow: 2, .ended(.signal(11))))), .terminateAll])
        rig.advance(to: 700)
        #expect(rig.time(of: .killAll) == 700)
        rig.handle(.taskEnded(.command, .signal(9)))
        #expect(
            rig.handle(.descendantsGone)
                == [.report(.ended(Term(7), CommandEnd(.signal(9), because: .check)))])
    }

    @Test("a passing check resets the failure count")
    func row() {
        var rig = started()
        rig.advance(to: 50)
        for time: UInt64 in [100, 200] { _ = check(&rig, at: time, .status(0)) }
        _ = check(&rig, at: 300, .status(1))
        #expect(check(&rig, at: 400, .status(0)) == [.report(.checked(.passing))])
        #expect(
            check(&rig, at: 500, .status(1))
                == [.report(.checked(.failing(inARow: 1, .ended(.status(1)))))])
    }

    @Test("a health check that cannot be killed counts as another failure at each interval")
    func lingering() {
        var rig = started()
        _ = check(&rig, at: 100, .status(0))
        _ = check(&rig, at: 200, .status(0))
        rig.advance(to: 450)
        let times = (UInt32(1)...2).map { count in
            rig.time(of: .report(.checked(.failing(inARow: count, .tookTooLong))))
        }
        #expect(times == [350, 450])
        #expect(rig.time(of: .terminateAll) == 450)
    }

    @Test(
        "a health check that times out is killed and counts as a failure, whatever its exit status")
    func timeout() {
        var rig = started()
        _ = check(&rig, at: 100, .status(0))
        _ = check(&rig, at: 200, .status(0))
        rig.advance(to: 351)
        #expect(rig.time(of: .kill(.check)) == 350)
        #expect(rig.time(of: .report(.checked(.failing(inARow: 1, .tookTooLong)))) == 350)
        #expect(rig.handle(.taskEnded(.check, .status(0))) == [])
    }

    @Test("a check that cannot start is reported as a start failure, not a timeout")
    func unstartable() {
        var rig = started()
        _ = check(&rig, at: 100, .status(0))
        _ = check(&rig, at: 200, .status(0))
        rig.advance(to: 300)
        #expect(
            rig.handle(.spawnFailed(.check, errno: 11))
                == [.report(.checked(.failing(inARow: 1, .couldNotStart(errno: 11))))])
    }

    @Test("the result of a health check that ends after the service has exited is ignored")
    func late() {
        var rig = started()
        rig.advance(to: 100)
        rig.handle(.taskEnded(.command, .status(0)))
        #expect(rig.handle(.taskEnded(.check, .status(1))) == [])
    }
}
