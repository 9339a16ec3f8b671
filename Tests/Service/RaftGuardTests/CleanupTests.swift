import Raft
import Testing

@testable import RaftGuard

@Suite("The clean-up")
struct CleanupTests {
    private let ended = GuardAction.report(
        .ended(Term(7), CommandEnd(.status(0), because: .itself)))

    private func afterEnd(leaseUntil: UInt64 = 1_000) -> GuardStory {
        var story = GuardStory(GuardPlan(hasCleanup: true))
        story.runs(until: leaseUntil)
        story.happens(.taskEnded(.command, .status(0)))
        #expect(
            story.happens(.descendantsGone)
                == [.report(.cleaning(Term(7))), .spawn(.cleanup, Term(7))])
        return story
    }

    @Test("the clean-up runs once all processes are gone, and the end is reported after it")
    func order() {
        var story = afterEnd()
        #expect(story.subject.isBusy)
        #expect(story.happens(.taskEnded(.cleanup, .status(0))) == [ended])
    }

    @Test("a clean-up that fails or cannot start is reported, and so is the command's end")
    func failure() {
        var story = afterEnd()
        #expect(
            story.happens(.taskEnded(.cleanup, .status(2)))
                == [.report(.cleanupFailed(.ended(.status(2)))), ended])
        story = afterEnd()
        #expect(
            story.happens(.spawnFailed(.cleanup, errno: 12))
                == [.report(.cleanupFailed(.couldNotStart(errno: 12))), ended])
    }

    /// A guard whose clean-up has failed, and that has a will.
    private func afterFailure() -> GuardStory {
        var story = afterEnd()
        story.ordered(.lastWill(.example()))
        story.happens(.taskEnded(.cleanup, .status(2)))
        return story
    }

    @Test("a repeat has its full time, and no command starts until nothing is left of it")
    func repeated() {
        var story = afterFailure()
        #expect(story.ordered(.cleanUp(after: Term(7))) == [.spawn(.cleanup, Term(7))])
        story.passes(to: 9_991)
        #expect(story.killedOutright == [0, 9_990])
        #expect(story.ordered(.start(Term(8), leaseUntil: instant(20_000))) == [])
        #expect(
            story.happens(.descendantsGone) == [.report(.cleanupRetryEnded(hasSucceeded: false))])
        story.ordered(.cleanUp(after: Term(7)))
        #expect(
            story.happens(.taskEnded(.cleanup, .status(0)))
                == [.report(.cleanupRetryEnded(hasSucceeded: true))])
        #expect(!story.happens(.daemonDied).contains(.spawn(.cleanup, Term(7))))
    }

    @Test("an order to repeat the clean-up has no effect while the command runs")
    func notBesideCommand() {
        var story = GuardStory(GuardPlan(hasCleanup: true))
        story.runs(until: 1_000)
        #expect(story.ordered(.cleanUp(after: Term(6))) == [])
    }

    @Test("the guard of a dead daemon repeats a failed clean-up once, and the will does not wait")
    func lastAttempt() {
        var story = afterFailure()
        #expect(story.happens(.daemonDied).first == .spawn(.cleanup, Term(7)))
        story.passes(to: 500)
        #expect(story.sent == ["0: free to 2", "5: free to 2", "40: free to 3"])
        #expect(story.time(of: .exit) == nil)
        #expect(story.happens(.taskEnded(.cleanup, .status(2))).last == .exit)
    }

    @Test("a replacement guard cleans up at once and starts nothing until that is done")
    func afterLostGuard() {
        var story = GuardStory(GuardPlan(hasCleanup: true), cleaningUpAfter: Term(6))
        #expect(story.deeds.map(\.action) == [.spawn(.cleanup, Term(6))])
        #expect(story.ordered(.start(Term(7), leaseUntil: instant(1_000))) == [])
        #expect(story.happens(.taskEnded(.cleanup, .status(0))) == [.report(.ready)])
        story.runs(until: 1_000)
    }

    @Test("a replacement guard kills a hung clean-up after 10 s")
    func hangsAfterLostGuard() {
        var story = GuardStory(GuardPlan(hasCleanup: true), cleaningUpAfter: Term(6))
        story.passes(to: 10_000)
        #expect(story.killedOutright.first == 9_990)
        story.happens(.taskEnded(.cleanup, .signal(9)))
        #expect(story.happens(.descendantsGone) == [.report(.ready)])
    }

    @Test("a guard with nothing to clean up is ready at once, and says so once")
    func readyAtOnce() {
        var story = GuardStory(GuardPlan(hasCleanup: true))
        story.happens(.clockAdvanced)
        #expect(story.deeds.map(\.action) == [.report(.ready)])
    }

    @Test("the clean-up gets a share of the lease and is killed 10 ms before the lease expires")
    func lease() {
        var story = GuardStory(GuardPlan(hasCleanup: true))
        story.runs(until: 300)
        story.passes(to: 241)
        #expect(story.time(of: .terminateAll) == 190)
        #expect(story.time(of: .killAll) == 240)
        story.happens(.taskEnded(.command, .signal(9)))
        story.happens(.descendantsGone)
        story.passes(to: 289)
        #expect(story.killedOutright == [240])
        story.passes(to: 291)
        #expect(story.killedOutright == [240, 290])
        #expect(story.time(of: .report(.cleanupFailed(.tookTooLong))) == 290)
    }

    /// A clean-up that was killed at 290 ms, and is still there.
    private func killedCleanup() -> GuardStory {
        var story = GuardStory(GuardPlan(hasCleanup: true))
        story.ordered(.lastWill(.example()))
        story.runs(until: 300)
        story.happens(.taskEnded(.command, .status(0)))
        story.happens(.descendantsGone)
        story.passes(to: 290)
        return story
    }

    @Test("the end is not reported until all processes of a killed clean-up are gone")
    func dying() {
        var story = killedCleanup()
        #expect(story.happens(.taskEnded(.cleanup, .signal(9))) == [])
        #expect(story.subject.isBusy)
        #expect(story.ordered(.start(Term(8), leaseUntil: instant(2_000))) == [])
        story.passes(to: 295)
        #expect(story.happens(.descendantsGone) == [ended])
        #expect(!story.subject.isBusy)
    }

    @Test("the will does not release the lease while a killed clean-up lingers")
    func will() {
        var story = killedCleanup()
        story.happens(.daemonDied)
        story.passes(to: 391)
        #expect(story.sent.first == "390: wait to 2")
        story.happens(.descendantsGone)
        story.passes(to: 500)
        #expect(story.sent.dropFirst() == ["395: free to 2", "430: free to 3"])
    }

    @Test("after the daemon dies, the clean-up is killed before the guard exits")
    func afterDeath() {
        var story = afterEnd(leaseUntil: 3_000)
        story.passes(to: 100)
        story.happens(.daemonDied)
        story.passes(to: 995)
        #expect(story.killedOutright.dropFirst().first == 990)
        #expect(story.happens(.descendantsGone).last == .exit)
    }

    @Test("the clean-up is killed after 10 s, even if the lease is still valid")
    func limit() {
        var story = afterEnd()
        for time in stride(from: UInt64(0), through: 12_000, by: 500) {
            story.passes(to: time)
            story.ordered(.extend(until: instant(time + 1_000)))
        }
        #expect(story.killedOutright.dropFirst().first == 10_000)
        #expect(story.time(of: .report(.cleanupFailed(.tookTooLong))) == 10_000)
    }
}
