import Raft
import Testing

@testable import RaftGuard

/// Tests of a guard whose service is a systemd unit.
@Suite struct UnitTests {
    private var rig = GuardRig(GuardPlan(service: .units))

    init() {
        #expect(
            rig.order(.start(Term(7), leaseUntil: instant(600_000))) == [
                .unit(.openGate(Term(7))), .report(.activating(Term(7))),
                .unit(.sendRequest(.start)),
            ])
        #expect(reportStatus(.active) == [.report(.started(Term(7), process: 0))])
    }

    /// Makes systemd signal a change, and reply to the resulting query with this status.
    @discardableResult
    private mutating func reportStatus(
        _ state: UnitStatus.UnitRunState, hasJob: Bool = false, restarts: UInt32 = 0,
        isShuttingDown: Bool = false
    ) -> [GuardAction] {
        var status = UnitStatus("app.service", state, hasJob: hasJob)
        status.restarts = restarts
        if rig.timeline.last?.action != .unit(.sendRequest(.start)) {
            rig.handle(.unit(.changed))
        }
        return rig.handle(.unit(.replied([status], isShuttingDown: isShuttingDown)))
    }

    private var isStopping: Bool { rig.time(of: .unit(.shutGate)) != nil }

    private mutating func startWithCheck() {
        rig = GuardRig(
            GuardPlan(check: HealthCheckPlan(), plannedGrace: .seconds(500), service: .units))
        rig.order(.start(Term(7), leaseUntil: instant(600_000)))
    }

    /// Advances time to `end`, and makes every health check fail at once.
    private mutating func failChecks(until end: UInt64) {
        while rig.now < end {
            rig.advance(to: rig.now + 1_000)
            guard rig.timeline.last == .init(at: rig.now, action: .spawn(.check, Term(7))) else {
                continue
            }
            rig.handle(.taskEnded(.check, .status(1)))
        }
    }

    @Test(
        "the health check's grace period begins each time that the unit becomes active",
        arguments: [false, true])
    mutating func gracePeriodStart(isRestart: Bool) {
        startWithCheck()
        if isRestart { reportStatus(.active) }
        reportStatus(.changing, hasJob: true)
        failChecks(until: 40_000)
        reportStatus(.active)
        failChecks(until: 62_000)
        #expect(rig.time(of: .spawn(.check, Term(7))) == 41_000)
        #expect(rig.time(of: .unit(.shutGate)) == 52_000)
        #expect(rig.time(of: .unit(.kill)) == 62_000)
    }

    @Test(
        "a paused guard runs no health checks and does not restart a stopped unit until it is resumed"
    )
    mutating func pausedGuard() {
        startWithCheck()
        reportStatus(.active)
        rig.order(.pause(true))
        failChecks(until: 20_000)
        #expect(reportStatus(.inactive) == [.report(.activating(Term(7)))])
        #expect(rig.time(of: .spawn(.check, Term(7))) == nil)
        // The query that follows this signal is still pending when the pause ends.
        rig.handle(.unit(.changed))
        rig.order(.pause(false))
        #expect(reportStatus(.inactive) == [.unit(.sendRequest(.start))])
        reportStatus(.active)
        failChecks(until: 35_000)
        #expect(rig.time(of: .unit(.shutGate)) == 32_000)
    }

    @Test(
        "a paused guard still kills the unit when the lease ends, and does not restart it"
    )
    mutating func leaseEndDuringPause() {
        rig.order(.pause(true))
        rig.advance(to: 600_000)
        #expect(rig.time(of: .unit(.kill)) == 599_990)
        reportStatus(.inactive)
        rig.handle(.unit(.killed(isEmpty: true)))
        rig.handle(.descendantsGone)
        #expect(
            rig.order(.start(Term(8), leaseUntil: instant(700_000))) == [
                .unit(.openGate(Term(8))), .report(.activating(Term(8))),
                .unit(.sendRequest(.queryStatus)),
            ])
    }

    @Test("a manual restart of the unit does not count as an exit of the service")
    mutating func manualRestart() {
        #expect(reportStatus(.inactive, hasJob: true) == [.report(.activating(Term(7)))])
        #expect(!isStopping)
        reportStatus(.inactive)
        #expect(isStopping)
    }

    @Test(
        "the third restart of a unit within a minute counts as an exit of the service",
        arguments: [(29_000, true), (31_000, false)] as [(UInt64, Bool)])
    mutating func thirdRestart(pause: UInt64, isExit: Bool) {
        for count in 0..<3 as Range<UInt32> {
            #expect(!isStopping)
            rig.advance(to: rig.now + pause)
            reportStatus(.awaitingRestart, restarts: count)
            if !isStopping { reportStatus(.active, restarts: count + 1) }
        }
        #expect(isStopping == isExit)
    }

    @Test("the third consecutive start timeout of a unit counts as an exit of the service")
    mutating func thirdStartTimeout() {
        for count in 0..<3 as Range<UInt32> {
            #expect(!isStopping)
            reportStatus(.changing, hasJob: true, restarts: count)
            rig.freeze(until: rig.now + 90_000)
            reportStatus(.awaitingRestart, restarts: count)
        }
        #expect(rig.time(of: .report(.deactivating)) == 270_000)
    }

    @Test(
        "the guard keeps waiting for a unit that must finish its ExecStop=, and does not report it as stuck"
    )
    mutating func slowStopCommand() {
        rig.order(.stop(by: instant(100)))
        var status = UnitStatus("app.service", .changing, hasJob: true)
        status.isSpared = true
        rig.handle(.unit(.replied([status])))
        rig.advance(to: 5_000)
        #expect(rig.subject.isBusy)
        #expect(rig.time(of: .report(.lingers(Term(7)))) == nil)
        #expect(rig.subject.run?.hasStopTimedOut == false)
    }

    @Test("a unit restart that systemd has queued but not yet run is not counted twice")
    mutating func queuedRestart() {
        reportStatus(.active, restarts: 1)
        reportStatus(.awaitingRestart, hasJob: true, restarts: 2)
        #expect(!isStopping)
    }

    @Test(
        "a unit that systemd kills after its TimeoutStopSec= is reported as killed",
        arguments: [nil, "exit-code", "timeout"])
    mutating func stopTimeout(failure: String?) {
        rig.order(.stop(by: instant(100_000)))
        var status = UnitStatus("app.service", .inactive)
        status.failure = failure
        rig.handle(.unit(.replied([status])))
        rig.handle(.unit(.killed(isEmpty: true)))
        var end = CommandEnd(.status(0), because: .ordered)
        end.hasStopTimedOut = failure == "timeout"
        #expect(rig.handle(.descendantsGone) == [.report(.ended(Term(7), end))])
    }

    @Test("a unit that stops because the machine is shutting down is reported with that reason")
    mutating func stopAtShutdown() {
        reportStatus(.inactive, isShuttingDown: true)
        reportStatus(.inactive)
        rig.handle(.unit(.killed(isEmpty: true)))
        let cause = "was stopped, because the machine shuts down"
        #expect(
            rig.handle(.descendantsGone)
                == [
                    .report(
                        .ended(Term(7), CommandEnd(.status(0), because: .shutdown, cause: cause)))
                ])
    }

    @Test(
        "a killed unit counts as gone only when it is inactive and its control group is empty"
    )
    mutating func killedUnit() {
        #expect(
            rig.handle(.daemonDied) == [
                .unit(.kill), .killAll, .unit(.sendRequest(.stop(resets: true))),
            ])
        rig.handle(.unit(.killed(isEmpty: true)))
        rig.handle(.descendantsGone)
        #expect(rig.subject.isBusy)
        rig.advance(to: 6)
        #expect(rig.timeline.filter { $0.action == .unit(.kill) }.map(\.at) == [0, 2, 4, 6])
        #expect(reportStatus(.inactive) == [.unit(.kill)])
        #expect(rig.handle(.unit(.killed(isEmpty: false))) == [])
        #expect(rig.handle(.unit(.killed(isEmpty: true))) == [.killAll, .unit(.finish)])
        rig.handle(.descendantsGone)
        #expect(!rig.subject.isBusy)
    }

    @Test("the advice to read a stopped unit's journal quotes a name with a backslash")
    mutating func escapedName() {
        rig.handle(.unit(.changed))
        let status = UnitStatus(#"my\x2dapp.service"#, .inactive, hasJob: false)
        rig.handle(.unit(.replied([status], isShuttingDown: false)))
        #expect(rig.subject.run?.endCause.hasSuffix(#"journalctl -u 'my\x2dapp.service'"#) == true)
    }

    @Test(
        "an outdated status reply from systemd is not taken as proof that the unit has stopped"
    )
    mutating func staleReply() {
        rig.handle(.unit(.changed))
        rig.order(.stop(by: instant(100)))
        #expect(reportStatus(.inactive) == [.unit(.sendRequest(.stop(resets: true)))])
    }
}
