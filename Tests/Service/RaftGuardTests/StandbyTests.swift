import Raft
import Testing

@testable import RaftGuard

@Suite("A guard runs a standby without a lease, until it is ordered to lead")
struct StandbyTests {
    private let cleanup = GuardAction.spawn(.cleanup, Term(6))

    private func standingBy(_ plan: GuardPlan = GuardPlan()) -> GuardRig {
        var rig = GuardRig(plan)
        rig.order(.lastWill(.example()))
        #expect(rig.order(.standBy(run: 9)) == [.spawnStandby(run: 9)])
        #expect(
            rig.handle(.spawned(.command, process: 812))
                == [.report(.started(.zero, process: 812))])
        return rig
    }

    @Test("the orders to start and to promote a standby survive encoding and decoding")
    func lines() {
        for order in [GuardOrder.standBy(run: 9), .lead(Term(7), leaseUntil: instant(300))] {
            #expect(GuardOrder(line: order.line[...]) == order)
        }
    }

    @Test(
        "the guard runs no health check or cleanup for a standby process"
    )
    func unchecked() {
        var rig = standingBy(GuardPlan(hasCleanup: true, check: HealthCheckPlan()))
        let count = rig.timeline.count
        rig.advance(to: 3_000)
        #expect(
            rig.timeline.dropFirst(count).map(\.action) == [
                .findSuspendedProcess, .findSuspendedProcess, .findSuspendedProcess,
            ])
        rig.handle(.taskEnded(.command, .status(3)))
        #expect(
            rig.handle(.descendantsGone)
                == [.report(.ended(.zero, CommandEnd(.status(3), because: .itself)))])
    }

    @Test(
        "a promoted standby is supervised like an ordinary service"
    )
    func leads() {
        var rig = standingBy(GuardPlan(hasCleanup: true, check: HealthCheckPlan()))
        rig.advance(to: 500)
        #expect(
            rig.order(.lead(Term(7), leaseUntil: instant(2_000)))
                == [.report(.started(Term(7), process: 812))])
        #expect(rig.order(.standBy(run: 10)) == [])
        #expect(rig.order(.lead(Term(8), leaseUntil: instant(9_000))) == [])
        rig.advance(to: 1_940)
        #expect(rig.time(of: .spawn(.check, Term(7))) == 1_500)
        #expect(rig.time(of: .terminateAll) == 1_890)
        #expect(rig.time(of: .killAll) == 1_940)
        #expect(rig.handle(.descendantsGone).last == .spawn(.cleanup, Term(7)))
    }

    @Test(
        "the guard does not promote a standby if the lease is about to end or the standby has exited"
    )
    func unconfirmed() {
        var late = standingBy()
        #expect(late.order(.lead(Term(7), leaseUntil: instant(60))) == [.terminateAll])
        var ended = standingBy()
        ended.handle(.taskEnded(.command, .status(1)))
        #expect(ended.order(.lead(Term(7), leaseUntil: instant(300))) == [])
        ended.handle(.descendantsGone)
        #expect(ended.order(.lead(Term(7), leaseUntil: instant(300))) == [])
    }

    @Test(
        "when raftd dies, the guard kills the standby and notifies the peers without waiting for its exit"
    )
    func will() {
        var rig = standingBy()
        #expect(rig.handle(.daemonDied).first == .killAll)
        #expect(rig.sent == ["0: free to 2"])
    }

    @Test(
        "if a promoted standby exits after raftd's last-will datagram, the guard resends the notice to release the lease"
    )
    func laterWill() {
        var rig = standingBy()
        rig.order(.lead(Term(7), leaseUntil: instant(300)))
        var endless = rig
        rig.handle(.daemonDied)
        rig.advance(to: 90)
        rig.handle(.descendantsGone)
        rig.advance(to: 1_000)
        #expect(
            rig.sent == [
                "40: wait to 2", "45: wait to 2", "80: wait to 3", "90: free to 2", "95: free to 2",
                "130: free to 3",
            ])
        #expect(rig.time(of: .exit) == 130)
        endless.handle(.daemonDied)
        endless.advance(to: 1_000)
        #expect(endless.time(of: .closeSocket) == 300)
    }

    @Test(
        "the guard retries a failed cleanup while a standby runs, and does not promote the standby meanwhile"
    )
    func repeated() {
        var rig = standingBy(GuardPlan(hasCleanup: true))
        #expect(rig.order(.cleanUp(after: Term(6))) == [cleanup])
        #expect(rig.order(.lead(Term(7), leaseUntil: instant(300))) == [])
        rig.advance(to: 10_000)
        #expect(rig.time(of: .kill(.cleanup)) == 10_000)
        #expect(
            rig.handle(.taskEnded(.cleanup, .signal(9))) == [
                .report(.cleanupFailed(.tookTooLong)),
                .report(.cleanupRetryEnded(hasSucceeded: false)),
            ])
        #expect(rig.order(.cleanUp(after: Term(6))) == [cleanup])
        #expect(
            rig.handle(.taskEnded(.cleanup, .status(0)))
                == [.report(.cleanupRetryEnded(hasSucceeded: true))])
        #expect(rig.killAllTimes == [])
    }

    @Test(
        "if the guard hangs, raftd kills a promoted standby at lease expiry, but spares an unpromoted one"
    )
    func watchdog() {
        var supervisor = GuardSupervisor(GuardPlan(), at: .zero)
        let lead = GuardOrder.lead(Term(7), leaseUntil: instant(300))
        _ = supervisor.handle(.report(.ready), at: .zero)
        #expect(supervisor.handle(.order(lead), at: .zero) == [])
        _ = supervisor.handle(.order(.standBy(run: 9)), at: .zero)
        _ = supervisor.handle(.report(.started(.zero, process: 812)), at: .zero)
        #expect(supervisor.deadline == nil)
        #expect(supervisor.handle(.order(lead), at: .zero) == [.sendOrder(lead)])
        #expect(supervisor.handle(.clockAdvanced, at: instant(295)) == [.killCommand])
    }

    @Test("when raftd quits, a standby gets 50 ms to stop")
    func quit() {
        var rig = standingBy()
        rig.order(.quit)
        rig.advance(to: 50)
        #expect(rig.killAllTimes == [50])
    }

    @Test("a standby that is promoted during a pause is not checked")
    func promotedDuringPause() {
        var rig = standingBy(GuardPlan(check: HealthCheckPlan()))
        rig.order(.pause(true))
        rig.order(.lead(Term(7), leaseUntil: instant(9_000)))
        rig.advance(to: 3_000)
        #expect(rig.time(of: .spawn(.check, Term(7))) == nil)
    }

    @Test("a cleanup that has failed during a standby gets a last attempt after raftd has died")
    func lastAttempt() {
        let cases: [(GuardInput, hasSucceeded: Bool)] = [
            (.taskEnded(.cleanup, .status(0)), true), (.taskEnded(.cleanup, .status(1)), false),
            (.spawnFailed(.cleanup, errno: 12), false),
        ]
        for (outcome, hasSucceeded) in cases {
            var rig = standingBy(GuardPlan(hasCleanup: true))
            rig.order(.cleanUp(after: Term(6)))
            #expect(rig.order(.cleanUp(after: Term(6))) == [] && rig.subject.isRetryingCleanup)
            #expect(
                rig.handle(outcome).last == .report(.cleanupRetryEnded(hasSucceeded: hasSucceeded)))
            rig.handle(.daemonDied)
            #expect(rig.handle(.descendantsGone).contains(cleanup) != hasSucceeded)
        }
    }
}
