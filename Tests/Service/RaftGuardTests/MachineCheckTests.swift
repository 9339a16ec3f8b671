import Raft
import Testing

@testable import RaftGuard

/// Tests of the health check that runs on every peer, with or without a lease (`--check-on all`).
@Suite struct MachineCheckTests {
    /// Returns a guard that holds the floating address, and whose first health check is still
    /// running.
    private func holder() -> GuardStory {
        var rig = GuardStory(
            GuardPlan(check: HealthCheckPlan(), service: .nothing, holdsAddress: true))
        #expect(rig.ordered(.checkMachine(true)) == [.spawn(.check, .zero)])
        rig.ordered(.start(Term(7), leaseUntil: instant(60_000)))
        rig.happens(.addressHeld(isNew: true))
        return rig
    }

    @Test(
        "with --check-on all, slow checks start at a fixed rate, and the guard only reports their failures"
    )
    func slowChecksKeepTheirRateAndTheirFailuresEndNothing() {
        var rig = holder()
        for count in UInt32(1)...4 {
            rig.passes(to: UInt64(count) * 1_000 - 300)
            #expect(
                rig.happens(.taskEnded(.check, .status(7)))
                    == [.report(.checked(.failing(inARow: count, .ended(.status(7)))))])
        }
        let starts = rig.deeds.filter { $0.action == .spawn(.check, Term(7)) }
        #expect(starts.map(\.at) == [1_000, 2_000, 3_000])
    }

    @Test(
        "a health check that is killed by a hand-over is not reported, and the next check runs on schedule"
    )
    func aCheckThatAHandOverKillsDoesNotCountAndTheNextOneComes() {
        var rig = holder()
        rig.ordered(.stop(by: instant(100)))
        #expect(rig.happens(.taskEnded(.check, .signal(9))) == [])
        rig.happens(.descendantsGone)
        rig.passes(to: 1_000)
        #expect(rig.deeds.last == .init(at: 1_000, action: .spawn(.check, .zero)))
    }

    @Test("the guard kills a running health check before it exits")
    func noCheckOutlivesTheGuard() {
        var rig = GuardStory(GuardPlan(check: HealthCheckPlan()))
        rig.ordered(.checkMachine(true))
        #expect(rig.happens(.daemonDied) == [.kill(.check), .closeSocket, .exit])
    }

    @Test(
        "the order to turn machine checks on or off survives encoding and decoding",
        arguments: [GuardOrder.checkMachine(true), .checkMachine(false)])
    func theOrderSurvivesItsLine(order: GuardOrder) {
        #expect(GuardOrder(line: order.line[...]) == order)
    }
}
