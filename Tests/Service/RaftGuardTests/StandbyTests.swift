import Raft
import Testing

@testable import RaftGuard

@Suite("A guard runs a standby without a lease, until it is ordered to lead")
struct StandbyTests {
    private let cleanup = GuardAction.spawn(.cleanup, Term(6))

    private func standingBy(_ plan: GuardPlan = GuardPlan()) -> GuardStory {
        var story = GuardStory(plan)
        story.ordered(.lastWill(.example()))
        #expect(story.ordered(.standBy(run: 9)) == [.spawnStandby(run: 9)])
        #expect(
            story.happens(.spawned(.command, process: 812))
                == [.report(.started(.zero, process: 812))])
        return story
    }

    @Test("the orders for a standby survive the channel")
    func lines() {
        for order in [GuardOrder.standBy(run: 9), .lead(Term(7), leaseUntil: instant(300))] {
            #expect(GuardOrder(line: order.line[...]) == order)
        }
    }

    @Test("a standby gets no check and no clean-up, and is looked at once a second")
    func unchecked() {
        var story = standingBy(GuardPlan(hasCleanup: true, check: HealthCheckPlan()))
        let count = story.deeds.count
        story.passes(to: 3_000)
        #expect(
            story.deeds.dropFirst(count).map(\.action) == [
                .findSuspendedProcess, .findSuspendedProcess, .findSuspendedProcess,
            ])
        story.happens(.taskEnded(.command, .status(3)))
        #expect(
            story.happens(.descendantsGone)
                == [.report(.ended(.zero, CommandEnd(.status(3), because: .itself)))])
    }

    @Test("after the order to lead, the command has its check, its lease and its clean-up")
    func leads() {
        var story = standingBy(GuardPlan(hasCleanup: true, check: HealthCheckPlan()))
        story.passes(to: 500)
        #expect(
            story.ordered(.lead(Term(7), leaseUntil: instant(2_000)))
                == [.report(.started(Term(7), process: 812))])
        story.passes(to: 1_940)
        #expect(story.time(of: .spawn(.check, Term(7))) == 1_500)
        #expect(story.time(of: .terminateAll) == 1_890)
        #expect(story.time(of: .killAll) == 1_940)
        #expect(story.happens(.descendantsGone).last == .spawn(.cleanup, Term(7)))
    }

    @Test("the guard confirms no lease that is about to end, and none for a standby that has ended")
    func unconfirmed() {
        var late = standingBy()
        #expect(late.ordered(.lead(Term(7), leaseUntil: instant(60))) == [.terminateAll])
        var ended = standingBy()
        ended.happens(.taskEnded(.command, .status(1)))
        #expect(ended.ordered(.lead(Term(7), leaseUntil: instant(300))) == [])
        ended.happens(.descendantsGone)
        #expect(ended.ordered(.lead(Term(7), leaseUntil: instant(300))) == [])
    }

    @Test("a dead daemon's standby is killed, and the will does not wait for it")
    func will() {
        var story = standingBy()
        #expect(story.happens(.daemonDied).first == .killAll)
        #expect(story.sent == ["0: free to 2"])
    }

    @Test("if the command ends after the will was sent, the will is sent again and frees the lease")
    func laterWill() {
        var story = standingBy()
        story.ordered(.lead(Term(7), leaseUntil: instant(300)))
        var endless = story
        story.happens(.daemonDied)
        story.passes(to: 90)
        story.happens(.descendantsGone)
        story.passes(to: 1_000)
        #expect(
            story.sent == [
                "40: wait to 2", "45: wait to 2", "80: wait to 3", "90: free to 2", "95: free to 2",
                "130: free to 3",
            ])
        #expect(story.time(of: .exit) == 130)
        endless.happens(.daemonDied)
        endless.passes(to: 1_000)
        #expect(endless.time(of: .closeSocket) == 300)
    }

    @Test("a failed clean-up is repeated beside a standby, which gets no lease meanwhile")
    func repeated() {
        var story = standingBy(GuardPlan(hasCleanup: true))
        #expect(story.ordered(.cleanUp(after: Term(6))) == [cleanup])
        #expect(story.ordered(.lead(Term(7), leaseUntil: instant(300))) == [])
        story.passes(to: 10_000)
        #expect(story.time(of: .kill(.cleanup)) == 10_000)
        #expect(
            story.happens(.taskEnded(.cleanup, .signal(9))) == [
                .report(.cleanupFailed(.tookTooLong)),
                .report(.cleanupRetryEnded(hasSucceeded: false)),
            ])
        #expect(story.ordered(.cleanUp(after: Term(6))) == [cleanup])
        #expect(
            story.happens(.taskEnded(.cleanup, .status(0)))
                == [.report(.cleanupRetryEnded(hasSucceeded: true))])
        #expect(story.killedOutright == [])
    }

    @Test("the daemon kills a command whose guard hangs only after it has given it a lease")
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
