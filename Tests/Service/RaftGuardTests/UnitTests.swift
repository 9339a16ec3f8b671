import Raft
import Testing

@testable import RaftGuard

@Suite struct UnitTests {
    private var story = GuardStory(GuardPlan(service: .units))

    init() {
        #expect(
            story.ordered(.start(Term(7), leaseUntil: instant(600_000))) == [
                .unit(.openGate(Term(7))), .report(.activating(Term(7))), .unit(.ask(.start)),
            ])
        #expect(sees(.active) == [.report(.started(Term(7), process: 0))])
    }

    /// systemd says that something has changed, and answers the question that follows.
    @discardableResult
    private mutating func sees(
        _ state: UnitStatus.State, hasJob: Bool = false, restarts: UInt32 = 0,
        isShuttingDown: Bool = false
    ) -> [GuardAction] {
        var status = UnitStatus("app.service", state, hasJob: hasJob)
        status.restarts = restarts
        if story.deeds.last?.action != .unit(.ask(.start)) { story.happens(.unit(.changed)) }
        return story.happens(.unit(.answered([status], isShuttingDown: isShuttingDown)))
    }

    private var isStopping: Bool { story.time(of: .unit(.shutGate)) != nil }

    @Test mutating func aRestartByHandIsNoExit() {
        #expect(sees(.inactive, hasJob: true) == [.report(.activating(Term(7)))])
        #expect(!isStopping)
        sees(.inactive)
        #expect(isStopping)
    }

    @Test(arguments: [(29_000, true), (31_000, false)] as [(UInt64, Bool)])
    mutating func theThirdRestartWithinAMinuteIsAnExit(pause: UInt64, isExit: Bool) {
        for count in 0..<3 as Range<UInt32> {
            #expect(!isStopping)
            story.passes(to: story.now + pause)
            sees(.awaitingRestart, restarts: count)
            if !isStopping { sees(.active, restarts: count + 1) }
        }
        #expect(isStopping == isExit)
    }

    @Test mutating func aRestartWhoseJobIsQueuedCountsOnce() {
        sees(.active, restarts: 1)
        sees(.awaitingRestart, hasJob: true, restarts: 2)
        #expect(!isStopping)
    }

    @Test mutating func aStopDuringTheShutdownIsNoExit() {
        sees(.inactive, isShuttingDown: true)
        sees(.inactive)
        story.happens(.unit(.killed(isEmpty: true)))
        let cause = "was stopped, because the machine shuts down"
        #expect(
            story.happens(.descendantsGone)
                == [
                    .report(
                        .ended(Term(7), CommandEnd(.status(0), because: .shutdown, cause: cause)))
                ])
    }

    @Test mutating func aKilledUnitIsGoneOnlyWhenItIsInactiveAndEmptyAfterThat() {
        #expect(
            story.happens(.daemonDied) == [
                .unit(.kill), .killAll, .unit(.ask(.stop(resets: true))),
            ])
        story.happens(.unit(.killed(isEmpty: true)))
        story.happens(.descendantsGone)
        #expect(story.subject.isBusy)
        story.passes(to: 6)
        #expect(story.deeds.filter { $0.action == .unit(.kill) }.map(\.at) == [0, 2, 4, 6])
        #expect(sees(.inactive) == [.unit(.kill)])
        #expect(story.happens(.unit(.killed(isEmpty: false))) == [])
        #expect(story.happens(.unit(.killed(isEmpty: true))) == [.killAll, .unit(.finish)])
        story.happens(.descendantsGone)
        #expect(!story.subject.isBusy)
    }

    @Test mutating func anAnswerFromBeforeTheGateWasShutDoesNotCount() {
        story.happens(.unit(.changed))
        story.ordered(.stop(by: instant(100)))
        #expect(sees(.inactive) == [.unit(.ask(.stop(resets: true)))])
    }
}
