import Raft
import Testing

@testable import RaftGuard

/// Tests of the grace period in which failed health checks do not count.
///
/// The check runs every second, and its grace period is 20 s.
@Suite struct CheckGraceTests {
    /// The kinds of service that can have a health check.
    enum Kind: CaseIterable { case command, standby, unit, address }

    private var rig = GuardRig()

    private mutating func start(_ kind: Kind, keepingGrace: Bool = false) {
        let check = HealthCheckPlan(startupGrace: .seconds(20))
        let leaseEnd = instant(600_000)
        switch kind {
        case .command, .standby: rig = GuardRig(GuardPlan(check: check))
        case .unit: rig = GuardRig(GuardPlan(check: check, service: .units))
        case .address:
            rig = GuardRig(GuardPlan(check: check, service: .nothing, holdsAddress: true))
        }
        rig.order(.keepFullGracePeriod(keepingGrace))
        rig.order(kind == .standby ? .standBy(run: 1) : .start(Term(7), leaseUntil: leaseEnd))
        switch kind {
        case .command, .standby: rig.handle(.spawned(.command, process: 812))
        case .unit: showUnit(.active, process: 812)
        case .address: rig.handle(.addressHeld(isNew: true))
        }
        if kind == .standby { rig.order(.lead(Term(7), leaseUntil: leaseEnd)) }
    }

    /// Makes systemd report this state of the unit.
    private mutating func showUnit(_ state: UnitStatus.UnitRunState, process: UInt32 = 0) {
        var status = UnitStatus("app.service", state, hasJob: state == .changing)
        status.process = process
        if rig.timeline.last?.action != .unit(.sendRequest(.start)) {
            rig.handle(.unit(.changed))
        }
        rig.handle(.unit(.replied([status], isShuttingDown: false)))
    }

    /// Advances time by `count` seconds, and ends the health check of each second with this status.
    private mutating func runChecks(_ count: Int, status: UInt32) {
        for _ in 0..<count {
            rig.advance(to: rig.now + 1_000)
            rig.handle(.taskEnded(.check, .status(status)))
        }
    }

    /// The check results that the guard has reported, each with the second of its report.
    private var reports: [String] {
        rig.timeline.compactMap { deed in
            switch deed.action {
            case .report(.checked(.passing)): "\(deed.at / 1_000): pass"
            case .report(.checked(.failing(let count, _, _))): "\(deed.at / 1_000): fail \(count)"
            default: nil
            }
        }
    }

    private var isRunning: Bool { if case .running = rig.subject.phase { true } else { false } }

    @Test(
        "the first passing health check ends the grace period, so later failures count",
        arguments: Kind.allCases)
    mutating func firstPass(kind: Kind) {
        start(kind)
        runChecks(4, status: 1)
        runChecks(1, status: 0)
        runChecks(3, status: 1)
        #expect(reports == ["5: pass", "6: fail 1", "7: fail 2", "8: fail 3"])
        #expect(!isRunning)
    }

    @Test(
        "when the guard is told to keep the full grace period, a passing health check does not end it",
        arguments: Kind.allCases)
    mutating func keptGracePeriod(kind: Kind) {
        start(kind, keepingGrace: true)
        runChecks(1, status: 0)
        // `raftd` sends this order because the pass has cleared the peer's own failure.
        rig.order(.keepFullGracePeriod(false))
        runChecks(20, status: 1)
        #expect(reports == ["1: pass", "2: fail 0", "20: fail 1", "21: fail 2"])
        #expect(isRunning)
        runChecks(1, status: 1)
        #expect(!isRunning)
    }

    @Test(
        "a restarted unit gets a new grace period for its health check",
        arguments: [true, false])
    mutating func restartedUnit(staysActive: Bool) {
        start(.unit)
        runChecks(1, status: 0)
        if !staysActive { showUnit(.changing) }
        showUnit(.active, process: 813)
        runChecks(5, status: 1)
        runChecks(1, status: 0)
        runChecks(1, status: 1)
        // A unit that was not active has been reported as activating, which voids the first pass.
        let inGrace = staysActive ? ["2: fail 0"] : []
        #expect(reports == ["1: pass"] + inGrace + ["7: pass", "8: fail 1"])
    }

    @Test(
        "a health check that began before a unit restarted does not end the unit's new grace period"
    )
    mutating func checkFromBeforeRestart() {
        start(.unit)
        rig.advance(to: 1_000)
        showUnit(.changing)
        showUnit(.active, process: 813)
        rig.handle(.taskEnded(.check, .status(0)))
        runChecks(5, status: 1)
        #expect(reports == [])
    }

    @Test(
        "an order to keep the grace period applies to a running service", arguments: [true, false])
    mutating func keptLater(isOn: Bool) {
        start(.command)
        rig.order(.keepFullGracePeriod(isOn))
        runChecks(1, status: 0)
        runChecks(1, status: 1)
        #expect(reports == ["1: pass", isOn ? "2: fail 0" : "2: fail 1"])
    }

    @Test("a new grace period forgets the failures and the withdrawn order of the previous one")
    mutating func freshGracePeriod() {
        start(.unit, keepingGrace: true)
        rig.order(.keepFullGracePeriod(false))
        showUnit(.active, process: 813)
        runChecks(1, status: 0)
        runChecks(2, status: 1)
        showUnit(.active, process: 814)
        runChecks(20, status: 1)
        #expect(reports == ["1: pass", "2: fail 1", "3: fail 2", "23: fail 1"])
    }

    @Test("a check that ends during a pause is ignored", arguments: [0, 1] as [UInt32])
    mutating func endDuringPause(status: UInt32) {
        rig = GuardRig(GuardPlan(check: HealthCheckPlan(startupGrace: .zero)))
        rig.startService(leaseUntil: 600_000)
        rig.advance(to: 1_000)
        rig.order(.pause(true))
        rig.handle(.taskEnded(.check, .status(status)))
        rig.order(.pause(false))
        runChecks(1, status: 0)
        #expect(reports == ["2: pass"])
    }

    @Test("a frozen machine excuses only the check that was running at the time")
    mutating func excusedOnce() {
        start(.command)
        runChecks(1, status: 0)
        rig.advance(to: 2_000)
        rig.freeze(until: 3_000)
        rig.handle(.taskEnded(.check, .status(1)))
        runChecks(1, status: 1)
        #expect(reports == ["1: pass", "4: fail 1"])
    }
}
