import Raft
import Testing

@testable import RaftGuard

@Suite("The grace period of a service and its child processes")
struct GraceTests {
    private func end(
        _ exit: ProcessEnd, _ reason: CommandEnd.RunEndReason, leavingOthers: Bool = false
    ) -> GuardAction {
        .report(.ended(Term(7), CommandEnd(exit, because: reason, leavingOthers: leavingOthers)))
    }

    /// Returns a guard with a lease of one second, which was ordered at 0 ms to stop its service by
    /// 500 ms.
    private func stopping(_ plan: GuardPlan = GuardPlan()) -> GuardRig {
        var rig = GuardRig(plan)
        rig.startService(leaseUntil: 1_000)
        rig.order(.stop(by: instant(500)))
        return rig
    }

    @Test("a service keeps its grace period when its wrapper shell dies of SIGTERM")
    func wrapper() {
        var rig = stopping()
        rig.advance(to: 1)
        #expect(rig.handle(.taskEnded(.command, .signal(15))) == [])
        rig.advance(to: 400)
        #expect(rig.killAllTimes == [])
        #expect(rig.subject.isBusy)
        #expect(rig.handle(.descendantsGone) == [end(.signal(15), .ordered)])
        #expect(!rig.subject.isBusy)
    }

    @Test(
        "child processes that outlast the grace period are killed before the service's end is reported"
    )
    func graceOver() {
        var rig = stopping()
        rig.handle(.taskEnded(.command, .signal(15)))
        rig.advance(to: 500)
        #expect(rig.killAllTimes == [500])
        let report = GuardReport.ended(Term(7), .afterStopTimeout(.signal(15)))
        #expect(rig.handle(.descendantsGone) == [.report(report)])
        #expect(GuardReport(line: report.line[...]) == report)
    }

    @Test(
        "child processes are killed 10 ms before the lease expires, even if the grace period is not over"
    )
    func leaseOver() {
        var rig = GuardRig()
        rig.startService(leaseUntil: 300)
        rig.order(.stop(by: instant(9_000)))
        rig.handle(.taskEnded(.command, .signal(15)))
        rig.advance(to: 290)
        #expect(rig.killAllTimes == [290])
        // The stop timeout is not to blame.
        #expect(rig.handle(.descendantsGone) == [end(.signal(15), .ordered)])
    }

    @Test(
        "the service's child processes also get a grace period after a lease expiry or a failed health check"
    )
    func otherReasons() {
        var lease = GuardRig()
        lease.startService(leaseUntil: 300)
        lease.advance(to: 241)
        #expect(lease.handle(.taskEnded(.command, .signal(15))) == [])
        #expect(lease.handle(.descendantsGone) == [end(.signal(15), .lease)])
        let check = HealthCheckPlan(interval: .milliseconds(50), failures: 1, startupGrace: .zero)
        var unhealthy = GuardRig(GuardPlan(check: check, stopGrace: .milliseconds(200)))
        unhealthy.startService(leaseUntil: 1_000)
        unhealthy.advance(to: 50)
        unhealthy.handle(.taskEnded(.check, .status(1)))
        #expect(unhealthy.handle(.taskEnded(.command, .signal(15))) == [])
        unhealthy.advance(to: 250)
        #expect(unhealthy.killAllTimes == [250])
    }

    @Test("if the service's main process exits by itself, its descendants are killed at once")
    func byItself() {
        var rig = GuardRig()
        rig.startService(leaseUntil: 1_000)
        #expect(rig.handle(.taskEnded(.command, .status(1))) == [.killAll])
    }

    @Test("if raftd dies during the grace period, the service is killed at once")
    func daemonDies() {
        var rig = stopping()
        rig.handle(.taskEnded(.command, .signal(15)))
        #expect(rig.handle(.daemonDied) == [.killAll])
    }

    @Test("the cleanup starts only after all processes of the service have exited")
    func cleanup() {
        var rig = stopping(GuardPlan(hasCleanup: true))
        #expect(rig.handle(.taskEnded(.command, .signal(15))) == [])
        #expect(
            rig.handle(.descendantsGone)
                == [.report(.cleaning(Term(7))), .spawn(.cleanup, Term(7))])
    }

    @Test(
        "with stopsMainFirst, the guard signals the other processes only after the main process has exited"
    )
    func mainFirst() {
        var rig = GuardRig(GuardPlan(stopsMainFirst: true))
        rig.startService(leaseUntil: 1_000)
        #expect(rig.order(.stop(by: instant(500))) == [.terminateMain])
        rig.advance(to: 300)
        #expect(rig.handle(.taskEnded(.command, .status(0))) == [.terminateAll])
        rig.advance(to: 500)
        #expect(rig.killAllTimes == [500])
        let end = CommandEnd.afterStopTimeout(.status(0))
        #expect(rig.handle(.descendantsGone) == [.report(.ended(Term(7), end))])
    }

    @Test("a stop order also kills a health check that is running")
    func check() {
        var rig = GuardRig(GuardPlan(check: HealthCheckPlan(interval: .milliseconds(100))))
        rig.startService(leaseUntil: 1_000)
        rig.advance(to: 100)
        #expect(rig.order(.stop(by: instant(500))) == [.terminateAll, .kill(.check)])
    }

    @Test(
        "a service that exits by itself and leaves processes running is reported as having daemonized"
    )
    func background() {
        var rig = GuardRig()
        rig.startService(leaseUntil: 1_000)
        #expect(rig.handle(.taskEnded(.command, .status(0), leavingOthers: true)) == [.killAll])
        #expect(rig.handle(.descendantsGone) == [end(.status(0), .itself, leavingOthers: true)])
        let ends = [(CommandEnd.RunEndReason.itself, true), (.ordered, false)]
        for (reason, isInBackground) in ends {
            let end = CommandEnd(.status(0), because: reason, leavingOthers: true)
            #expect(end.isInBackground == isInBackground)
        }
    }

    @Test(
        "the guard checks every second whether the service is suspended, and reports only changes")
    func stopped() {
        var rig = GuardRig()
        rig.startService(leaseUntil: 10_000)
        rig.advance(to: 999)
        #expect(rig.handle(.clockAdvanced) == [])
        rig.advance(to: 1_000)
        #expect(rig.handle(.clockAdvanced) == [.findSuspendedProcess])
        #expect(rig.handle(.suspensionChecked(suspendedProcess: nil)) == [])
        #expect(
            rig.handle(.suspensionChecked(suspendedProcess: 813)) == [
                .report(.suspended(process: 813))
            ])
        #expect(rig.handle(.suspensionChecked(suspendedProcess: 813)) == [])
        #expect(
            rig.handle(.suspensionChecked(suspendedProcess: nil)) == [
                .report(.suspended(process: nil))
            ])
        rig.advance(to: 1_999)
        #expect(rig.handle(.clockAdvanced) == [])
        #expect(rig.subject.deadline == instant(9_940), "the poll has no deadline of its own")
    }
}
