import Raft
import Testing

@testable import RaftGuard

@Suite("How the guard stops its service")
struct CommandTests {
    private func end(_ exit: ProcessEnd?, _ reason: CommandEnd.Reason) -> GuardAction {
        .report(.ended(Term(7), CommandEnd(exit, because: reason)))
    }

    @Test("the service gets SIGTERM 60 ms and SIGKILL 10 ms before the lease expires")
    func leaseEnds() {
        var rig = GuardStory()
        rig.runs(until: 300)
        rig.passes(to: 291)
        #expect(rig.time(of: .terminateAll) == 240)
        #expect(rig.time(of: .killAll) == 290)
    }

    @Test("a lease extension postpones SIGTERM and SIGKILL, and an outdated extension is ignored")
    func extensions() {
        var rig = GuardStory()
        rig.runs(until: 300)
        rig.ordered(.extend(until: instant(400)))
        rig.ordered(.extend(until: instant(350)))
        rig.passes(to: 391)
        #expect(rig.time(of: .terminateAll) == 340)
        #expect(rig.time(of: .killAll) == 390)
    }

    @Test("once lease expiry has triggered SIGTERM, an extension does not postpone SIGKILL")
    func lateExtension() {
        var rig = GuardStory()
        rig.runs(until: 300)
        rig.passes(to: 250)
        #expect(rig.ordered(.extend(until: instant(500))) == [])
        rig.passes(to: 300)
        #expect(rig.time(of: .killAll) == 290)
    }

    @Test("a stop order sends SIGTERM at once and SIGKILL after the grace period")
    func graceful() {
        var rig = GuardStory()
        rig.runs(until: 300)
        #expect(rig.ordered(.stop(by: instant(200))) == [.terminateAll])
        rig.passes(to: 201)
        #expect(rig.time(of: .killAll) == 200)
    }

    @Test(
        "SIGKILL is sent by the end of the lease despite a longer grace period, and no later order postpones it"
    )
    func graceAndLease() {
        var rig = GuardStory()
        rig.runs(until: 300)
        rig.ordered(.stop(by: instant(9_000)))
        rig.passes(to: 290)
        #expect(rig.time(of: .killAll) == 290)
        var other = GuardStory()
        other.runs(until: 300)
        other.ordered(.stop(by: instant(200)))
        other.ordered(.stop(by: instant(250)))
        other.passes(to: 250)
        #expect(other.time(of: .killAll) == 200)
    }

    @Test("lease extensions let the grace period last longer than one lease")
    func leaseDuringGrace() {
        var rig = GuardStory()
        rig.runs(until: 300)
        rig.ordered(.stop(by: instant(900)))
        for time in stride(from: UInt64(100), to: 900, by: 100) {
            rig.passes(to: time)
            rig.ordered(.extend(until: instant(time + 300)))
        }
        rig.passes(to: 900)
        #expect(rig.time(of: .killAll) == 900)
    }

    @Test("the service's end is reported only once all its processes are gone")
    func descendants() {
        var rig = GuardStory()
        rig.runs(until: 300)
        #expect(rig.happens(.taskEnded(.command, .status(3))) == [.killAll])
        #expect(rig.subject.isBusy)
        #expect(rig.happens(.descendantsGone) == [end(.status(3), .itself)])
        #expect(!rig.subject.isBusy)
        #expect(rig.subject.deadline == nil)
    }

    @Test("surviving processes are killed repeatedly, with a backoff")
    func again() {
        var rig = GuardStory()
        rig.runs(until: 300)
        rig.happens(.taskEnded(.command, .status(3)))
        rig.passes(to: 31)
        #expect(rig.deeds.filter { $0.action == .killAll }.map(\.at) == [0, 2, 6, 14, 30])
        rig.passes(to: 10_000)
        #expect((15...20).contains(rig.deeds.count { $0.action == .killAll }))
    }

    @Test("a process that survives SIGKILL for a second is reported once")
    func lingering() {
        var rig = GuardStory()
        rig.runs(until: 300)
        rig.happens(.taskEnded(.command, .status(3)))
        rig.passes(to: 10_000)
        #expect(rig.time(of: .report(.lingers(Term(7)))) == 1_022)
        #expect(rig.deeds.count { $0.action == .report(.lingers(Term(7))) } == 1)
        #expect(rig.happens(.descendantsGone) == [end(.status(3), .itself)])
    }

    @Test(
        "the guard reports whether the service exited by itself, or was stopped by lease expiry or by an order"
    )
    func reasons() {
        for (reason, prepare) in [
            (CommandEnd.Reason.lease, { $0.passes(to: 295) }),
            (.ordered, { $0.ordered(.stop(by: instant(100))) }),
            (.itself, { _ in }),
        ] as [(CommandEnd.Reason, (inout GuardStory) -> Void)] {
            var rig = GuardStory()
            rig.runs(until: 300)
            prepare(&rig)
            rig.happens(.taskEnded(.command, .signal(15)))
            #expect(rig.happens(.descendantsGone) == [end(.signal(15), reason)])
        }
    }

    @Test("the service is not started if the lease is about to expire")
    func tooLate() {
        var rig = GuardStory()
        rig.passes(to: 241)
        #expect(
            rig.ordered(.start(Term(7), leaseUntil: instant(300))) == [end(nil, .lease)])
        #expect(!rig.subject.isBusy)
    }

    @Test("a second start order is ignored until all processes of the service are gone")
    func onlyOne() {
        var rig = GuardStory()
        rig.runs(until: 300)
        #expect(rig.ordered(.start(Term(8), leaseUntil: instant(900))) == [])
        rig.happens(.taskEnded(.command, .status(0)))
        #expect(rig.ordered(.start(Term(8), leaseUntil: instant(900))) == [])
        rig.happens(.descendantsGone)
        #expect(
            rig.ordered(.start(Term(8), leaseUntil: instant(900)))
                == [.spawn(.command, Term(8))])
    }

    @Test("a failure to start the service is reported with its errno")
    func cannotStart() {
        var rig = GuardStory()
        rig.ordered(.start(Term(7), leaseUntil: instant(300)))
        #expect(
            rig.happens(.spawnFailed(.command, errno: 13))
                == [.report(.cannotStart(Term(7), errno: 13))])
        #expect(!rig.subject.isBusy)
    }

    @Test("a process that the guard is not permitted to kill is reported")
    func refused() {
        var rig = GuardStory()
        rig.runs(until: 300)
        #expect(
            rig.happens(.killRefused(process: 900, errno: 1))
                == [.report(.cannotEnd(process: 900, errno: 1))])
    }
}
