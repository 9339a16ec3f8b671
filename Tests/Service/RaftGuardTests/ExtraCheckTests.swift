import Raft
import Testing

@testable import RaftGuard

/// Tests of the extra health checks that look for the first pass after a move.
@Suite struct ExtraCheckTests {
    /// What the check does: exit at once with a status, or hang.
    enum Behavior: CaseIterable { case pass, fail, hang }

    private var rig = GuardRig()

    private mutating func startUnit(interval: Int, grace: Int = 10) {
        let check = HealthCheckPlan(interval: .seconds(interval), startupGrace: .seconds(grace))
        rig = GuardRig(GuardPlan(check: check, service: .units))
        rig.order(.start(Term(7), leaseUntil: instant(600_000)))
        rig.handle(.unit(.replied([UnitStatus("app.service", .active)])))
    }

    /// Makes a spare begin its first check at 0 ms, with an interval of 10 s.
    private mutating func startSpare() {
        let check = HealthCheckPlan(interval: .seconds(10))
        rig = GuardRig(GuardPlan(check: check, service: .nothing, holdsAddress: true))
        rig.order(.checkMachine(true))
    }

    private mutating func takeAddress() {
        rig.order(.start(Term(7), leaseUntil: instant(600_000)))
        rig.handle(.addressHeld(isNew: true))
    }

    /// How many entries of the timeline `runChecks` has reacted to.
    private var handledActions = 0

    private mutating func runChecks(_ behavior: Behavior, until end: UInt64) {
        while rig.now < end {
            while handledActions < rig.timeline.count {
                switch rig.timeline[handledActions].action {
                case .spawn(.check, _) where behavior != .hang:
                    rig.handle(.taskEnded(.check, .status(behavior == .pass ? 0 : 7)))
                case .kill(.check): rig.handle(.taskEnded(.check, .signal(9)))
                default: break
                }
                handledActions += 1
            }
            rig.advance(to: rig.now + 100)
        }
    }

    private var starts: [UInt64] {
        rig.timeline.filter { if case .spawn(.check, _) = $0.action { true } else { false } }
            .map(\.at)
    }

    /// The results that the guard has reported, each with its millisecond.
    private var reports: [String] {
        rig.timeline.compactMap { deed in
            guard case .report(.checked(let result)) = deed.action else { return nil }
            return "\(deed.at): \(result == .passing ? "pass" : "fail \(result.countedFailures)")"
        }
    }

    /// When each check began whose pass the guard has reported.
    private var passes: [UInt64] {
        rig.timeline.compactMap { deed in
            guard case .report(.checkPassed(let start)) = deed.action else { return nil }
            return start.microseconds / 1_000
        }
    }

    @Test("raftd learns when each passed check began, whether it was an extra or a regular one")
    mutating func everyPass() {
        startUnit(interval: 30)
        runChecks(.pass, until: 61_000)
        runChecks(.fail, until: 91_000)
        #expect(passes == [0, 30_000, 60_000])
    }

    @Test("a server that needs a second to bind the address passes then, and nothing counts before")
    mutating func slowBind() {
        startSpare()
        runChecks(.pass, until: 3_000)
        takeAddress()
        runChecks(.fail, until: 4_000)
        runChecks(.pass, until: 21_000)
        #expect(reports == ["0: pass", "4000: pass"])
        #expect(starts == [0, 3_000, 3_200, 3_400, 3_600, 3_800, 4_000, 10_000, 20_000])
    }

    @Test("a dead server loses the address only through its regular checks")
    mutating func deadServer() {
        startSpare()
        runChecks(.pass, until: 3_000)
        takeAddress()
        runChecks(.fail, until: 31_000)
        #expect(reports == ["0: pass", "10000: fail 1", "20000: fail 2", "30000: fail 3"])
    }

    @Test("a check that began before the address arrived is not the awaited pass")
    mutating func checkFromBeforeMove() {
        startSpare()
        rig.advance(to: 100)
        takeAddress()
        runChecks(.pass, until: 1_000)
        #expect(starts == [0, 100] && reports == ["100: pass"] && passes == [100])
    }

    @Test("a machine that has given up the address goes back to its regular checks")
    mutating func formerLeader() {
        startSpare()
        runChecks(.pass, until: 3_000)
        takeAddress()
        runChecks(.fail, until: 3_100)
        rig.order(.stop(by: instant(4_000)))
        rig.handle(.descendantsGone)
        runChecks(.fail, until: 11_000)
        #expect(starts == [0, 3_000, 10_000])
    }

    @Test("a unit that starts in 45 s is seen to work then, and not at its next regular check")
    mutating func slowUnit() {
        startUnit(interval: 30)
        runChecks(.fail, until: 45_000)
        runChecks(.pass, until: 100_000)
        #expect(reports == ["30000: fail 1", "45000: pass"])
        #expect(starts.suffix(3) == [45_000, 60_000, 90_000])
    }

    @Test(
        "extra checks do not change when a unit that never passes is stopped",
        arguments: [(Behavior.fail, 90_000), (.hang, 93_000)] as [(Behavior, UInt64)])
    mutating func brokenUnit(behavior: Behavior, stopTime: UInt64) {
        startUnit(interval: 30)
        runChecks(behavior, until: 100_000)
        #expect(rig.time(of: .unit(.shutGate)) == stopTime)
    }

    @Test("an extra pass does not end a unit's start period")
    mutating func stallAfterPass() {
        startUnit(interval: 5, grace: 18)
        runChecks(.pass, until: 100)
        runChecks(.fail, until: 21_000)
        #expect(reports == ["0: pass", "5000: fail 0", "20000: fail 1"])
    }

    @Test("with the default interval, a unit gets no extra checks")
    mutating func defaultInterval() {
        startUnit(interval: 1)
        runChecks(.fail, until: 3_500)
        #expect(starts == [1_000, 2_000, 3_000])
    }
}
