import Raft
import Testing

@testable import RaftGuard

@Suite("What the guard process does when raftd dies or quits")
struct WillTests {
    /// Returns a guard that has this last will, at 100 ms.
    private func story(_ will: LastWill = .example(), runsCommand: Bool = false) -> GuardStory {
        var rig = GuardStory()
        rig.ordered(.lastWill(will))
        if runsCommand { rig.runs(until: 10_000) }
        rig.passes(to: 100)
        #expect(rig.sent == [])
        return rig
    }

    @Test(
        "after raftd dies, the guard sends the last will on schedule, and then closes the socket and exits"
    )
    func times() {
        var rig = story()
        rig.happens(.daemonDied)
        rig.passes(to: 2_000)
        #expect(rig.sent == ["100: free to 2", "105: free to 2", "140: free to 3"])
        #expect(rig.time(of: .closeSocket) == 140)
        #expect(rig.time(of: .exit) == 140)
    }

    @Test("if raftd dies without a last will, the guard closes the socket and exits at once")
    func nothing() {
        var rig = story(LastWill())
        #expect(rig.happens(.daemonDied) == [.closeSocket, .exit])
    }

    @Test(
        "after raftd dies, the guard kills the service and releases the lease once all processes are gone"
    )
    func command() {
        var rig = story(runsCommand: true)
        #expect(rig.happens(.daemonDied) == [.killAll])
        rig.passes(to: 103)
        rig.happens(.taskEnded(.command, .signal(9)))
        rig.happens(.descendantsGone)
        rig.passes(to: 2_000)
        #expect(rig.sent == ["103: free to 2", "108: free to 2", "143: free to 3"])
    }

    @Test("the last will does not release the lease while any process of the service is alive")
    func survivor() {
        var rig = story(runsCommand: true)
        rig.happens(.daemonDied)
        rig.happens(.taskEnded(.command, .signal(9)))
        rig.passes(to: 2_000)
        #expect(rig.sent == ["140: wait to 2", "145: wait to 2", "180: wait to 3"])
        #expect(rig.time(of: .exit) == 1_000)
    }

    @Test(
        "the last will does not release a lease that was reported to a client until that lease expires"
    )
    func told() {
        var rig = story(.example(freeFrom: 104))
        rig.happens(.daemonDied)
        rig.passes(to: 2_000)
        #expect(rig.sent == ["100: wait to 2", "105: free to 2", "140: free to 3"])
    }

    @Test("a new last will replaces the previous one, and an empty last will revokes it")
    func revoked() {
        var rig = story()
        rig.ordered(.lastWill(LastWill()))
        rig.happens(.daemonDied)
        rig.passes(to: 2_000)
        #expect(rig.sent == [])
        rig = self.story()
        rig.ordered(
            .lastWill(
                LastWill([
                    LastWill.Message(
                        to: Array("9".utf8), after: [.zero],
                        versions: [LastWill.Version(Array("new".utf8), requiresServiceEnd: false)])
                ])))
        rig.happens(.daemonDied)
        rig.passes(to: 2_000)
        #expect(rig.sent == ["100: new to 9"])
    }

    @Test("orders that arrive after raftd has died are ignored")
    func after() {
        var rig = story()
        rig.happens(.daemonDied)
        #expect(rig.ordered(.start(Term(9), leaseUntil: instant(9_000))) == [])
        rig.ordered(.lastWill(LastWill()))
        rig.passes(to: 2_000)
        #expect(rig.sent.count == 3)
    }

    @Test(
        "after a quit order, the guard lets the service exit gracefully and then sends the last will"
    )
    func quit() {
        var rig = GuardStory()
        rig.ordered(.lastWill(.example()))
        rig.runs(until: 300)
        #expect(rig.ordered(.quit) == [.terminateAll])
        rig.passes(to: 15)
        rig.happens(.taskEnded(.command, .status(0)))
        rig.happens(.descendantsGone)
        rig.passes(to: 2_000)
        #expect(rig.sent == ["15: free to 2", "20: free to 2", "55: free to 3"])
        #expect(rig.time(of: .exit) == 55)
    }

    @Test("after a quit order, a service that does not exit is killed before its lease expires")
    func quitKills() {
        var rig = GuardStory()
        rig.runs(until: 300)
        rig.ordered(.quit)
        rig.passes(to: 291)
        #expect(rig.time(of: .killAll) == 290)
    }

    @Test("the guard delays the last will by up to 100 ms to wait for the cleanup")
    func cleanup() {
        var rig = GuardStory(GuardPlan(hasCleanup: true))
        rig.ordered(.lastWill(.example()))
        rig.runs(until: 10_000)
        rig.happens(.daemonDied)
        rig.happens(.taskEnded(.command, .signal(9)))
        #expect(
            rig.happens(.descendantsGone)
                == [.report(.cleaning(Term(7))), .spawn(.cleanup, Term(7))])
        rig.passes(to: 60)
        rig.happens(.taskEnded(.cleanup, .status(0)))
        #expect(rig.sent == ["60: free to 2"])
        var slow = GuardStory(GuardPlan(hasCleanup: true))
        slow.ordered(.lastWill(.example()))
        slow.runs(until: 10_000)
        slow.happens(.daemonDied)
        slow.passes(to: 101)
        #expect(slow.sent == ["100: wait to 2"])
    }

    @Test("the guard exits within a second of raftd's death, even if processes survive SIGKILL")
    func bounded() {
        var rig = story(runsCommand: true)
        rig.happens(.daemonDied)
        rig.passes(to: 5_000)
        #expect(rig.time(of: .exit) == 1_000)
    }

    @Test("an idle guard has no deadline")
    func asleep() {
        #expect(story().subject.deadline == nil)
    }
}
