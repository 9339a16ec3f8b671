import Raft
import Testing

@testable import RaftGuard

@Suite("The cleanup that runs after the service has ended")
struct CleanupTests {
    private let ended = GuardAction.report(
        .ended(Term(7), CommandEnd(.status(0), because: .itself)))

    private func afterEnd(leaseUntil: UInt64 = 1_000) -> GuardRig {
        var rig = GuardRig(GuardPlan(hasCleanup: true))
        rig.startService(leaseUntil: leaseUntil)
        rig.handle(.taskEnded(.command, .status(0)))
        #expect(
            rig.handle(.descendantsGone)
                == [.report(.cleaning(Term(7))), .spawn(.cleanup, Term(7))])
        return rig
    }

    @Test(
        "the cleanup runs once all processes are gone, and the service's end is reported after the cleanup"
    )
    func order() {
        var rig = afterEnd()
        #expect(rig.subject.isBusy)
        #expect(rig.handle(.taskEnded(.cleanup, .status(0))) == [ended])
    }

    @Test("a cleanup that fails or cannot start is reported together with the service's end")
    func failure() {
        var rig = afterEnd()
        #expect(
            rig.handle(.taskEnded(.cleanup, .status(2)))
                == [.report(.cleanupFailed(.ended(.status(2)))), ended])
        rig = afterEnd()
        #expect(
            rig.handle(.spawnFailed(.cleanup, errno: 12))
                == [.report(.cleanupFailed(.couldNotStart(errno: 12))), ended])
    }

    /// Returns a guard that has a last will, and whose cleanup has failed.
    private func afterFailure() -> GuardRig {
        var rig = afterEnd()
        rig.order(.lastWill(.example()))
        rig.handle(.taskEnded(.cleanup, .status(2)))
        return rig
    }

    @Test(
        "the service cannot start during a cleanup retry, which is killed after 10 s"
    )
    func repeated() {
        var rig = afterFailure()
        #expect(rig.order(.cleanUp(after: Term(7))) == [.spawn(.cleanup, Term(7))])
        rig.advance(to: 9_991)
        #expect(rig.killAllTimes == [0, 9_990])
        #expect(rig.order(.start(Term(8), leaseUntil: instant(20_000))) == [])
        #expect(
            rig.handle(.descendantsGone) == [.report(.cleanupRetryEnded(hasSucceeded: false))])
        rig.order(.cleanUp(after: Term(7)))
        #expect(
            rig.handle(.taskEnded(.cleanup, .status(0)))
                == [.report(.cleanupRetryEnded(hasSucceeded: true))])
        #expect(!rig.handle(.daemonDied).contains(.spawn(.cleanup, Term(7))))
    }

    @Test("an order to retry the cleanup is ignored while the service runs")
    func notWhileServiceRuns() {
        var rig = GuardRig(GuardPlan(hasCleanup: true))
        rig.startService(leaseUntil: 1_000)
        #expect(rig.order(.cleanUp(after: Term(6))) == [])
    }

    @Test(
        "after raftd dies, the guard retries a failed cleanup once, without delaying raftd's last-will datagram"
    )
    func lastAttempt() {
        var rig = afterFailure()
        #expect(rig.handle(.daemonDied).first == .spawn(.cleanup, Term(7)))
        rig.advance(to: 500)
        #expect(rig.sent == ["0: free to 2", "5: free to 2", "40: free to 3"])
        #expect(rig.time(of: .exit) == nil)
        #expect(rig.handle(.taskEnded(.cleanup, .status(2))).last == .exit)
    }

    @Test(
        "a replacement guard runs the cleanup at once, and starts no service until the cleanup has finished"
    )
    func afterLostGuard() {
        var rig = GuardRig(GuardPlan(hasCleanup: true), cleaningUpAfter: Term(6))
        #expect(rig.timeline.map(\.action) == [.spawn(.cleanup, Term(6))])
        #expect(rig.order(.start(Term(7), leaseUntil: instant(1_000))) == [])
        #expect(rig.handle(.taskEnded(.cleanup, .status(0))) == [.report(.ready)])
        rig.startService(leaseUntil: 1_000)
    }

    @Test("a replacement guard kills a hung cleanup after 10 s")
    func hangsAfterLostGuard() {
        var rig = GuardRig(GuardPlan(hasCleanup: true), cleaningUpAfter: Term(6))
        rig.advance(to: 10_000)
        #expect(rig.killAllTimes.first == 9_990)
        rig.handle(.taskEnded(.cleanup, .signal(9)))
        #expect(rig.handle(.descendantsGone) == [.report(.ready)])
    }

    @Test("a new guard with nothing to clean up reports ready immediately and only once")
    func readyAtOnce() {
        var rig = GuardRig(GuardPlan(hasCleanup: true))
        rig.handle(.clockAdvanced)
        #expect(rig.timeline.map(\.action) == [.report(.ready)])
    }

    @Test(
        "the guard stops the service early enough to run the cleanup before the lease expires"
    )
    func lease() {
        var rig = GuardRig(GuardPlan(hasCleanup: true))
        rig.startService(leaseUntil: 300)
        rig.advance(to: 241)
        #expect(rig.time(of: .terminateAll) == 190)
        #expect(rig.time(of: .killAll) == 240)
        rig.handle(.taskEnded(.command, .signal(9)))
        rig.handle(.descendantsGone)
        rig.advance(to: 289)
        #expect(rig.killAllTimes == [240])
        rig.advance(to: 291)
        #expect(rig.killAllTimes == [240, 290])
        #expect(rig.time(of: .report(.cleanupFailed(.tookTooLong))) == 290)
    }

    /// Returns a guard whose cleanup was killed at 290 ms, but has not exited yet.
    private func killedCleanup() -> GuardRig {
        var rig = GuardRig(GuardPlan(hasCleanup: true))
        rig.order(.lastWill(.example()))
        rig.startService(leaseUntil: 300)
        rig.handle(.taskEnded(.command, .status(0)))
        rig.handle(.descendantsGone)
        rig.advance(to: 290)
        return rig
    }

    @Test("the service's end is not reported until all processes of a killed cleanup are gone")
    func dying() {
        var rig = killedCleanup()
        #expect(rig.handle(.taskEnded(.cleanup, .signal(9))) == [])
        #expect(rig.subject.isBusy)
        #expect(rig.order(.start(Term(8), leaseUntil: instant(2_000))) == [])
        rig.advance(to: 295)
        #expect(rig.handle(.descendantsGone) == [ended])
        #expect(!rig.subject.isBusy)
    }

    @Test(
        "after raftd dies, the guard releases the lease only once the killed cleanup process is gone"
    )
    func will() {
        var rig = killedCleanup()
        rig.handle(.daemonDied)
        rig.advance(to: 391)
        #expect(rig.sent.first == "390: wait to 2")
        rig.handle(.descendantsGone)
        rig.advance(to: 500)
        #expect(rig.sent.dropFirst() == ["395: free to 2", "430: free to 3"])
    }

    @Test("after raftd dies, the guard kills a slow cleanup before it exits")
    func afterDeath() {
        var rig = afterEnd(leaseUntil: 3_000)
        rig.advance(to: 100)
        rig.handle(.daemonDied)
        rig.advance(to: 995)
        #expect(rig.killAllTimes.dropFirst().first == 990)
        #expect(rig.handle(.descendantsGone).last == .exit)
    }

    @Test("the cleanup is killed after 10 s, even if the lease is still valid")
    func limit() {
        var rig = afterEnd()
        for time in stride(from: UInt64(0), through: 12_000, by: 500) {
            rig.advance(to: time)
            rig.order(.extend(until: instant(time + 1_000)))
        }
        #expect(rig.killAllTimes.dropFirst().first == 10_000)
        #expect(rig.time(of: .report(.cleanupFailed(.tookTooLong))) == 10_000)
    }
}
