import Raft
import Testing

@testable import RaftGuard

@Suite("How the guard stops its service")
struct CommandTests {
    private func end(_ exit: ProcessEnd?, _ reason: CommandEnd.RunEndReason) -> GuardAction {
        .report(.ended(Term(7), CommandEnd(exit, because: reason)))
    }

    @Test("the service gets SIGTERM 60 ms and SIGKILL 10 ms before the lease expires")
    func leaseEnds() {
        var rig = GuardRig()
        rig.startService(leaseUntil: 300)
        rig.advance(to: 291)
        #expect(rig.time(of: .terminateAll) == 240)
        #expect(rig.time(of: .killAll) == 290)
    }

    @Test("a lease extension postpones SIGTERM and SIGKILL, and an outdated extension is ignored")
    func extensions() {
        var rig = GuardRig()
        rig.startService(leaseUntil: 300)
        rig.order(.extend(until: instant(400)))
        rig.order(.extend(until: instant(350)))
        rig.advance(to: 391)
        #expect(rig.time(of: .terminateAll) == 340)
        #expect(rig.time(of: .killAll) == 390)
    }

    @Test("once lease expiry has triggered SIGTERM, an extension does not postpone SIGKILL")
    func lateExtension() {
        var rig = GuardRig()
        rig.startService(leaseUntil: 300)
        rig.advance(to: 250)
        #expect(rig.order(.extend(until: instant(500))) == [])
        rig.advance(to: 300)
        #expect(rig.time(of: .killAll) == 290)
    }

    @Test("a stop order sends SIGTERM at once and SIGKILL after the grace period")
    func graceful() {
        var rig = GuardRig()
        rig.startService(leaseUntil: 300)
        #expect(rig.order(.stop(by: instant(200))) == [.terminateAll])
        rig.advance(to: 201)
        #expect(rig.time(of: .killAll) == 200)
    }

    @Test(
        "neither a long grace period nor a second stop order postpones SIGKILL"
    )
    func graceAndLease() {
        var rig = GuardRig()
        rig.startService(leaseUntil: 300)
        rig.order(.stop(by: instant(9_000)))
        rig.advance(to: 290)
        #expect(rig.time(of: .killAll) == 290)
        var other = GuardRig()
        other.startService(leaseUntil: 300)
        other.order(.stop(by: instant(200)))
        other.order(.stop(by: instant(250)))
        other.advance(to: 250)
        #expect(other.time(of: .killAll) == 200)
    }

    @Test("a stopping service gets its whole grace period if the lease keeps being extended")
    func leaseDuringGrace() {
        var rig = GuardRig()
        rig.startService(leaseUntil: 300)
        rig.order(.stop(by: instant(900)))
        for time in stride(from: UInt64(100), to: 900, by: 100) {
            rig.advance(to: time)
            rig.order(.extend(until: instant(time + 300)))
        }
        rig.advance(to: 900)
        #expect(rig.time(of: .killAll) == 900)
    }

    @Test("the service's end is reported only once all its processes are gone")
    func descendants() {
        var rig = GuardRig()
        rig.startService(leaseUntil: 300)
        #expect(rig.handle(.taskEnded(.command, .status(3))) == [.killAll])
        #expect(rig.subject.isBusy)
        #expect(rig.handle(.descendantsGone) == [end(.status(3), .itself)])
        #expect(!rig.subject.isBusy)
        #expect(rig.subject.deadline == nil)
    }

    @Test("surviving processes are killed repeatedly, with a backoff")
    func again() {
        var rig = GuardRig()
        rig.startService(leaseUntil: 300)
        rig.handle(.taskEnded(.command, .status(3)))
        rig.advance(to: 31)
        #expect(rig.timeline.filter { $0.action == .killAll }.map(\.at) == [0, 2, 6, 14, 30])
        rig.advance(to: 10_000)
        #expect((15...20).contains(rig.timeline.count { $0.action == .killAll }))
    }

    @Test("a process that survives SIGKILL for a second is reported once")
    func lingering() {
        var rig = GuardRig()
        rig.startService(leaseUntil: 300)
        rig.handle(.taskEnded(.command, .status(3)))
        rig.advance(to: 10_000)
        #expect(rig.time(of: .report(.lingers(Term(7)))) == 1_022)
        #expect(rig.timeline.count { $0.action == .report(.lingers(Term(7))) } == 1)
        #expect(rig.handle(.descendantsGone) == [end(.status(3), .itself)])
    }

