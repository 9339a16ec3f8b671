import Raft
import Testing

@testable import RaftGuard

@Suite("A guard runs a standby without a lease, until it is ordered to lead")
struct StandbyTests {
    private let cleanup = GuardAction.spawn(.cleanup, Term(6))

    private func standingBy(_ plan: GuardPlan = GuardPlan()) -> GuardStory {
        var rig = GuardStory(plan)
        rig.ordered(.lastWill(.example()))
        #expect(rig.ordered(.standBy(run: 9)) == [.spawnStandby(run: 9)])
        #expect(
            rig.happens(.spawned(.command, process: 812))
                == [.report(.started(.zero, process: 812))])
        return rig
    }

    @Test("the standBy and lead orders survive encoding and decoding")
    func lines() {
        for order in [GuardOrder.standBy(run: 9), .lead(Term(7), leaseUntil: instant(300))] {
            #expect(GuardOrder(line: order.line[...]) == order)
        }
    }

    @Test(
        "the guard runs no health check or cleanup for a standby, but polls every second whether it is suspended"
    )
    func unchecked() {
        var rig = standingBy(GuardPlan(hasCleanup: true, check: HealthCheckPlan()))
        let count = rig.deeds.count
        rig.passes(to: 3_000)
        #expect(
            rig.deeds.dropFirst(count).map(\.action) == [
                .findSuspendedProcess, .findSuspendedProcess, .findSuspendedProcess,
            ])
        rig.happens(.taskEnded(.command, .status(3)))
        #expect(
            rig.happens(.descendantsGone)
                == [.report(.ended(.zero, CommandEnd(.status(3), because: .itself)))])
    }

    @Test(
        "a promoted standby gets health checks, is stopped at the end of its lease, and is cleaned up"
    )
    func leads() {
        var rig = standingBy(GuardPlan(hasCleanup: true, check: HealthCheckPlan()))
        rig.passes(to: 500)
        #expect(
            rig.ordered(.lead(Term(7), leaseUntil: instant(2_000)))
                == [.report(.started(Term(7), process: 812))])
        rig.passes(to: 1_940)
        #expect(rig.time(of: .spawn(.check, Term(7))) == 1_500)
        #expect(rig.time(of: .terminateAll) == 1_890)
        #expect(rig.time(of: .killAll) == 1_940)
        #expect(rig.happens(.descendantsGone).last == .spawn(.cleanup, Term(7)))
    }

    @Test(
        "the guard does not promote a standby if the lease is about to end or the standby has exited"
    )
    func unconfirmed() {
        var late = standingBy()
        #expect(late.ordered(.lead(Term(7), leaseUntil: instant(60))) == [.terminateAll])
        var ended = standingBy()
        ended.happens(.taskEnded(.command, .status(1)))
        #expect(ended.ordered(.lead(Term(7), leaseUntil: instant(300))) == [])
        ended.happens(.descendantsGone)
        #expect(ended.ordered(.lead(Term(7), leaseUntil: instant(300))) == [])
    }

    @Test("when raftd dies, the guard kills the standby and sends the last will without waiting")
    func will() {
        var rig = standingBy()
        #expect(rig.happens(.daemonDied).first == .killAll)
        #expect(rig.sent == ["0: free to 2"])
    }

    @Test(
        "if the service ends after the last will was sent, the guard sends it again to release the lease"
    )
    func laterWill() {
        var rig = standingBy()
        rig.ordered(.lead(Term(7), leaseUntil: instant(300)))
        var endless = rig
        rig.happens(.daemonDied)
        rig.passes(to: 90)
        rig.happens(.descendantsGone)
        rig.passes(to: 1_000)
        #expect(
            rig.sent == [
                "40: wait to 2", "45: wait to 2", "80: wait to 3", "90: free to 2", "95: free to 2",
                "130: free to 3",
            ])
        #expect(rig.time(of: .exit) == 130)
        endless.happens(.daemonDied)
        endless.passes(to: 1_000)
        #expect(endless.time(of: .closeSocket) == 300)
    }

    @Test(
        "the guard retries a failed cleanup while a standby runs, and does not promote the standby meanwhile"
    )
    func repeated() {
        var rig = standingBy(GuardPlan(hasCleanup: true))
        #expect(rig.ordered(.cleanUp(after: Term(6))) == [cleanup])
        #expect(rig.ordered(.lead(Term(7), leaseUntil: instant(300))) == [])
        rig.passes(to: 10_000)
        #expect(rig.time(of: .kill(.cleanup)) == 10_000)
        #expect(
            rig.happens(.taskEnded(.cleanup, .signal(9))) == [
                .report(.cleanupFailed(.tookTooLong)),
                .report(.cleanupRetryEnded(hasSucceeded: false)),
            ])
        #expect(rig.ordered(.cleanUp(after: Term(6))) == [cleanup])
        #expect(
            rig.happens(.taskEnded(.cleanup, .status(0)))
                == [.report(.cleanupRetryEnded(hasSucceeded: true))])
        #expect(rig.killedOutright == [])
    }

    @Test(
        "if the guard hangs, raftd kills a standby only if the standby was promoted and its lease is ending"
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
}
