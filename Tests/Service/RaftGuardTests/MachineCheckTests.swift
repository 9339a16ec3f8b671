import Raft
import Testing

@testable import RaftGuard

/// Tests of the health check that runs on every peer, with or without a lease (`--check-on all`).
@Suite struct MachineCheckTests {
    /// Returns a guard that holds the floating address, and whose first health check is still
    /// running.
    private func holder(_ check: HealthCheckPlan = HealthCheckPlan()) -> GuardRig {
        var rig = GuardRig(GuardPlan(check: check, service: .nothing, holdsAddress: true))
        #expect(rig.order(.checkMachine(true)) == [.spawn(.check, .zero)])
        rig.order(.start(Term(7), leaseUntil: instant(60_000)))
        rig.handle(.addressHeld(isNew: true))
        return rig
    }

    @Test(
        "with --check-on all, health checks start at a fixed rate even if they are slow and fail"
    )
    func fixedRate() {
        var rig = holder()
        rig.handle(.taskEnded(.check, .status(0)))
        for count in UInt32(1)...4 {
            rig.advance(to: UInt64(count) * 1_000 + 700)
            #expect(
                rig.handle(.taskEnded(.check, .status(7)))
                    == [.report(.checked(.failing(inARow: count, .ended(.status(7)))))])
        }
        let starts = rig.timeline.filter { $0.action == .spawn(.check, Term(7)) }
        #expect(starts.map(\.at) == [1_000, 2_000, 3_000, 4_000])
    }

    @Test(
        "a health check that is killed during a leadership hand-over does not count as a failure"
    )
    func killedByHandOver() {
        var rig = holder()
        rig.order(.stop(by: instant(100)))
        #expect(rig.handle(.taskEnded(.check, .signal(9))) == [])
        rig.handle(.descendantsGone)
        rig.advance(to: 1_000)
        #expect(rig.timeline.last == .init(at: 1_000, action: .spawn(.check, .zero)))
    }

    @Test("the guard kills a running health check before it exits")
    func killedAtExit() {
        var rig = GuardRig(GuardPlan(check: HealthCheckPlan()))
        rig.order(.checkMachine(true))
        #expect(rig.handle(.daemonDied) == [.kill(.check), .closeSocket, .exit])
    }

    @Test(
        "the order to run health checks on every peer survives encoding and decoding",
        arguments: [GuardOrder.checkMachine(true), .checkMachine(false)])
    func orderCoding(order: GuardOrder) {
        #expect(GuardOrder(line: order.line[...]) == order)
    }

    @Test("each way in which a check of the machine ends is reported, and stops nothing")
    func outcomes() {
        func failed(_ failure: TaskFailure) -> GuardAction {
            .report(.checked(.failing(inARow: 1, failure)))
        }
        let cases: [(at: UInt64, GuardInput, [GuardAction])] = [
            (0, .taskEnded(.check, .status(0)), [.report(.checked(.passing))]),
            (0, .spawnFailed(.check, errno: 2), [failed(.couldNotStart(errno: 2))]),
            (1_000, .clockAdvanced, [.kill(.check), failed(.tookTooLong)]),
            (0, .order(.checkMachine(false)), [.kill(.check)]),
        ]
        for (time, input, expected) in cases {
            var rig = GuardRig(GuardPlan(check: HealthCheckPlan()))
            rig.order(.checkMachine(true))
            rig.advance(to: max(time, 1) - 1)
            rig.freeze(until: time)
            #expect(rig.handle(input) == expected)
            #expect(rig.order(.checkMachine(false)) == [] && rig.subject.deadline == nil)
        }
    }

    @Test("failures during a pause and its start period are reported, but not counted")
    func observedFailures() {
        var rig = GuardRig(GuardPlan(check: HealthCheckPlan(startupGrace: .seconds(2))))
        rig.order(.pause(true))
        rig.order(.checkMachine(true))
        for (second, count) in zip(UInt64(0)..., [0, 0, 0, 0, 0, 1, 2] as [UInt32]) {
            rig.advance(to: second * 1_000)
            #expect(
                rig.handle(.taskEnded(.check, .status(7)))
                    == [.report(.checked(.failing(inARow: count, .ended(.status(7)))))])
            if second == 3 { rig.order(.pause(false)) }
        }
    }

    @Test("a check that hangs since the pause does not delay the first one afterwards")
    func hangingAtResume() {
        var rig = holder()
        rig.order(.pause(true))
        rig.advance(to: 500)
        #expect(rig.order(.pause(false)) == [.kill(.check)])
        #expect(rig.handle(.taskEnded(.check, .signal(9))) == [.spawn(.check, Term(7))])
        // The extra check hangs too.
        rig.advance(to: 1_500)
        #expect(rig.timeline.contains(.init(at: 1_500, action: .kill(.check))))
        #expect(rig.handle(.taskEnded(.check, .signal(9))) == [.spawn(.check, Term(7))])
    }

    /// Returns a guard that checks every 5 s, and whose first check after `resume` is running.
    private func resumed(grace: Duration) -> GuardRig {
        var rig = holder(HealthCheckPlan(interval: .seconds(5), startupGrace: grace))
        rig.order(.pause(true))
        rig.handle(.taskEnded(.check, .status(7)))
        #expect(rig.order(.pause(false)) == [.spawn(.check, Term(7))])
        return rig
    }

    @Test(
        "after resume, the check is repeated quickly for 2 s and then every second, and those failures are ignored"
    )
    func extraFailures() {
        var rig = resumed(grace: .zero)
        let extras = Array(stride(from: UInt64(0), to: 2_000, by: 200)) + [2_800, 3_800, 4_800]
        for time in extras {
            rig.advance(to: time)
            #expect(rig.handle(.taskEnded(.check, .status(7))) == [])
        }
        rig.advance(to: 5_000)
        let starts = rig.timeline.filter { $0.action == .spawn(.check, Term(7)) }
        #expect(starts.map(\.at) == extras + [5_000])
        #expect(
            rig.handle(.taskEnded(.check, .status(7)))
                == [.report(.checked(.failing(inARow: 1, .ended(.status(7)))))])
    }

    @Test("an early pass after resume is reported, but does not end the start period")
    func extraPass() {
        var rig = resumed(grace: .seconds(10))
        #expect(rig.handle(.taskEnded(.check, .status(0))) == [.report(.checked(.passing))])
        rig.advance(to: 5_000)
        #expect(
            rig.handle(.taskEnded(.check, .status(7)))
                == [.report(.checked(.uncounted(.ended(.status(7)))))])
    }

    @Test("a check that runs as root is off during a pause", arguments: [false, true])
    func pause(isPausedFirst: Bool) {
        var check = HealthCheckPlan()
        check.runsAsRoot = true
        var rig = GuardRig(GuardPlan(check: check))
        rig.order(.pause(isPausedFirst))
        rig.order(.checkMachine(true))
        if !isPausedFirst {
            rig.handle(.taskEnded(.check, .status(0)))
            rig.order(.pause(true))
        }
        rig.advance(to: 5_000)
        rig.order(.pause(false))
        rig.advance(to: 6_000)
        let starts = rig.timeline.filter { $0.action == .spawn(.check, .zero) }
        #expect(starts.map(\.at) == (isPausedFirst ? [6_000] : [0, 6_000]))
    }
}