    @Test(
        "the guard reports whether the service exited by itself, or was stopped by lease expiry or by an order"
    )
    func reasons() {
        for (reason, prepare) in [
            (CommandEnd.RunEndReason.lease, { $0.advance(to: 295) }),
            (.ordered, { $0.order(.stop(by: instant(100))) }),
            (.itself, { _ in }),
        ] as [(CommandEnd.RunEndReason, (inout GuardRig) -> Void)] {
            var rig = GuardRig()
            rig.startService(leaseUntil: 300)
            prepare(&rig)
            rig.handle(.taskEnded(.command, .signal(15)))
            #expect(rig.handle(.descendantsGone) == [end(.signal(15), reason)])
        }
    }

    @Test("the service is not started if the lease is about to expire")
    func tooLate() {
        var rig = GuardRig()
        rig.advance(to: 241)
        #expect(
            rig.order(.start(Term(7), leaseUntil: instant(300))) == [end(nil, .lease)])
        #expect(!rig.subject.isBusy)
    }

    @Test("a second start order is ignored until all processes of the service are gone")
    func onlyOne() {
        var rig = GuardRig()
        rig.startService(leaseUntil: 300)
        #expect(rig.order(.start(Term(8), leaseUntil: instant(900))) == [])
        rig.handle(.taskEnded(.command, .status(0)))
        #expect(rig.order(.start(Term(8), leaseUntil: instant(900))) == [])
        rig.handle(.descendantsGone)
        #expect(
            rig.order(.start(Term(8), leaseUntil: instant(900)))
                == [.spawn(.command, Term(8))])
    }

    @Test("a failure to start the service is reported with its errno")
    func cannotStart() {
        var rig = GuardRig()
        rig.order(.start(Term(7), leaseUntil: instant(300)))
        #expect(
            rig.handle(.spawnFailed(.command, errno: 13))
                == [.report(.cannotStart(Term(7), errno: 13))])
        #expect(!rig.subject.isBusy)
    }

    @Test("a process that the guard is not permitted to kill is reported")
    func refused() {
        var rig = GuardRig()
        rig.startService(leaseUntil: 300)
        #expect(
            rig.handle(.killRefused(process: 900, errno: 1))
                == [.report(.cannotEnd(process: 900, errno: 1))])
    }

    @Test("orders that arrive while the command is being spawned take effect once it runs")
    func ordersDuringStart() {
        var rig = GuardRig()
        rig.order(.start(Term(7), leaseUntil: instant(300)))
        rig.order(.extend(until: instant(900)))
        rig.order(.stop(by: instant(500)))
        #expect(rig.handle(.spawned(.check, process: 811)) == [])
        #expect(
            rig.handle(.spawned(.command, process: 812))
                == [.report(.started(Term(7), process: 812)), .terminateAll])
        rig.order(.stop(by: instant(400)))
        rig.advance(to: 400)
        #expect(rig.killAllTimes == [400], "the earlier of the two stop orders applies")
    }

    @Test("the end of the service is described with what ended it")
    func descriptions() {
        typealias Case = (GuardPlan.ServiceKind, ProcessEnd?, CommandEnd.RunEndReason, String)
        let cases: [Case] = [
            (.command, .status(3), .itself, "exited with status 3"),
            (.command, .status(0), .ordered, "exited with status 0 (SIGTERM sent)"),
            (
                .command, .signal(9), .lease,
                "was ended by signal 9 (SIGTERM sent: lease not renewed)"
            ),
            (.command, .status(1), .check, "exited with status 1 (SIGTERM sent: its check failed)"),
            (.units, nil, .lease, "was not started: its lease was about to end"),
            (.units, .status(0), .ordered, "was stopped"),
            (.units, .signal(9), .lease, "was killed (lease not renewed)"),
            (.nothing, .status(0), .check, "was released (its check failed)"),
        ]
        for (service, exit, reason, text) in cases {
            let plan = GuardPlan(service: service)
            #expect(CommandEnd(exit, because: reason).description(under: plan) == text)
        }
        let explained = CommandEnd(nil, because: .address, cause: "was ended: no eth0")
        #expect(explained.description(under: GuardPlan()) == "was ended: no eth0")
    }
}
