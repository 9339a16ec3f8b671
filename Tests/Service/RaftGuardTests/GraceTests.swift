import Raft
import Testing

@testable import RaftGuard

@Suite("The grace period of a service and its child processes")
struct GraceTests {
    private func end(
        _ exit: ProcessEnd, _ reason: CommandEnd.Reason, leavingOthers: Bool = false
    ) -> GuardAction {
        .report(.ended(Term(7), CommandEnd(exit, because: reason, leavingOthers: leavingOthers)))
    }

    /// Returns a guard with a lease of one second, which was ordered at 0 ms to stop its service by
    /// 500 ms.
    private func stopping(_ plan: GuardPlan = GuardPlan()) -> GuardStory {
        var rig = GuardStory(plan)
        rig.runs(until: 1_000)
        rig.ordered(.stop(by: instant(500)))
        return rig
    }

    @Test("a service keeps its grace period when its wrapper shell dies of SIGTERM")
    func wrapper() {
        var rig = stopping()
        rig.passes(to: 1)
        #expect(rig.happens(.taskEnded(.command, .signal(15))) == [])
        rig.passes(to: 400)
        #expect(rig.killedOutright == [])
        #expect(rig.subject.isBusy)
        #expect(rig.happens(.descendantsGone) == [end(.signal(15), .ordered)])
        #expect(!rig.subject.isBusy)
    }

    @Test(
        "child processes that outlast the grace period are killed before the service's end is reported"
    )
    func graceOver() {
        var rig = stopping()
        rig.happens(.taskEnded(.command, .signal(15)))
        rig.passes(to: 500)
        #expect(rig.killedOutright == [500])
        #expect(rig.happens(.descendantsGone) == [end(.signal(15), .ordered)])
    }

    @Test(
        "child processes are killed 10 ms before the lease expires, even if the grace period is not over"
    )
    func leaseOver() {
        var rig = GuardStory()
        rig.runs(until: 300)
        rig.ordered(.stop(by: instant(9_000)))
        rig.happens(.taskEnded(.command, .signal(15)))
        rig.passes(to: 290)
        #expect(rig.killedOutright == [290])
    }

    @Test(
        "child processes get a grace period when lease expiry or a failed health check stops the service"
    )
    func otherReasons() {
        var lease = GuardStory()
        lease.runs(until: 300)
        lease.passes(to: 241)
        #expect(lease.happens(.taskEnded(.command, .signal(15))) == [])
        #expect(lease.happens(.descendantsGone) == [end(.signal(15), .lease)])
        let check = HealthCheckPlan(interval: .milliseconds(50), failures: 1, grace: .zero)
        var unhealthy = GuardStory(GuardPlan(check: check, grace: .milliseconds(200)))
        unhealthy.runs(until: 1_000)
        unhealthy.passes(to: 50)
        unhealthy.happens(.taskEnded(.check, .status(1)))
        #expect(unhealthy.happens(.taskEnded(.command, .signal(15))) == [])
        unhealthy.passes(to: 250)
        #expect(unhealthy.killedOutright == [250])
    }

    @Test("if the service's main process exits by itself, its descendants are killed at once")
    func byItself() {
        var rig = GuardStory()
        rig.runs(until: 1_000)
        #expect(rig.happens(.taskEnded(.command, .status(1))) == [.killAll])
    }

    @Test("if raftd dies during the grace period, the service is killed at once")
    func daemonDies() {
        var rig = stopping()
        rig.happens(.taskEnded(.command, .signal(15)))
        #expect(rig.happens(.daemonDied) == [.killAll])
    }

    @Test("the cleanup starts only after all processes of the service have exited")
    func cleanup() {
        var rig = stopping(GuardPlan(hasCleanup: true))
        #expect(rig.happens(.taskEnded(.command, .signal(15))) == [])
        #expect(
            rig.happens(.descendantsGone)
                == [.report(.cleaning(Term(7))), .spawn(.cleanup, Term(7))])
    }

    @Test(
        "with stopsMainFirst, the guard signals the other processes only after the main process has exited"
    )
    func mainFirst() {
        var rig = GuardStory(GuardPlan(stopsMainFirst: true))
        rig.runs(until: 1_000)
        #expect(rig.ordered(.stop(by: instant(500))) == [.terminateMain])
        rig.passes(to: 300)
        #expect(rig.happens(.taskEnded(.command, .status(0))) == [.terminateAll])
        rig.passes(to: 500)
        #expect(rig.killedOutright == [500])
        #expect(rig.happens(.descendantsGone) == [end(.status(0), .ordered)])
    }

    @Test("a stop order also kills a health check that is running")
    func check() {
        var rig = GuardStory(GuardPlan(check: HealthCheckPlan(interval: .milliseconds(100))))
        rig.runs(until: 1_000)
        rig.passes(to: 100)
        #expect(rig.ordered(.stop(by: instant(500))) == [.terminateAll, .kill(.check)])
    }

    @Test(
        "a service that exits by itself and leaves processes running is reported as having daemonized"
    )
    func background() {
        var rig = GuardStory()
        rig.runs(until: 1_000)
        #expect(rig.happens(.taskEnded(.command, .status(0), leavingOthers: true)) == [.killAll])
        #expect(rig.happens(.descendantsGone) == [end(.status(0), .itself, leavingOthers: true)])
        let ends = [(CommandEnd.Reason.itself, true), (.ordered, false)]
        for (reason, isInBackground) in ends {
            let end = CommandEnd(.status(0), because: reason, leavingOthers: true)
            #expect(end.isInBackground == isInBackground)
        }
    }

    @Test(
        "the guard checks every second whether the service is suspended, and reports only changes")
    func stopped() {
        var rig = GuardStory()
        rig.runs(until: 10_000)
        rig.passes(to: 999)
        #expect(rig.happens(.clockAdvanced) == [])
        rig.passes(to: 1_000)
        #expect(rig.happens(.clockAdvanced) == [.findSuspendedProcess])
        #expect(rig.happens(.suspensionChecked(suspendedProcess: nil)) == [])
        #expect(
            rig.happens(.suspensionChecked(suspendedProcess: 813)) == [
                .report(.suspended(process: 813))
            ])
        #expect(rig.happens(.suspensionChecked(suspendedProcess: 813)) == [])
        #expect(
            rig.happens(.suspensionChecked(suspendedProcess: nil)) == [
                .report(.suspended(process: nil))
            ])
        rig.passes(to: 1_999)
        #expect(rig.happens(.clockAdvanced) == [])
        #expect(rig.subject.deadline == instant(9_940), "the poll has no deadline of its own")
    }
}
