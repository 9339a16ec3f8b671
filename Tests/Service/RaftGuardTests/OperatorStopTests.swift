import Raft
import Testing

@testable import RaftGuard

@Suite struct OperatorStopTests {
    @Test(
        "a stop counts only during a pause, not in a shutdown, and until the unit is active again",
        arguments: [
            (true, false, [false, true, true, false]), (false, false, []), (true, true, []),
        ])
    func stop(isPaused: Bool, isShuttingDown: Bool, expected: [Bool]) {
        var stopped = UnitStatus("app", .inactive)
        stopped.isStopRequested = true
        let active = UnitStatus("app", .active)
        var units = UnitController()
        units.setPaused(isPaused)
        _ = units.start(in: Term(7))
        let found = [active, stopped, UnitStatus("app", .inactive), active].compactMap { status in
            _ = units.handle(.changed, at: .zero)
            _ = units.advance(at: .zero)
            _ = units.handle(.replied([status], isShuttingDown: isShuttingDown), at: .zero)
            return units.isStoppedByOperator
        }
        #expect(found == expected)
    }

    @Test("the report of a stop survives its way to raftd", arguments: [true, false])
    func line(isStopped: Bool) {
        let report = GuardReport.operatorStop(isStopped: isStopped)
        #expect(GuardReport(line: report.line[...]) == report)
    }
}
