import Raft
import Testing

@testable import RaftGuard

@Suite("What the guard says after it has killed a unit")
struct UnitKillTests {
    private var rig = GuardRig(GuardPlan(service: .units))
    private let stopped = UnitEvent.replied([UnitStatus("app.service", .inactive)])

    init() {
        rig.order(.lastWill(.example()))
        rig.order(.start(Term(7), leaseUntil: instant(3_000)))
        rig.handle(.unit(.replied([UnitStatus("app.service", .active)])))
    }

    private mutating func finishKill(mayHaveLeftWork: Bool) {
        rig.handle(.unit(.killed(isEmpty: false)))
        rig.handle(.unit(stopped))
        rig.handle(.unit(.killed(isEmpty: true, mayHaveLeftWork: mayHaveLeftWork)))
        rig.handle(.descendantsGone)
    }

    @Test("the last will releases the lease only if no work may remain", arguments: [false, true])
    mutating func lastWill(mayRemain: Bool) {
        rig.handle(.daemonDied)
        finishKill(mayHaveLeftWork: mayRemain)
        rig.advance(to: 1_000)
        let word = mayRemain ? "wait" : "free"
        #expect(rig.sent == ["0: \(word) to 2", "5: \(word) to 2", "40: \(word) to 3"])
        #expect((rig.time(of: .report(.workMayRemain)) != nil) == mayRemain)
    }

    @Test("raftd reports remaining work in the place of a dead guard")
    func deadGuard() {
        var supervisor = GuardSupervisor(GuardPlan(service: .units), at: .zero)
        _ = supervisor.handle(.guardLost, at: .zero)
        _ = supervisor.handle(.unit(stopped), at: .zero)
        let killed = UnitEvent.killed(isEmpty: true, mayHaveLeftWork: true)
        #expect(supervisor.handle(.unit(killed), at: .zero).first == .report(.workMayRemain))
        #expect(GuardReport(line: GuardReport.workMayRemain.line[...]) == .workMayRemain)
    }

    @Test("a unit that is killed during a shutdown is not reported as stopped")
    mutating func shutdown() {
        var status = UnitStatus("app.service", .changing, hasJob: true)
        status.hasStopJob = true
        rig.handle(.unit(.changed))
        rig.handle(.unit(.replied([status], isShuttingDown: true)))
        rig.advance(to: 2_990)
        finishKill(mayHaveLeftWork: false)
        let cause = "was killed before it had finished stopping, while the machine shuts down"
        let end = CommandEnd(.signal(9), because: .shutdown, cause: cause)
        #expect(rig.time(of: .report(.ended(Term(7), end))) == 2_990)
    }

    @Test("the report of a failed unit says whether the rest of the service had to be killed")
    mutating func failedUnit() {
        let unit = CommandEnd.UnitEnd(
            name: "app.service", event: "has stopped", isPlainExit: false, isClean: true)
        for isCutShort in [false, true] {
            self = Self()
            rig.handle(.unit(.changed))
            rig.handle(.unit(stopped))
            rig.advance(to: 2_990)
            rig.handle(.unit(.killed(isEmpty: !isCutShort)))
            rig.handle(.unit(stopped))
            rig.handle(.unit(.killed(isEmpty: false)))
            #expect(rig.handle(.unit(.killed(isEmpty: true))) == [.killAll, .unit(.finish)])
            let cause =
                "has stopped: see journalctl -u app.service"
                + (isCutShort ? "; what was still stopping was killed" : "")
            let end = CommandEnd(.status(0), because: .itself, cause: cause, unit: unit)
            #expect(rig.handle(.descendantsGone) == [.report(.ended(Term(7), end))])
        }
    }

    @Test("a unit that is killed after the loss of its floating address has ended by SIGKILL")
    mutating func lostAddress() {
        rig = GuardRig(GuardPlan(service: .units, holdsAddress: true))
        rig.order(.start(Term(7), leaseUntil: instant(3_000)))
        rig.handle(.addressHeld(isNew: true))
        rig.handle(.unit(.replied([UnitStatus("app.service", .active)])))
        for time: UInt64 in [0, 250] {
            rig.advance(to: time)
            rig.handle(.addressRefused("no eth0"))
        }
        rig.advance(to: 2_990)
        finishKill(mayHaveLeftWork: false)
        let cause = "was ended: no eth0; what was still stopping was killed"
        let end = CommandEnd(.signal(9), because: .address, cause: cause)
        #expect(rig.timeline.last?.action == .report(.ended(Term(7), end)))
    }

    @Test(
        "an ordered stop ends with status 0, or by SIGKILL if it is late", arguments: [false, true])
    mutating func orderedStop(isLate: Bool) {
        let request = UnitAction.sendRequest(.stop(resets: true))
        #expect(rig.order(.stop(by: instant(100))) == [.unit(.shutGate), .unit(request)])
        rig.advance(to: isLate ? 100 : 99)
        finishKill(mayHaveLeftWork: false)
        let end = isLate ? .afterStopTimeout(.signal(9)) : CommandEnd(.status(0), because: .ordered)
        #expect(rig.timeline.last?.action == .report(.ended(Term(7), end)))
    }
}
