import Raft
import Testing

@testable import RaftGuard

@Suite("What a guard does when its daemon is dead")
struct WillTests {
    private func story(_ will: LastWill = .example(), runsCommand: Bool = false) -> GuardStory {
        var story = GuardStory()
        story.ordered(.lastWill(will))
        if runsCommand { story.runs(until: 10_000) }
        story.passes(to: 100)
        #expect(story.sent == [])
        return story
    }

    @Test(
        "the guard sends the will on schedule, then closes the socket and exits")
    func times() {
        var story = story()
        story.happens(.daemonDied)
        story.passes(to: 2_000)
        #expect(story.sent == ["100: free to 2", "105: free to 2", "140: free to 3"])
        #expect(story.time(of: .closeSocket) == 140)
        #expect(story.time(of: .exit) == 140)
    }

    @Test("without a will, the guard closes the socket and exits at once")
    func nothing() {
        var story = story(LastWill())
        #expect(story.happens(.daemonDied) == [.closeSocket, .exit])
    }

    @Test("the command is killed first, and the lease is released once its processes are gone")
    func command() {
        var story = story(runsCommand: true)
        #expect(story.happens(.daemonDied) == [.killAll])
        story.passes(to: 103)
        story.happens(.taskEnded(.command, .signal(9)))
        story.happens(.descendantsGone)
        story.passes(to: 2_000)
        #expect(story.sent == ["103: free to 2", "108: free to 2", "143: free to 3"])
    }

    @Test("the lease is not released while any process of the command is alive")
    func survivor() {
        var story = story(runsCommand: true)
        story.happens(.daemonDied)
        story.happens(.taskEnded(.command, .signal(9)))
        story.passes(to: 2_000)
        #expect(story.sent == ["140: wait to 2", "145: wait to 2", "180: wait to 3"])
        #expect(story.time(of: .exit) == 1_000)
    }

    @Test("a lease that was reported to a client is not released before it expires")
    func told() {
        var story = story(.example(freeFrom: 104))
        story.happens(.daemonDied)
        story.passes(to: 2_000)
        #expect(story.sent == ["100: wait to 2", "105: free to 2", "140: free to 3"])
    }

    @Test("a new will replaces the previous will, and an empty will revokes it")
    func revoked() {
        var story = story()
        story.ordered(.lastWill(LastWill()))
        story.happens(.daemonDied)
        story.passes(to: 2_000)
        #expect(story.sent == [])
        story = self.story()
        story.ordered(
            .lastWill(
                LastWill([
                    LastWill.Message(
                        to: Array("9".utf8), after: [.zero],
                        versions: [LastWill.Version(Array("new".utf8), requiresServiceEnd: false)])
                ])))
        story.happens(.daemonDied)
        story.passes(to: 2_000)
        #expect(story.sent == ["100: new to 9"])
    }

    @Test("orders that arrive after the daemon's death are ignored")
    func after() {
        var story = story()
        story.happens(.daemonDied)
        #expect(story.ordered(.start(Term(9), leaseUntil: instant(9_000))) == [])
        story.ordered(.lastWill(LastWill()))
        story.passes(to: 2_000)
        #expect(story.sent.count == 3)
    }

    @Test("on quit, the command may exit gracefully within the lease, and then the will is sent")
    func quit() {
        var story = GuardStory()
        story.ordered(.lastWill(.example()))
        story.runs(until: 300)
        #expect(story.ordered(.quit) == [.terminateAll])
        story.passes(to: 15)
        story.happens(.taskEnded(.command, .status(0)))
        story.happens(.descendantsGone)
        story.passes(to: 2_000)
        #expect(story.sent == ["15: free to 2", "20: free to 2", "55: free to 3"])
        #expect(story.time(of: .exit) == 55)
    }

    @Test("on quit, a command that does not exit is killed before its lease expires")
    func quitKills() {
        var story = GuardStory()
        story.runs(until: 300)
        story.ordered(.quit)
        story.passes(to: 291)
        #expect(story.time(of: .killAll) == 290)
    }

    @Test("the will waits up to 100 ms for the clean-up")
    func cleanup() {
        var story = GuardStory(GuardPlan(hasCleanup: true))
        story.ordered(.lastWill(.example()))
        story.runs(until: 10_000)
        story.happens(.daemonDied)
        story.happens(.taskEnded(.command, .signal(9)))
        #expect(
            story.happens(.descendantsGone)
                == [.report(.cleaning(Term(7))), .spawn(.cleanup, Term(7))])
        story.passes(to: 60)
        story.happens(.taskEnded(.cleanup, .status(0)))
        #expect(story.sent == ["60: free to 2"])
        var slow = GuardStory(GuardPlan(hasCleanup: true))
        slow.ordered(.lastWill(.example()))
        slow.runs(until: 10_000)
        slow.happens(.daemonDied)
        slow.passes(to: 101)
        #expect(slow.sent == ["100: wait to 2"])
    }

    @Test("the guard exits within a second of its daemon, even if processes survive")
    func bounded() {
        var story = story(runsCommand: true)
        story.happens(.daemonDied)
        story.passes(to: 5_000)
        #expect(story.time(of: .exit) == 1_000)
    }

    @Test("an idle guard has no deadline")
    func asleep() {
        #expect(story().subject.deadline == nil)
    }
}
