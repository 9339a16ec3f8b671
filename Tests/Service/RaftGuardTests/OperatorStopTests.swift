import Testing

@testable import RaftGuard

@Suite struct OperatorStopTests {
    private func unit(
        _ state: UnitStatus.UnitRunState, job: String? = nil, failedWith status: UInt32? = nil
    ) -> UnitStatus {
        var unit = UnitStatus("app", state, hasJob: job != nil)
        unit.hasStopJob = job == "stop"
        unit.failure = status.map { _ in "exit-code" }
        unit.exit = .status(status ?? 0)
        return unit
    }

    @Test("a stop by the operator is told from a restart, a crash and a start that never happened")
    func stories() {
        let active = unit(.active)
        let stopping = unit(.changing, job: "stop")
        var failedAtSignal = unit(.inactive, failedWith: 143)
        failedAtSignal.hasExitedDuringStop = true
        var hung = failedAtSignal
        hung.failure = "watchdog"
        let rows: [(name: String, statuses: [UnitStatus], isStopped: Bool?)] = [
            ("a slow stop", [active, stopping], true),
            ("a stop that fails", [active, stopping, unit(.inactive, failedWith: 1)], true),
            ("a quick stop", [active, unit(.inactive)], true),
            ("a quick stop that fails", [active, failedAtSignal], true),
            ("a stop by the watchdog", [active, hung], false),
            ("a stop and a start", [active, unit(.inactive), active], false),
            ("a stop and a failed start", [stopping, unit(.inactive, failedWith: 1)], true),
            ("a cancelled stop", [active, unit(.active, job: "stop"), active], false),
            ("a restart", [active, unit(.changing, job: "restart")], false),
            ("the middle of a restart", [active, unit(.inactive, job: "start")], false),
            ("a crash", [active, unit(.inactive, failedWith: 1)], false),
            ("reset-failed", [active, unit(.inactive, failedWith: 1), unit(.inactive)], false),
            ("a unit that raftd has stopped", [unit(.inactive)], nil),
        ]
        for row in rows {
            var detector = OperatorStopDetector()
            for status in row.statuses {
                detector.update(with: [status], isPaused: true, isShuttingDown: false)
            }
            #expect(detector.isStopped == row.isStopped, "\(row.name)")
        }
    }

    @Test("a stop counts only during a pause, and not in a shutdown")
    func onlyDuringPause() {
        for (isPaused, isShuttingDown) in [(false, false), (true, true)] {
            var detector = OperatorStopDetector()
            for status in [unit(.active), unit(.changing, job: "stop"), unit(.inactive)] {
                detector.update(with: [status], isPaused: isPaused, isShuttingDown: isShuttingDown)
            }
            #expect(detector.isStopped == nil)
        }
    }

    @Test("the report of a stop survives its way to raftd", arguments: [true, false])
    func line(isStopped: Bool) {
        let report = GuardReport.operatorStop(isStopped: isStopped)
        #expect(GuardReport(line: report.line[...]) == report)
    }
}
