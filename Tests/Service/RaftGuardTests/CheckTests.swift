import Raft
import Testing

@testable import RaftGuard

@Suite("The command's health check")
struct CheckTests {
    private let plan = GuardPlan(
        check: HealthCheckPlan(
            interval: .milliseconds(100), timeout: .milliseconds(50), failures: 2,
            grace: .milliseconds(250)), grace: .milliseconds(300))

    private func started() -> GuardStory {
        var story = GuardStory(plan)
        story.runs(until: 100_000)
        return story
    }

    /// Runs the check that is due at `time` and ends it with `end`.
    private func check(
        _ story: inout GuardStory, at time: UInt64, _ end: ProcessEnd
    ) -> [GuardAction] {
        story.passes(to: time)
        #expect(story.deeds.last == GuardStory.Deed(at: time, action: .spawn(.check, Term(7))))
        return story.happens(.taskEnded(.check, end))
    }

    @Test("the check runs at each interval, and only the first pass is reported")
    func passing() {
        var story = started()
        #expect(check(&story, at: 100, .status(0)) == [.report(.checked(.passing))])
        #expect(check(&story, at: 200, .status(0)) == [])
    }

    @Test("failures in the grace period are ignored, and enough in a row stop the command")
    func failing() {
        var story = started()
        #expect(check(&story, at: 100, .status(1)) == [])
        #expect(check(&story, at: 200, .status(1)) == [])
        #expect(
            check(&story, at: 300, .status(1))
                == [.report(.checked(.failing(inARow: 1, .ended(.status(1)))))])
        #expect(
            check(&story, at: 400, .signal(11))
                == [.report(.checked(.failing(inARow: 2, .ended(.signal(11))))), .terminateAll])
        story.passes(to: 700)
        #expect(story.time(of: .killAll) == 700)
        story.happens(.taskEnded(.command, .signal(9)))
        #expect(
            story.happens(.descendantsGone)
                == [.report(.ended(Term(7), CommandEnd(.signal(9), because: .check)))])
    }

    @Test("a passing check resets the failure count")
    func row() {
        var story = started()
        story.passes(to: 50)
        for time: UInt64 in [100, 200] { _ = check(&story, at: time, .status(0)) }
        _ = check(&story, at: 300, .status(1))
        #expect(check(&story, at: 400, .status(0)) == [.report(.checked(.passing))])
        #expect(
            check(&story, at: 500, .status(1))
                == [.report(.checked(.failing(inARow: 1, .ended(.status(1)))))])
    }

    @Test("a check that is stuck in the kernel fails again at each interval")
    func lingering() {
        var story = started()
        _ = check(&story, at: 100, .status(0))
        _ = check(&story, at: 200, .status(0))
        story.passes(to: 450)
        let times = (UInt32(1)...2).map { count in
            story.time(of: .report(.checked(.failing(inARow: count, .tookTooLong))))
        }
        #expect(times == [350, 450])
        #expect(story.time(of: .terminateAll) == 450)
    }

    @Test("a check that times out is killed and fails, whatever its exit status")
    func timeout() {
        var story = started()
        _ = check(&story, at: 100, .status(0))
        _ = check(&story, at: 200, .status(0))
        story.passes(to: 351)
        #expect(story.time(of: .kill(.check)) == 350)
        #expect(story.time(of: .report(.checked(.failing(inARow: 1, .tookTooLong)))) == 350)
        #expect(story.happens(.taskEnded(.check, .status(0))) == [])
    }

    @Test("a check that cannot start is reported as a start failure, not a timeout")
    func unstartable() {
        var story = started()
        _ = check(&story, at: 100, .status(0))
        _ = check(&story, at: 200, .status(0))
        story.passes(to: 300)
        #expect(
            story.happens(.spawnFailed(.check, errno: 11))
                == [.report(.checked(.failing(inARow: 1, .couldNotStart(errno: 11))))])
    }

    @Test("a check that ends after the command is ignored")
    func late() {
        var story = started()
        story.passes(to: 100)
        story.happens(.taskEnded(.command, .status(0)))
        #expect(story.happens(.taskEnded(.check, .status(1))) == [])
    }
}
