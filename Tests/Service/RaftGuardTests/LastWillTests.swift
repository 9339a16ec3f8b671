import Raft
import Testing

@testable import RaftGuard

@Suite("What the guard process does when raftd dies or quits")
struct LastWillTests {
    /// Returns a guard that has this last will, at 100 ms.
    private func makeRig(_ will: LastWill = .example(), runsCommand: Bool = false) -> GuardRig {
        var rig = GuardRig()
        rig.order(.lastWill(will))
        if runsCommand { rig.startService(leaseUntil: 10_000) }
        rig.advance(to: 100)
        #expect(rig.sent == [])
        return rig
    }

    @Test(
        "after raftd dies, the guard sends the last will on schedule, and then closes the socket and exits"
    )
    func times() {
        var rig = makeRig()
        rig.handle(.daemonDied)
        rig.advance(to: 2_000)
        #expect(rig.sent == ["100: free to 2", "105: free to 2", "140: free to 3"])
        #expect(rig.time(of: .closeSocket) == 140)
        #expect(rig.time(of: .exit) == 140)
    }

    @Test("if raftd dies without a last will, the guard closes the socket and exits at once")
    func nothing() {
        var rig = makeRig(LastWill())
        #expect(rig.handle(.daemonDied) == [.closeSocket, .exit])
    }

    @Test(
        "after raftd dies, the guard kills the service and releases the lease once all processes are gone"
    )
    func command() {
        var rig = makeRig(runsCommand: true)
        #expect(rig.handle(.daemonDied) == [.killAll])
        rig.advance(to: 103)
        rig.handle(.taskEnded(.command, .signal(9)))
        rig.handle(.descendantsGone)
        rig.advance(to: 2_000)
        #expect(rig.sent == ["103: free to 2", "108: free to 2", "143: free to 3"])
    }

    @Test(
        "raftd's last-will datagram does not release the lease while any process of the service is alive"
    )
    func survivor() {
        var rig = makeRig(runsCommand: true)
        rig.handle(.daemonDied)
        rig.handle(.taskEnded(.command, .signal(9)))
        rig.advance(to: 2_000)
        #expect(rig.sent == ["140: wait to 2", "145: wait to 2", "180: wait to 3"])
        #expect(rig.timeline.count { $0.action == .closeSocket } == 1)
        #expect(rig.time(of: .exit) == 1_000)
    }

    @Test(
        "raftd's last-will datagram does not cut short a lease that was promised to a client"
    )
    func reportedLease() {
        var rig = makeRig(.example(freeFrom: 104))
        rig.handle(.daemonDied)
        rig.advance(to: 2_000)
        #expect(rig.sent == ["100: wait to 2", "105: free to 2", "140: free to 3"])
    }

    @Test("a new last will replaces the previous one, and an empty last will revokes it")
    func revoked() {
        var rig = makeRig()
        rig.order(.lastWill(LastWill()))
        rig.handle(.daemonDied)
        rig.advance(to: 2_000)
        #expect(rig.sent == [])
        rig = self.makeRig()
        rig.order(
            .lastWill(
                LastWill([
                    LastWill.Message(
                        to: Array("9".utf8), after: [.zero],
                        alternatives: [
                            LastWill.ConditionalDatagram(
                                Array("new".utf8), requiresServiceEnd: false)
                        ])
                ])))
        rig.handle(.daemonDied)
        rig.advance(to: 2_000)
        #expect(rig.sent == ["100: new to 9"])
    }

    @Test("orders that arrive after raftd has died are ignored")
    func after() {
        var rig = makeRig()
        rig.handle(.daemonDied)
        #expect(rig.order(.start(Term(9), leaseUntil: instant(9_000))) == [])
        rig.order(.lastWill(LastWill()))
        rig.advance(to: 2_000)
        #expect(rig.sent.count == 3)
    }

    @Test(
        "after a quit order, the guard lets the service exit gracefully and then sends the last will"
    )
    func quit() {
        var rig = GuardRig()
        rig.order(.lastWill(.example()))
        rig.startService(leaseUntil: 300)
        #expect(rig.order(.quit) == [.terminateAll])
        rig.advance(to: 15)
        rig.handle(.taskEnded(.command, .status(0)))
        rig.handle(.descendantsGone)
        rig.handle(.daemonDied)  // raftd's exit must not restart the last will.
        rig.advance(to: 2_000)
        #expect(rig.sent == ["15: free to 2", "20: free to 2", "55: free to 3"])
        #expect(rig.time(of: .exit) == 55)
    }

    @Test("after a quit order, a service that does not exit is killed before its lease expires")
    func quitKills() {
        var rig = GuardRig()
        rig.startService(leaseUntil: 300)
        rig.order(.quit)
        rig.advance(to: 291)
        #expect(rig.time(of: .killAll) == 290)
    }

    @Test("the guard delays the last will by up to 100 ms to wait for the cleanup")
    func cleanup() {
        var rig = GuardRig(GuardPlan(hasCleanup: true))
        rig.order(.lastWill(.example()))
        rig.startService(leaseUntil: 10_000)
        rig.handle(.daemonDied)
        rig.handle(.taskEnded(.command, .signal(9)))
        #expect(
            rig.handle(.descendantsGone)
                == [.report(.cleaning(Term(7))), .spawn(.cleanup, Term(7))])
        rig.advance(to: 60)
        rig.handle(.taskEnded(.cleanup, .status(0)))
        #expect(rig.sent == ["60: free to 2"])
        var slow = GuardRig(GuardPlan(hasCleanup: true))
        slow.order(.lastWill(.example()))
        slow.startService(leaseUntil: 10_000)
        slow.handle(.daemonDied)
        slow.advance(to: 101)
        #expect(slow.sent == ["100: wait to 2"])
    }

    @Test("the guard exits within a second of raftd's death, even if processes survive SIGKILL")
    func bounded() {
        var rig = makeRig(runsCommand: true)
        rig.handle(.daemonDied)
        rig.advance(to: 5_000)
        #expect(rig.time(of: .exit) == 1_000)
    }

    @Test("an idle guard has no deadline")
    func asleep() {
        #expect(makeRig().subject.deadline == nil)
    }

    @Test("a process that could not be killed keeps the lease in use, unless it was a standby's")
    func refusedKill() {
        for isStandby in [false, true] {
            var rig = makeRig()
            rig.order(isStandby ? .standBy(run: 1) : .start(Term(7), leaseUntil: instant(9_000)))
            rig.handle(.spawned(.command, process: 812))
            rig.handle(.daemonDied)
            rig.handle(.killRefused(process: 813, errno: 1))
            rig.handle(.descendantsGone)
            rig.advance(to: 2_000)
            #expect(rig.sent.last == (isStandby ? "140: free to 3" : "140: wait to 3"))
        }
    }
}
