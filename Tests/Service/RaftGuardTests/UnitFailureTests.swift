import Raft
import Testing

@testable import RaftGuard

/// Tests of failures that occur while systemd still reports a unit as active, and of spared units.
///
/// A spared unit is never killed, because only its `ExecStop=` can end its work.
@Suite struct UnitFailureTests {
    private var rig = GuardRig(GuardPlan(service: .units))

    init() { rig.order(.start(Term(7), leaseUntil: instant(900_000))) }

    /// Makes systemd signal a change, and reply to the resulting query with this status.
    private mutating func reportStatus(_ status: UnitStatus) {
        rig.handle(.unit(.changed))
        rig.handle(.unit(.replied([status])))
    }

    private mutating func wait(_ milliseconds: UInt64) {
        rig.freeze(until: rig.now + milliseconds)
    }

    private var hasEnded: Bool { rig.time(of: .report(.deactivating)) != nil }

    private var reportedCrashes: Int {
        rig.timeline.count { if case .report(.crashed) = $0.action { true } else { false } }
    }

    private func active(_ processes: UnitStatus.ProcessSummary, isForking: Bool = true)
        -> UnitStatus
    {
        var status = UnitStatus("app.service", .active)
        status.processes = processes
        status.isForking = isForking
        return status
    }

    /// Reports an empty control group twice, far enough apart for the guard to confirm it.
    private mutating func reportEmptyGroupTwice(isForking: Bool = true) {
        reportStatus(active(.empty, isForking: isForking))
        wait(250)
        reportStatus(active(.empty, isForking: isForking))
    }

    @Test(
        "an active unit that loses all its processes counts as exited only if it was running a daemon"
    )
    mutating func emptyControlGroup() {
        let cases: [(UnitStatus.ProcessSummary, isForking: Bool, lifetime: UInt64, isExit: Bool)] =
            [
                (.daemon, true, 10, true), (.other, true, 5_000, true),
                (.other, true, 3_500, false),
                (.empty, true, 100_000, false), (.other, false, 5_000, false),
                (.other, false, 11_000, true),
            ]
        for (processes, isForking, lifetime, isExit) in cases {
            self = Self()
            reportStatus(active(processes, isForking: isForking))
            wait(lifetime)
            reportEmptyGroupTwice(isForking: isForking)
            #expect(hasEnded == isExit, "\(processes) for \(lifetime) ms, forking: \(isForking)")
        }
    }

    @Test(
        "an init script that starts nothing has failed if it had a daemon under an earlier raftd",
        arguments: [false, true])
    mutating func emptyAfterKilledDaemon(hadDaemon: Bool) {
        var status = active(.empty)
        status.hadDaemon = hadDaemon
        reportStatus(status)
        wait(250)
        reportStatus(status)
        #expect(hasEnded == hadDaemon)
    }

    @Test(
        "if a unit has a health check, the death of a short-lived daemon does not count as an exit",
        arguments: [(500, false), (11_000, true)] as [(UInt64, Bool)])
    mutating func emptyControlGroupWithCheck(lifetime: UInt64, isExit: Bool) {
        rig = GuardRig(GuardPlan(check: HealthCheckPlan(), service: .units))
        rig.order(.start(Term(7), leaseUntil: instant(900_000)))
        reportStatus(active(.daemon))
        wait(lifetime)
        reportEmptyGroupTwice()
        #expect(hasEnded == isExit)
    }

    @Test(
        "a unit that systemd restarts because it reached RuntimeMaxSec= does not count as crashed")
    mutating func runtimeLimit() {
        var status = UnitStatus("app.service", .active)
        reportStatus(status)
        status.state = .awaitingRestart
        status.failure = "timeout"
        status.hasRuntimeLimit = true
        reportStatus(status)
        #expect(reportedCrashes == 0)
    }

    @Test(
        "an active unit whose setup script finishes after 30 s does not count as exited"
    )
    mutating func setupScript() {
        var status = active(.other, isForking: false)
        status.process = 812
        reportStatus(status)
        wait(30_000)
        reportEmptyGroupTwice(isForking: false)
        #expect(!hasEnded)
    }

    @Test(
        "a unit that has no processes while it restarts does not count as exited"
    )
    mutating func emptyDuringRestart() {
        reportStatus(active(.daemon))
        reportStatus(active(.empty))
        var restarting = active(.empty)
        restarting.hasJob = true
        for state in [UnitStatus.UnitRunState.active, .changing] {
            wait(1_000)
            restarting.state = state
            reportStatus(restarting)
        }
        #expect(!hasEnded)
        reportEmptyGroupTwice()
        #expect(hasEnded)
    }

