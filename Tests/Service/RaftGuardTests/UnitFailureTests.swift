import Raft
import Testing

@testable import RaftGuard

/// Tests of failures that occur while systemd still reports a unit as active, and of spared units.
///
/// A spared unit is never killed, because only its `ExecStop=` can end its work.
@Suite struct UnitFailureTests {
    private var story = GuardStory(GuardPlan(service: .units))

    init() { story.ordered(.start(Term(7), leaseUntil: instant(900_000))) }

    /// Makes systemd signal a change, and reply to the resulting query with this status.
    private mutating func answer(_ status: UnitStatus) {
        story.happens(.unit(.changed))
        story.happens(.unit(.replied([status])))
    }

    private mutating func wait(_ milliseconds: UInt64) {
        story.pauses(to: story.now + milliseconds)
    }

    private var hasEnded: Bool { story.time(of: .report(.deactivating)) != nil }

    private var reportedCrashes: Int {
        story.deeds.count { if case .report(.crashed) = $0.action { true } else { false } }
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
    private mutating func staysEmpty(isForking: Bool = true) {
        answer(active(.empty, isForking: isForking))
        wait(250)
        answer(active(.empty, isForking: isForking))
    }

    @Test(
        "an active unit with an empty control group counts as exited only if it had a daemon or long-lived process"
    )
    mutating func anEmptyControlGroupIsAnExitOnlyAfterALastingProcess() {
        let cases: [(UnitStatus.ProcessSummary, isForking: Bool, lifetime: UInt64, isExit: Bool)] =
            [
                (.daemon, true, 10, true), (.other, true, 5_000, true),
                (.other, true, 3_500, false),
                (.empty, true, 100_000, false), (.other, false, 5_000, false),
                (.other, false, 11_000, true),
            ]
        for (processes, isForking, lifetime, isExit) in cases {
            self = Self()
            answer(active(processes, isForking: isForking))
            wait(lifetime)
            staysEmpty(isForking: isForking)
            #expect(hasEnded == isExit, "\(processes) for \(lifetime) ms, forking: \(isForking)")
        }
    }

    @Test(
        "with a health check, an empty control group counts as an exit only if the unit's daemon was long-lived",
        arguments: [(500, false), (11_000, true)] as [(UInt64, Bool)])
    mutating func aHealthCheckDecidesAboutAShortLivedProcess(lifetime: UInt64, isExit: Bool) {
        story = GuardStory(GuardPlan(check: HealthCheckPlan(), service: .units))
        story.ordered(.start(Term(7), leaseUntil: instant(900_000)))
        answer(active(.daemon))
        wait(lifetime)
        staysEmpty()
        #expect(hasEnded == isExit)
    }

    @Test(
        "a unit that systemd restarts because it reached RuntimeMaxSec= does not count as crashed")
    mutating func aRunThatReachesItsTimeLimitIsNoCrash() {
        var status = UnitStatus("app.service", .active)
        answer(status)
        status.state = .awaitingRestart
        status.failure = "timeout"
        status.hasRuntimeLimit = true
        answer(status)
        #expect(reportedCrashes == 0)
    }

    @Test(
        "a unit whose main process succeeds after 30 s is treated as a setup script, not as a dead daemon"
    )
    mutating func aSetupScriptThatSucceedsIsNoDaemon() {
        var status = active(.other, isForking: false)
        status.process = 812
        answer(status)
        wait(30_000)
        staysEmpty(isForking: false)
        #expect(!hasEnded)
    }

    @Test(
        "an empty control group is tolerated while a unit restarts, but counts as an exit afterwards"
    )
    mutating func aRestartMayEmptyTheControlGroupButMustBringTheDaemonBack() {
        answer(active(.daemon))
        answer(active(.empty))
        var restarting = active(.empty)
        restarting.hasJob = true
        for state in [UnitStatus.State.active, .changing] {
            wait(1_000)
            restarting.state = state
            answer(restarting)
        }
        #expect(!hasEnded)
        staysEmpty()
        #expect(hasEnded)
    }

    @Test("the death of a unit's daemon does not count as an exit until the operator's pause ends")
    mutating func aDeadDaemonIsNoExitUntilThePauseEnds() {
        answer(active(.daemon))
        story.ordered(.pause(true))
        staysEmpty()
        let reports = story.deeds.filter { if case .report = $0.action { true } else { false } }
        #expect(reports.last == .init(at: 250, action: .report(.activating(Term(7)))))
        #expect(!hasEnded)
        story.ordered(.pause(false))
        staysEmpty()
        #expect(hasEnded)
    }

    @Test("the guard inspects control groups at growing intervals without querying systemd")
    mutating func controlGroupsAreInspectedWithoutAskingSystemd() {
        var status = active(.other)
        status.needsInspection = true
        story.happens(.unit(.replied([status])))
        story.passes(to: 1_200)
        let inspections = story.deeds.filter { $0.action == .unit(.inspectControlGroups) }
        #expect(inspections.map(\.at) == [20, 60, 140, 300, 620, 1_120])
        #expect(story.time(of: .unit(.sendRequest(.queryStatus))) == nil)
    }

    @Test("consecutive crashes of a unit end the service, and each crash is counted only once")
    mutating func crashesInARowEndTheServiceAndEachIsCountedOnce() {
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
                answer(status)
                wait(run)
                status.state = .awaitingRestart
                status.failure = crashes ? "signal" : nil
                answer(status)
                answer(status)
                wait(delay)
                runs += 1
            }
            #expect((hasEnded ? runs : 0) == lastRun, "runs of \(run) ms, \(delay) ms apart")
            #expect(reportedCrashes == reported, "runs of \(run) ms, \(delay) ms apart")
        }
    }

    @Test("a crash is counted even if systemd has restarted the unit before it reports the status")
    mutating func aCrashCountsEvenIfTheRestartIsOverBeforeSystemdAnswers() {
        var status = UnitStatus("app.service", .active)
        status.restartsOnlyAfterFailure = true
        answer(status)
        status.restarts = 1
        answer(status)
        #expect(reportedCrashes == 1)
        #expect(!hasEnded)
    }

    private func spared(_ state: UnitStatus.State, hasJob: Bool = false) -> UnitStatus {
        var status = UnitStatus("app.service", state, hasJob: hasJob)
        status.isSpared = true
        return status
    }

    @Test(
        "the last will is not sent until a unit that must not be killed has stopped",
        arguments: [true, false])
    mutating func noWillIsSentBeforeASparedUnitHasStopped(stopsInTime: Bool) {
        story.happens(.unit(.replied([spared(.active)])))
        story.ordered(.lastWill(.example()))
        story.happens(.daemonDied)
        answer(spared(.changing, hasJob: true))
        story.passes(to: 500)
        #expect(story.sent == [])
        if stopsInTime {
            story.happens(.unit(.replied([UnitStatus("app.service", .inactive)])))
            story.happens(.unit(.killed(isEmpty: true)))
            story.happens(.descendantsGone)
        }
        story.passes(to: 1_000)
        #expect(story.sent.contains { $0.hasSuffix("free to 2") } == stopsInTime)
        #expect(story.sent.isEmpty != stopsInTime)
        #expect(story.time(of: .exit) != nil)
    }

    @Test("the guard repeats the stop request if a unit that must not be killed is still active")
    mutating func theStopOfASparedUnitIsRepeatedIfAStartHasCancelledIt() {
        story.happens(.unit(.replied([spared(.active)])))
        story.ordered(.stop(by: instant(100)))
        story.happens(.unit(.replied([spared(.active)])))
        story.passes(to: 300)
        let stops = story.deeds.filter { $0.action == .unit(.sendRequest(.stop(resets: true))) }
        #expect(stops.map(\.at) == [0, 250])
    }
}
