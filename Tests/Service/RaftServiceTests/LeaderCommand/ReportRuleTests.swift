import Raft
@testable import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("The whole report about the service that clients get")
struct ReportRuleTests {
    private let reports = CommandStories.reports
    private let running = "running, processID 812"

    @Test("the report follows a run through its stages")
    func stages() {
        reports.expect(.command, [], "idle")
        reports.expect(.command, [.wait(50), .manage], "starting")
        reports.expect(.command, [.manage, .wait(50), .started(812)], running)
        reports.expect(.command, [.manage, .started(0)], "running")
        reports.expect(.command, [.manage, .stop, .started(812)], "stopping, processID 812")
        reports.expect(.command, [.manage, .stop, .wait(50), .stop], "stopping, timeInState 50 ms")
        reports.expect(.command, [.start, .stop, .stopped], "idle, lastStatus 0")
        reports.expect(.withCleanup, [.start, .report(.cleaning(Term(5)))], "stopping")
        reports.expect(.withCleanup, [.start, .guardDies], "stopping")
        reports.expect(.units, [.start, .started(900)], "running, processID 900")
        reports.expect(.units, [.start, .started(0)], "running")
        reports.expect(.units, [.start, .activate], "starting")
        reports.expect(.units, [.start, .stop, .activate], "stopping")
        reports.expect(.units, [.start, .report(.deactivating)], "stopping")
        reports.expect(.units, [.start, .pause, .activate], "idle")
        reports.expect(.units, [.start, .wait(50), .pause], "\(running), timeInState 50 ms")
    }

    @Test("the report explains why the service does not run")
    func failures() {
        let crashed = "backingOff, exits 1, lastStatus 3"
        let noGuard = "reason its guard cannot be started: no room"
        let refused = "cannotStart, timeUntilRestart 100 ms, reason no such file"
        reports.expect(.command, [.start, .crash], "\(crashed), timeUntilRestart 100 ms")
        reports.expect(.command, [.start, .crash, .handOver], crashed)
        reports.expect(.command, [.manage, .cannotStart], refused)
        reports.expect(.command, [.manage, .cannotStart, .loseProgram], refused)
        reports.expect(.command, [.manage, .cannotStart, .loseProgram, .findProgram], "idle")
        reports.expect(.command, [.loseProgram], "cannotStart, reason no program")
        reports.expect(.command, [.noNewGuard], "cannotStart, \(noGuard)")
        reports.expect(.command, [.noNewGuard, .manage, .guardIsReady], "idle")
        reports.expect(
            .units, [.silence], "cannotStart, reason systemd does not answer, isSystemdSilent")
        reports.expect(
            .checked, [.start, .stoppedByCheck, .follow],
            "backingOff, exits 1, lastStatus 0, failedCheck")
        reports.expect(
            .units, [.start, .report(.crashed(Term(5), CommandEnd(.status(3), because: .itself)))],
            "\(running), exits 1, lastStatus 3")
    }

    @Test("a process that cannot be killed is reported instead of the cause of the run's end")
    func leftovers() {
        let killed = "backingOff, exits 1, lastStatus 137"
        let survivor = "reason process 815 cannot be ended: system error 5"
        reports.expect(
            .command, [.start, .guardDies, .follow],
            "\(killed), reason it ended because raftd's guard process was killed, hasLostGuard")
        reports.expect(
            .command, [.start, .cannotKill, .guardDies, .follow], "\(killed), \(survivor)")
        reports.expect(.command, [.cannotKill, .manage], "starting, \(survivor)")
        reports.expect(.command, [.cannotKill, .start], running)

        let units = CommandStories {
            $0.command.makeCommandReport(on: $0.peer, at: $0.now).unitFailure?.unit ?? "none"
        }
        let unit = CommandEnd.UnitEnd(name: "app.service", event: "failed", isPlainExit: true)
        let crash = CommandEvent.report(
            .ended(Term(5), CommandEnd(.status(3), because: .itself, unit: unit)))
        units.expect(.units, [.start, crash], "app.service")
        units.expect(.units, [.start, .cannotKill, crash], "none")
    }

    @Test("a failed cleanup is reported until the service runs under a lease again")
    func cleanup() {
        let problems = CommandStories {
            $0.command.makeCommandReport(on: $0.peer, at: $0.now).cleanupFailure ?? "none"
        }
        problems.expect(
            .withCleanup, [.retryCleanup, .retryFails, .manage], "exited with status 1")
        problems.expect(.withCleanup, [.retryCleanup, .retryFails, .start], "none")
        problems.expect(.standbyWithCleanup, [.cleanupFails, .start], "exited with status 1")
    }