    @Test("while supervision is paused, the death of a unit's daemon does not count as an exit")
    mutating func deadDaemonDuringPause() {
        reportStatus(active(.daemon))
        rig.order(.pause(true))
        reportEmptyGroupTwice()
        let reports = rig.timeline.filter { if case .report = $0.action { true } else { false } }
        #expect(reports.last == .init(at: 250, action: .report(.activating(Term(7)))))
        #expect(!hasEnded)
        rig.order(.pause(false))
        reportEmptyGroupTwice()
        #expect(hasEnded)
    }

    @Test("the guard inspects control groups at growing intervals without querying systemd")
    mutating func inspectionSchedule() {
        var status = active(.other)
        status.needsInspection = true
        rig.handle(.unit(.replied([status])))
        rig.advance(to: 1_200)
        let inspections = rig.timeline.filter { $0.action == .unit(.inspectControlGroups) }
        #expect(inspections.map(\.at) == [20, 60, 140, 300, 620, 1_120])
        #expect(rig.time(of: .unit(.sendRequest(.queryStatus))) == nil)
    }

    @Test("consecutive crashes of a unit end the service, and each crash is counted only once")
    mutating func consecutiveCrashes() {
        // `lastRun` is the number of the run that ends the service, or 0 if the service survives
        // all five runs.
        let cases: [(run: UInt64, delay: UInt64, crashes: Bool, lastRun: Int, reported: Int)] = [
            (1_000, 30_000, true, 2, 1), (40_000, 100, true, 3, 2), (61_000, 30_000, true, 0, 5),
            (40_000, 100, false, 0, 0), (1_000, 30_000, false, 0, 0),
        ]
        for (run, delay, crashes, lastRun, reported) in cases {
            self = Self()
            var runs = 0
            while runs < 5, !hasEnded {
                var status = UnitStatus("app.service", .active)
                status.restarts = UInt32(runs)
                status.restartDelay = .milliseconds(delay)
                reportStatus(status)
                wait(run)
                status.state = .awaitingRestart
                status.failure = crashes ? "signal" : nil
                reportStatus(status)
                reportStatus(status)
                wait(delay)
                runs += 1
            }
            #expect((hasEnded ? runs : 0) == lastRun, "runs of \(run) ms, \(delay) ms apart")
            #expect(reportedCrashes == reported, "runs of \(run) ms, \(delay) ms apart")
        }
    }

    @Test(
        "a unit's crash is counted even if systemd restarts the unit before the guard sees it down")
    mutating func quickRestart() {
        var status = UnitStatus("app.service", .active)
        status.restartsOnlyAfterFailure = true
        reportStatus(status)
        status.restarts = 1
        reportStatus(status)
        #expect(reportedCrashes == 1)
        #expect(!hasEnded)
    }

    private func spared(_ state: UnitStatus.UnitRunState, hasJob: Bool = false) -> UnitStatus {
        var status = UnitStatus("app.service", state, hasJob: hasJob)
        status.isSpared = true
        return status
    }

    @Test(
        "raftd's last-will datagram waits for the stop of a unit that the guard must not kill",
        arguments: [true, false])
    mutating func lastWillWaitsForSparedUnit(stopsInTime: Bool) {
        rig.handle(.unit(.replied([spared(.active)])))
        rig.order(.lastWill(.example()))
        rig.handle(.daemonDied)
        reportStatus(spared(.changing, hasJob: true))
        rig.advance(to: 500)
        #expect(rig.sent == [])
        if stopsInTime {
            rig.handle(.unit(.replied([UnitStatus("app.service", .inactive)])))
            rig.handle(.unit(.killed(isEmpty: true)))
            rig.handle(.descendantsGone)
        }
        rig.advance(to: 1_000)
        #expect(rig.sent.contains { $0.hasSuffix("free to 2") } == stopsInTime)
        #expect(rig.sent.isEmpty != stopsInTime)
        #expect(rig.time(of: .exit) != nil && rig.time(of: .closeSocket) == rig.time(of: .exit))
    }

    @Test("the guard repeats the stop request if a unit that must not be killed is still active")
    mutating func cancelledStopOfSparedUnit() {
        rig.handle(.unit(.replied([spared(.active)])))
        rig.order(.stop(by: instant(100)))
        rig.handle(.unit(.replied([spared(.active)])))
        rig.advance(to: 300)
        let stops = rig.timeline.filter { $0.action == .unit(.sendRequest(.stop(resets: true))) }
        #expect(stops.map(\.at) == [0, 250])
    }
}
