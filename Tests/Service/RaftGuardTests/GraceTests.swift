import Raft
import Testing

@testable import RaftGuard

@Suite("The grace period of a command and its descendants")
struct GraceTests {
    private func end(
        _ exit: ProcessEnd, _ reason: CommandEnd.Reason, leavingOthers: Bool = false
    ) -> GuardAction {
        .report(.ended(Term(7), CommandEnd(exit, because: reason, leavingOthers: leavingOthers)))
    }

    /// A command that was told at 0 ms to stop by 500 ms, under a lease of a second.
    private func stopping(_ plan: GuardPlan = GuardPlan()) -> GuardStory {
        var story = GuardStory(plan)
        story.runs(until: 1_000)
        story.ordered(.stop(by: instant(500)))
        return story
    }

    @Test("a service keeps its grace period when its wrapper shell dies of SIGTERM")
    func wrapper() {
        var story = stopping()
        story.passes(to: 1)
        #expect(story.happens(.taskEnded(.command, .signal(15))) == [])
        story.passes(to: 400)
        #expect(story.killedOutright == [])
        #expect(story.subject.isBusy)
        #expect(story.happens(.descendantsGone) == [end(.signal(15), .ordered)])
        #expect(!story.subject.isBusy)
    }

    @Test("remaining processes are killed after the grace period, and then the end is reported")
    func graceOver() {
        var story = stopping()
        story.happens(.taskEnded(.command, .signal(15)))
        story.passes(to: 500)
        #expect(story.killedOutright == [500])
        #expect(story.happens(.descendantsGone) == [end(.signal(15), .ordered)])
    }

    @Test("remaining processes are killed 10 ms before the lease expires, even with grace left")
    func leaseOver() {
        var story = GuardStory()
        story.runs(until: 300)
        story.ordered(.stop(by: instant(9_000)))
        story.happens(.taskEnded(.command, .signal(15)))
        story.passes(to: 290)
        #expect(story.killedOutright == [290])
    }

    @Test("remaining processes also get a grace period after lease expiry or a failed check")
    func otherReasons() {
        var lease = GuardStory()
        lease.runs(until: 300)
        lease.passes(to: 241)
        #expect(lease.happens(.taskEnded(.command, .signal(15))) == [])
        #expect(lease.happens(.descendantsGone) == [end(.signal(15), .lease)])
        let check = HealthCheckPlan(interval: .milliseconds(50), failures: 1, grace: .zero)
        var sick = GuardStory(GuardPlan(check: check, grace: .milliseconds(200)))
        sick.runs(until: 1_000)
        sick.passes(to: 50)
        sick.happens(.taskEnded(.check, .status(1)))
        #expect(sick.happens(.taskEnded(.command, .signal(15))) == [])
        sick.passes(to: 250)
        #expect(sick.killedOutright == [250])
    }

    @Test("if the command exits by itself, its descendants are killed at once")
    func byItself() {
        var story = GuardStory()
        story.runs(until: 1_000)
        #expect(story.happens(.taskEnded(.command, .status(1))) == [.killAll])
    }

    @Test("if the daemon dies during the grace period, the service is killed at once")
    func daemonDies() {
        var story = stopping()
        story.happens(.taskEnded(.command, .signal(15)))
        #expect(story.happens(.daemonDied) == [.killAll])
    }

    @Test("the clean-up waits for everything that the command has started")
    func cleanup() {
        var story = stopping(GuardPlan(hasCleanup: true))
        #expect(story.happens(.taskEnded(.command, .signal(15))) == [])
        #expect(
            story.happens(.descendantsGone)
                == [.report(.cleaning(Term(7))), .spawn(.cleanup, Term(7))])
    }

    @Test("a plan can signal the main process first, and the other processes after it exits")
    func mainFirst() {
        var story = GuardStory(GuardPlan(stopsMainFirst: true))
        story.runs(until: 1_000)
        #expect(story.ordered(.stop(by: instant(500))) == [.terminateMain])
        story.passes(to: 300)
        #expect(story.happens(.taskEnded(.command, .status(0))) == [.terminateAll])
        story.passes(to: 500)
        #expect(story.killedOutright == [500])
        #expect(story.happens(.descendantsGone) == [end(.status(0), .ordered)])
    }

    @Test("a stop order kills a running check, which would only delay the end")
    func check() {
        var story = GuardStory(GuardPlan(check: HealthCheckPlan(interval: .milliseconds(100))))
        story.runs(until: 1_000)
        story.passes(to: 100)
        #expect(story.ordered(.stop(by: instant(500))) == [.terminateAll, .kill(.check)])
    }

    @Test("a program that daemonizes is distinguished from one that has finished")
    func background() {
        var story = GuardStory()
        story.runs(until: 1_000)
        #expect(story.happens(.taskEnded(.command, .status(0), leavingOthers: true)) == [.killAll])
        #expect(story.happens(.descendantsGone) == [end(.status(0), .itself, leavingOthers: true)])
        let ends = [(CommandEnd.Reason.itself, true), (.ordered, false)]
        for (reason, isInBackground) in ends {
            let end = CommandEnd(.status(0), because: reason, leavingOthers: true)
            #expect(end.isInBackground == isInBackground)
        }
    }

    @Test("the guard checks every second for a suspended command and reports only changes")
    func stopped() {
        var story = GuardStory()
        story.runs(until: 10_000)
        story.passes(to: 999)
        #expect(story.happens(.clockAdvanced) == [])
        story.passes(to: 1_000)
        #expect(story.happens(.clockAdvanced) == [.findSuspendedProcess])
        #expect(story.happens(.suspensionChecked(suspendedProcess: nil)) == [])
        #expect(
            story.happens(.suspensionChecked(suspendedProcess: 813)) == [
                .report(.suspended(process: 813))
            ])
        #expect(story.happens(.suspensionChecked(suspendedProcess: 813)) == [])
        #expect(
            story.happens(.suspensionChecked(suspendedProcess: nil)) == [
                .report(.suspended(process: nil))
            ])
        story.passes(to: 1_999)
        #expect(story.happens(.clockAdvanced) == [])
        #expect(story.subject.deadline == instant(9_940), "it wakes nobody for that")
    }
}