    @Test("a result of the check counts until the unit restarts, or a pause begins or ends")
    func checks() {
        let unchecked = "\(running), isUnchecked"
        let failing = "failingCheck, processID 812, reason exited with status 1"
        reports.expect(.checked, [.start], unchecked)
        reports.expect(.checked, [.start, .pass, .resume], running)
        reports.expect(.checked, [.start, .wait(50), .pass], "\(running), timeInState 50 ms")
        reports.expect(.checked, [.start, .pass, .wait(50), .fail(1)], failing)
        reports.expect(.checked, [.start, .fail(1)], "\(failing), isUnchecked")
        let paused = "commandEndInPause resign"
        reports.expect(.checked, [.start, .pass, .fail(1), .pause], "\(unchecked), \(paused)")
        reports.expect(
            .checkedUnits, [.start, .pass, .fail(1), .activate], "starting, isUnchecked")

        let settings = CommandSettings.checkedEverywhere
        reports.expect(settings, [.orderChecks], "idle, isUnchecked")
        reports.expect(settings, [.orderChecks, .pass], "idle")
        reports.expect(settings, [.orderChecks, .pass, .pause], "idle, \(paused)")
        reports.expect(
            settings, [.orderChecks, .fail(1)], "idle, reason exited with status 1")
        reports.expect(settings, [.orderChecks, .pass, .start], unchecked)
        reports.expect(settings, [.orderChecks, .pass, .start, .pass], running)
        reports.expect(settings, [.orderChecks, .pass, .start, .fail(1)], failing)
    }

    @Test("a run is not proven by a check of the machine from before its start")
    func oldPass() {
        let proofs = CommandStories { "\($0.command.history.health.isProven)" }
        let start = CommandEvent.all(.orderChecks, .pass, .start)
        proofs.expect(.checkedEverywhere, [start, .run(9_000)], "false")
        proofs.expect(.checkedEverywhere, [start, .pass, .run(2_000)], "true")
    }

    @Test("after the check has stopped the service, the report keeps its error")
    func errorOfCheck() {
        reports.expect(
            .checkedUnits, [.start, .fail(3), .stoppedByCheck, .follow],
            "backingOff, exits 1, lastStatus 0, reason exited with status 1, failedCheck")
    }

    @Test("a kill at the stop timeout is reported unless the service runs again in that term")
    func killedRun() {
        var end = CommandEnd(.signal(9), because: .ordered)
        end.hasStopTimedOut = true
        let kill = CommandEvent.all(.start, .stop, .report(.ended(Term(5), end)))
        reports.expect(.command, [kill], "idle, lastStatus 137, killedTerm 5")
        reports.expect(.command, [kill, .start], "\(running), lastStatus 137")
    }

    @Test("only a unit that outlives its lease on a former leader is reported as stuck")
    func slowUnit() {
        let verdicts = CommandStories {
            let report = $0.command.makeCommandReport(on: $0.peer, at: $0.now)
            return Rig.list([report.failing?.rawValue, report.health.blocker?.rawValue])
        }
        verdicts.expect(.units, [.start, .follow, .leaseLeft(0)], "stuck, stuck")
        verdicts.expect(.units, [.start, .follow, .leaseLeft(1)], "nothing")
        verdicts.expect(.units, [.start, .leaseLeft(0)], "nothing")
        verdicts.expect(.command, [.start, .follow, .leaseLeft(0)], "nothing")
    }

    @Test("the report passes on the settings and the findings of the last inspection")
    func findings() {
        var settings = CommandSettings.units
        settings.unit = "app"
        settings.mayEscape = true
        reports.expect(settings, [], "idle, unit app, mayEscape")

        var inspection = ServiceInspection()
        inspection.startDoubts = ["no /opt/app"]
        inspection.ungatedUnit = "db"
        inspection.pathThatExposesRoot = "/opt"
        let findings = "ungatedUnit db, pathThatExposesRoot /opt"
        reports.expect(.units, [.inspect(inspection)], "idle, startDoubt no /opt/app, \(findings)")
        reports.expect(.units, [.inspect(inspection), .start], "\(running), \(findings)")
        inspection.startBlocker = "masked"
        reports.expect(.units, [.inspect(inspection)], "cannotStart, reason masked, \(findings)")

        let counts = CommandStories {
            "\($0.command.makeCommandReport(on: $0.peer, at: $0.now).unitWarnings.count)"
        }
        inspection.unitWarnings = Set(UnitWarning.allCases.prefix(2))
        counts.expect(.units, [.inspect(inspection)], "2")
    }
}
