import Raft
import Testing

@testable import RaftGuard

@Suite("The cleanup that runs after the service has ended")
struct CleanupTests {
    private let ended = GuardAction.report(
        .ended(Term(7), CommandEnd(.status(0), because: .itself)))

    private func afterEnd(leaseUntil: UInt64 = 1_000) -> GuardStory {
        var rig = GuardStory(GuardPlan(hasCleanup: true))
        rig.runs(until: leaseUntil)
        rig.happens(.taskEnded(.command, .status(0)))
        #expect(
            rig.happens(.descendantsGone)
                == [.report(.cleaning(Term(7))), .spawn(.cleanup, Term(7))])
        return rig
    }

    @Test(
        "the cleanup runs once all processes are gone, and the service's end is reported after the cleanup"
    )
    func order() {
        var rig = afterEnd()
        #expect(rig.subject.isBusy)
        #expect(rig.happens(.taskEnded(.cleanup, .status(0))) == [ended])
    }

    @Test("a cleanup that fails or cannot start is reported together with the service's end")
    func failure() {
        var rig = afterEnd()
        #expect(
            rig.happens(.taskEnded(.cleanup, .status(2)))
                == [.report(.cleanupFailed(.ended(.status(2)))), ended])
        rig = afterEnd()
        #expect(
            rig.happens(.spawnFailed(.cleanup, errno: 12))
                == [.report(.cleanupFailed(.couldNotStart(errno: 12))), ended])
    }

    /// Returns a guard that has a last will, and whose cleanup has failed.
    private func afterFailure() -> GuardStory {
        var rig = afterEnd()
        rig.ordered(.lastWill(.example()))
        rig.happens(.taskEnded(.cleanup, .status(2)))
        return rig
    }

    @Test(
        "a cleanup retry may run for 10 s, and the service cannot start until the retry's processes are gone"
    )
    func repeated() {
        var rig = afterFailure()
        #expect(rig.ordered(.cleanUp(after: Term(7))) == [.spawn(.cleanup, Term(7))])
        rig.passes(to: 9_991)
        #expect(rig.killedOutright == [0, 9_990])
        #expect(rig.ordered(.start(Term(8), leaseUntil: instant(20_000))) == [])
        #expect(
            rig.happens(.descendantsGone) == [.report(.cleanupRetryEnded(hasSucceeded: false))])
        rig.ordered(.cleanUp(after: Term(7)))
        #expect(
            rig.happens(.taskEnded(.cleanup, .status(0)))
                == [.report(.cleanupRetryEnded(hasSucceeded: true))])
        #expect(!rig.happens(.daemonDied).contains(.spawn(.cleanup, Term(7))))
    }

    @Test("an order to retry the cleanup is ignored while the service runs")
    func notBesideCommand() {
        var rig = GuardStory(GuardPlan(hasCleanup: true))
        rig.runs(until: 1_000)
        #expect(rig.ordered(.cleanUp(after: Term(6))) == [])
    }

    @Test(
        "after raftd dies, the guard retries a failed cleanup once, without delaying the last will")
    func lastAttempt() {
        var rig = afterFailure()
        #expect(rig.happens(.daemonDied).first == .spawn(.cleanup, Term(7)))
        rig.passes(to: 500)
        #expect(rig.sent == ["0: free to 2", "5: free to 2", "40: free to 3"])
        #expect(rig.time(of: .exit) == nil)
        #expect(rig.happens(.taskEnded(.cleanup, .status(2))).last == .exit)
    }

    @Test(
        "a replacement guard runs the cleanup at once, and starts no service until the cleanup has finished"
    )
    func afterLostGuard() {
        var rig = GuardStory(GuardPlan(hasCleanup: true), cleaningUpAfter: Term(6))
        #expect(rig.deeds.map(\.action) == [.spawn(.cleanup, Term(6))])
        #expect(rig.ordered(.start(Term(7), leaseUntil: instant(1_000))) == [])
        #expect(rig.happens(.taskEnded(.cleanup, .status(0))) == [.report(.ready)])
        rig.runs(until: 1_000)
    }

    @Test("a replacement guard kills a hung cleanup after 10 s")
    func hangsAfterLostGuard() {
        var rig = GuardStory(GuardPlan(hasCleanup: true), cleaningUpAfter: Term(6))
        rig.passes(to: 10_000)
        #expect(rig.killedOutright.first == 9_990)
        rig.happens(.taskEnded(.cleanup, .signal(9)))
        #expect(rig.happens(.descendantsGone) == [.report(.ready)])
    }

    @Test("a new guard with nothing to clean up reports ready immediately and only once")
    func readyAtOnce() {
        var rig = GuardStory(GuardPlan(hasCleanup: true))
        rig.happens(.clockAdvanced)
        #expect(rig.deeds.map(\.action) == [.report(.ready)])
    }

    @Test(
        "the guard reserves the end of the lease for the cleanup, and kills the cleanup 10 ms before expiry"
    )
    func lease() {
        var rig = GuardStory(GuardPlan(hasCleanup: true))
        rig.runs(until: 300)
        rig.passes(to: 241)
        #expect(rig.time(of: .terminateAll) == 190)
        #expect(rig.time(of: .killAll) == 240)
        rig.happens(.taskEnded(.command, .signal(9)))
        rig.happens(.descendantsGone)
        rig.passes(to: 289)
        #expect(rig.killedOutright == [240])
        rig.passes(to: 291)
        #expect(rig.killedOutright == [240, 290])
        #expect(rig.time(of: .report(.cleanupFailed(.tookTooLong))) == 290)
    }

    /// Returns a guard whose cleanup was killed at 290 ms, but has not exited yet.
    private func killedCleanup() -> GuardStory {
        var rig = GuardStory(GuardPlan(hasCleanup: true))
        rig.ordered(.lastWill(.example()))
        rig.runs(until: 300)
        rig.happens(.taskEnded(.command, .status(0)))
        rig.happens(.descendantsGone)
        rig.passes(to: 290)
        return rig
    }

    @Test("the service's end is not reported until all processes of a killed cleanup are gone")
    func dying() {
        var rig = killedCleanup()
        #expect(rig.happens(.taskEnded(.cleanup, .signal(9))) == [])
        #expect(rig.subject.isBusy)
        #expect(rig.ordered(.start(Term(8), leaseUntil: instant(2_000))) == [])
        rig.passes(to: 295)
        #expect(rig.happens(.descendantsGone) == [ended])
        #expect(!rig.subject.isBusy)
    }

    @Test("the last will does not release the lease until a killed cleanup has exited")
    func will() {
        var rig = killedCleanup()
        rig.happens(.daemonDied)
        rig.passes(to: 391)
        #expect(rig.sent.first == "390: wait to 2")
        rig.happens(.descendantsGone)
        rig.passes(to: 500)
        #expect(rig.sent.dropFirst() == ["395: free to 2", "430: free to 3"])
    }

    @Test("after raftd dies, the guard kills a slow cleanup before it exits")
    func afterDeath() {
        var rig = afterEnd(leaseUntil: 3_000)
        rig.passes(to: 100)
        rig.happens(.daemonDied)
        rig.passes(to: 995)
        #expect(rig.killedOutright.dropFirst().first == 990)
        #expect(rig.happens(.descendantsGone).last == .exit)
    }

    @Test("the cleanup is killed after 10 s, even if the lease is still valid")
    func limit() {
        var rig = afterEnd()
        for time in stride(from: UInt64(0), through: 12_000, by: 500) {
            rig.passes(to: time)
            rig.ordered(.extend(until: instant(time + 1_000)))
        }
        #expect(rig.killedOutright.dropFirst().first == 10_000)
        #expect(rig.time(of: .report(.cleanupFailed(.tookTooLong))) == 10_000)
    }
}
