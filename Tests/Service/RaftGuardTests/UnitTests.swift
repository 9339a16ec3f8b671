import Raft
import Testing

@testable import RaftGuard

/// Tests of a guard whose service is a systemd unit.
@Suite struct UnitTests {
    private var story = GuardStory(GuardPlan(service: .units))

    init() {
        #expect(
            story.ordered(.start(Term(7), leaseUntil: instant(600_000))) == [
                .unit(.openGate(Term(7))), .report(.activating(Term(7))),
                .unit(.sendRequest(.start)),
            ])
        #expect(sees(.active) == [.report(.started(Term(7), process: 0))])
    }

    /// Makes systemd signal a change, and reply to the resulting query with this status.
    @discardableResult
    private mutating func sees(
        _ state: UnitStatus.State, hasJob: Bool = false, restarts: UInt32 = 0,
        isShuttingDown: Bool = false
    ) -> [GuardAction] {
        var status = UnitStatus("app.service", state, hasJob: hasJob)
        status.restarts = restarts
        if story.deeds.last?.action != .unit(.sendRequest(.start)) {
            story.happens(.unit(.changed))
        }
        return story.happens(.unit(.replied([status], isShuttingDown: isShuttingDown)))
    }

    private var isStopping: Bool { story.time(of: .unit(.shutGate)) != nil }

    private mutating func startsWithCheck() {
        story = GuardStory(
            GuardPlan(check: HealthCheckPlan(), plannedGrace: .seconds(500), service: .units))
        story.ordered(.start(Term(7), leaseUntil: instant(600_000)))
    }

    /// Advances time to `end`, and makes every health check fail at once.
    private mutating func failsChecks(until end: UInt64) {
        while story.now < end {
            story.passes(to: story.now + 1_000)
            guard story.deeds.last == .init(at: story.now, action: .spawn(.check, Term(7))) else {
                continue
            }
            story.happens(.taskEnded(.check, .status(1)))
        }
    }

    @Test(
        "the health check's grace period begins each time that the unit becomes active",
        arguments: [false, true])
    mutating func theGraceOfTheCheckBeginsWheneverTheUnitBecomesActive(isRestart: Bool) {
        startsWithCheck()
        if isRestart { sees(.active) }
        sees(.changing, hasJob: true)
        failsChecks(until: 40_000)
        sees(.active)
        failsChecks(until: 62_000)
        #expect(story.time(of: .spawn(.check, Term(7))) == 41_000)
        #expect(story.time(of: .unit(.shutGate)) == 52_000)
        #expect(story.time(of: .unit(.kill)) == 62_000)
    }

    @Test(
        "a paused guard runs no health checks and does not restart a stopped unit until it is resumed"
    )
    mutating func aPausedGuardNeitherChecksNorMissesItsUnitUntilItResumes() {
        startsWithCheck()
        sees(.active)
        story.ordered(.pause(true))
        failsChecks(until: 20_000)
        #expect(sees(.inactive) == [.report(.activating(Term(7)))])
        #expect(story.time(of: .spawn(.check, Term(7))) == nil)
        // The query that follows this signal is still pending when the pause ends.
        story.happens(.unit(.changed))
        story.ordered(.pause(false))
        #expect(sees(.inactive) == [.unit(.sendRequest(.start))])
        sees(.active)
        failsChecks(until: 35_000)
        #expect(story.time(of: .unit(.shutGate)) == 32_000)
    }

    @Test(
        "a paused guard still kills the unit when the lease ends, and does not start it under the next lease"
    )
    mutating func aPausedGuardKillsAtTheEndOfTheLeaseAndStartsNothingWithTheNext() {
        story.ordered(.pause(true))
        story.passes(to: 600_000)
        #expect(story.time(of: .unit(.kill)) == 599_990)
        sees(.inactive)
        story.happens(.unit(.killed(isEmpty: true)))
        story.happens(.descendantsGone)
        #expect(
            story.ordered(.start(Term(8), leaseUntil: instant(700_000))) == [
                .unit(.openGate(Term(8))), .report(.activating(Term(8))),
                .unit(.sendRequest(.queryStatus)),
            ])
    }

    @Test("a manual restart of the unit does not count as an exit of the service")
    mutating func aRestartByHandIsNoExit() {
        #expect(sees(.inactive, hasJob: true) == [.report(.activating(Term(7)))])
        #expect(!isStopping)
        sees(.inactive)
        #expect(isStopping)
    }

    @Test(
        "the third restart of a unit within a minute counts as an exit of the service",
        arguments: [(29_000, true), (31_000, false)] as [(UInt64, Bool)])
    mutating func theThirdRestartWithinAMinuteIsAnExit(pause: UInt64, isExit: Bool) {
        for count in 0..<3 as Range<UInt32> {
            #expect(!isStopping)
            story.passes(to: story.now + pause)
            sees(.awaitingRestart, restarts: count)
            if !isStopping { sees(.active, restarts: count + 1) }
        }
        #expect(isStopping == isExit)
    }

    @Test("the third consecutive start timeout of a unit counts as an exit of the service")
    mutating func theThirdStartInARowThatTimesOutIsAnExit() {
        for count in 0..<3 as Range<UInt32> {
            #expect(!isStopping)
            sees(.changing, hasJob: true, restarts: count)
            story.pauses(to: story.now + 90_000)
            sees(.awaitingRestart, restarts: count)
        }
        #expect(story.time(of: .report(.deactivating)) == 270_000)
    }

    @Test(
        "the guard keeps waiting for a unit that must finish its ExecStop=, and does not report it as stuck"
    )
    mutating func aUnitThatFinishesItsStopCommandHoldsTheHandOverUp() {
        story.ordered(.stop(by: instant(100)))
        var status = UnitStatus("app.service", .changing, hasJob: true)
        status.isSpared = true
        story.happens(.unit(.replied([status])))
        story.passes(to: 5_000)
        #expect(story.subject.isBusy)
        #expect(story.time(of: .report(.lingers(Term(7)))) == nil)
    }

    @Test("a restart whose job systemd has already queued is counted only once")
    mutating func aRestartWhoseJobIsQueuedCountsOnce() {
        sees(.active, restarts: 1)
        sees(.awaitingRestart, hasJob: true, restarts: 2)
        #expect(!isStopping)
    }

    @Test("a unit that stops because the machine is shutting down is reported with that reason")
    mutating func aStopDuringTheShutdownIsNoExit() {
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

    @Test(
        "a killed unit counts as gone only after it is inactive and its control group is then found empty"
    )
    mutating func aKilledUnitIsGoneOnlyWhenItIsInactiveAndEmptyAfterThat() {
        #expect(
            story.happens(.daemonDied) == [
                .unit(.kill), .killAll, .unit(.sendRequest(.stop(resets: true))),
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

    @Test(
        "a status that was requested before the stop order does not count as proof that the unit has stopped"
    )
    mutating func anAnswerFromBeforeTheGateWasShutDoesNotCount() {
        story.happens(.unit(.changed))
        story.ordered(.stop(by: instant(100)))
        #expect(sees(.inactive) == [.unit(.sendRequest(.stop(resets: true)))])
    }
}
