import Raft
import Testing

@testable import RaftGuard

/// Tests of the rule that each run of a unit has to pass the health check, if there is one.
@Suite struct UnitProofTests {
    private var rig = GuardRig()
    private var status = UnitStatus("app.service", .active)

    private mutating func start(hasCheck: Bool = true) {
        self = Self()
        status.restartDelay = .milliseconds(100)
        let check = HealthCheckPlan(startupGrace: .seconds(120))
        rig = GuardRig(GuardPlan(check: hasCheck ? check : nil, service: .units))
        rig.order(.start(Term(7), leaseUntil: instant(900_000)))
        rig.handle(.unit(.replied([status])))
    }

    @discardableResult
    private mutating func report(_ state: UnitStatus.UnitRunState) -> [GuardAction] {
        status.state = state
        rig.handle(.unit(.changed))
        return rig.handle(.unit(.replied([status])))
    }

    @discardableResult
    private mutating func passCheck() -> [GuardAction] {
        rig.advance(to: rig.now + 1_000)
        return rig.handle(.taskEnded(.check, .status(0)))
    }

    /// Lets the unit exit with 0, and systemd restart it after `delay` milliseconds.
    private mutating func exitAndRestart(delay: UInt64) {
        status.restartDelay = .milliseconds(delay)
        report(.changing)
        report(.awaitingRestart)
        guard !hasEnded else { return }
        rig.freeze(until: rig.now + delay)
        status.restarts += 1
        report(.active)
    }

    private var hasEnded: Bool { rig.time(of: .report(.deactivating)) != nil }

    private var reportedCrashes: Int {
        rig.timeline.count { if case .report(.crashed) = $0.action { true } else { false } }
    }

    @Test(
        "with RestartSec=0, a run whose end systemd has forgotten is a crash if it was brief",
        arguments: [(1_500, 1), (40_000, 0)] as [(UInt64, Int)])
    mutating func forgottenEnd(length: UInt64, crashes: Int) {
        start(hasCheck: false)
        status.restartDelay = .zero
        rig.freeze(until: rig.now + length)
        status.restarts += 1
        report(.active)
        #expect(reportedCrashes == crashes)
    }

    @Test("a restart that is over before the guard can look is reported, even without a check")
    mutating func quickRestart() {
        start(hasCheck: false)
        status.restarts += 1
        #expect(report(.active).contains(.report(.activating(Term(7)))))
    }

    @Test(
        "a run that exits with 0 before it passes its check is a crash, however long it takes",
        arguments: [(10, 100, 3), (10, 90_000, 2), (70_000, 100, 3)] as [(UInt64, UInt64, Int)])
    mutating func exitWithoutPass(length: UInt64, delay: UInt64, runs: Int) {
        start()
        for _ in 0..<runs {
            #expect(!hasEnded)
            rig.freeze(until: rig.now + length)
            exitAndRestart(delay: delay)
        }
        #expect(hasEnded)
        #expect(reportedCrashes == runs - 1)
        for case .report(.crashed(_, let end)) in rig.timeline.map(\.action) {
            #expect(end.exit == .status(0))
        }
    }

    @Test(
        "a periodic worker keeps running if it has no check, or passes its check in each run",
        arguments: [false, true])
    mutating func periodicWorker(hasCheck: Bool) {
        start(hasCheck: hasCheck)
        for _ in 0..<5 {
            if hasCheck { passCheck() }
            exitAndRestart(delay: 40_000)
        }
        #expect(!hasEnded)
        #expect(reportedCrashes == 0)
    }

    @Test("a passed check does not count for the unit's next run", arguments: [false, true])
    mutating func outdatedPass(isManualRestart: Bool) {
        start()
        passCheck()
        if isManualRestart {
            report(.changing)
            report(.active)
        } else {
            exitAndRestart(delay: 100)
        }
        exitAndRestart(delay: 100)
        #expect(reportedCrashes == 1)
    }

    @Test("a restart needs a new pass even if the guard never saw the unit inactive")
    mutating func unseenRestart() {
        start()
        passCheck()
        status.restarts = 1
        let expected: [GuardReport] = [.activating(Term(7)), .started(Term(7), process: 0)]
        #expect(report(.active) == expected.map(GuardAction.report))
        #expect(passCheck() == [.report(.checked(.passing))])
    }

    @Test(
        "a new main process is no new start unless systemd has restarted the unit",
        arguments: [true, false])
    mutating func newMainProcess(hasCheck: Bool) {
        start(hasCheck: hasCheck)
        status.process = 813
        #expect(report(.active) == [.report(.started(Term(7), process: 813))])
    }
}
