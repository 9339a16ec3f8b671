import Raft
import Testing

@testable import RaftGuard

@Suite struct MachineCheckTests {
    /// A guard that holds the address, while its first check runs.
    private func holder() -> GuardStory {
        var story = GuardStory(
            GuardPlan(check: HealthCheckPlan(), service: .nothing, holdsAddress: true))
        #expect(story.ordered(.checkMachine(true)) == [.spawn(.check, .zero)])
        story.ordered(.start(Term(7), leaseUntil: instant(60_000)))
        story.happens(.addressHeld(isNew: true))
        return story
    }

    @Test func slowChecksKeepTheirRateAndTheirFailuresEndNothing() {
        var story = holder()
        for count in UInt32(1)...4 {
            story.passes(to: UInt64(count) * 1_000 - 300)
            #expect(
                story.happens(.taskEnded(.check, .status(7)))
                    == [.report(.checked(.failing(inARow: count, .ended(.status(7)))))])
        }
        let starts = story.deeds.filter { $0.action == .spawn(.check, Term(7)) }
        #expect(starts.map(\.at) == [1_000, 2_000, 3_000])
    }

    @Test func aCheckThatAHandOverKillsDoesNotCountAndTheNextOneComes() {
        var story = holder()
        story.ordered(.stop(by: instant(100)))
        #expect(story.happens(.taskEnded(.check, .signal(9))) == [])
        story.happens(.descendantsGone)
        story.passes(to: 1_000)
        #expect(story.deeds.last == .init(at: 1_000, action: .spawn(.check, .zero)))
    }

    @Test func noCheckOutlivesTheGuard() {
        var story = GuardStory(GuardPlan(check: HealthCheckPlan()))
        story.ordered(.checkMachine(true))
        #expect(story.happens(.daemonDied) == [.kill(.check), .closeSocket, .exit])
    }

    @Test(arguments: [GuardOrder.checkMachine(true), .checkMachine(false)])
    func theOrderSurvivesItsLine(order: GuardOrder) {
        #expect(GuardOrder(line: order.line[...]) == order)
    }
}
