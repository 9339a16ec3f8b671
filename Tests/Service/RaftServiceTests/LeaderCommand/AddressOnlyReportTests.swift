import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("What a peer reports if only the address moves")
struct AddressOnlyReportTests {
    private let plain = settings(asRoot: false)
    private let root = settings(asRoot: true)
    private let serve = CommandEvent.all(.orderChecks, .pass, .start, .pass)

    private let reports = CommandStories {
        let report = $0.command.makeCommandReport(on: $0.peer, at: $0.now)
        return Rig.list([
            report.state.rawValue, report.check?.rawValue, report.isUnchecked ? "unchecked" : nil,
            report.health.blocker == .check ? "blocked" : nil,
        ])
    }

    private static func settings(asRoot: Bool) -> CommandSettings {
        var check = HealthCheckPlan()
        check.runsAsRoot = asRoot
        let plan = GuardPlan(check: check, service: .nothing, holdsAddress: true)
        var settings = CommandSettings(name: "10.0.0.9", exitPolicy: .resign, plan: plan)
        settings.checkScope = .all
        return settings
    }

    @Test("a failure is reported until a check passes, across a pause and a new guard")
    func lastingFailure() {
        reports.expect(plain, [serve, .pause], "running, passing")
        reports.expect(plain, [serve, .pause, .resume], "running, passing, unchecked")
        reports.expect(plain, [serve, .pause, .fail(0)], "failing-check, failing")
        reports.expect(plain, [serve, .fail(1), .pause, .resume], "failing-check, failing")
        reports.expect(plain, [serve, .pause, .fail(0), .pass], "running, passing")
        reports.expect(plain, [.orderChecks, .fail(0)], "idle, failing, blocked")
        let newGuard = CommandEvent.all(.guardDies, .guardIsReady, .orderChecks)
        reports.expect(plain, [.orderChecks, .fail(1), newGuard], "idle, failing, blocked")
        reports.expect(plain, [.orderChecks, .pass, newGuard], "idle, pending, unchecked")
    }

    @Test("under root, a pause turns the check off, but erases no failure")
    func pauseUnderRoot() {
        reports.expect(root, [serve, .pause, .pass], "running, off, unchecked")
        reports.expect(root, [serve, .fail(1), .pause], "failing-check, off")
        reports.expect(root, [serve, .pause, .resume], "running, pending, unchecked")
    }

    @Test("failures during a pause or its start period do not change the leader's health")
    func noReaction() {
        let health = CommandStories { $0.health }
        health.expect(plain, [serve, .pause, .fail(3)], "readiness ready")
        health.expect(plain, [serve, .pause, .fail(0), .stopped], "readiness ready")
        health.expect(plain, [serve, .pause, .resume, .fail(0)], "readiness warming")
    }

    @Test("a paused failure is in the check's own metric, and not in the state that pages")
    func metrics() {
        let metrics = CommandStories { rig in
            var server = rig.cluster.server
            server.command = rig.command
            let lines = server.metrics(at: rig.now).lines
            return Rig.list(
                ["raft_check_passing{", "failing-check"].map { text in
                    lines.first { $0.contains(text) }?.last(where: \.isNumber).map(String.init)
                })
        }
        metrics.expect(plain, [serve], "1, 0")
        metrics.expect(plain, [serve, .fail(1)], "0, 1")
        metrics.expect(plain, [serve, .pause, .fail(0)], "0, 0")
    }

    @Test("a gap opens at the third failure, counts from the first, and ends with a pass")
    func gaps() {
        let gaps = CommandStories {
            var cluster = $0.cluster
            return Rig.list(
                cluster.askForOutages().map { gap in
                    gap.until.map { "\(($0 - gap.from).milliseconds) ms" } ?? "open"
                })
        }
        let tell = CommandEvent.call { $0.reportAvailability(to: &$1, .running, at: $2.now) }
        let fail = CommandEvent.all(.longLease(2_000), .wait(1_000), .fail(0), tell)
        let pass = CommandEvent.all(.longLease(2_000), .wait(1_000), .pass, tell)
        let serve = CommandEvent.all(.trackOutages, serve, tell)
        gaps.expect(plain, [serve, fail, fail, pass], "nothing")
        gaps.expect(plain, [serve, fail, fail, fail], "open")
        gaps.expect(plain, [serve, fail, .pause, fail, fail, fail, pass], "4000 ms")
        let check = CommandEvent.all(.trackOutages, .orderChecks)
        gaps.expect(plain, [check, fail, fail, fail], "nothing")
        gaps.expect(plain, [check, .fail(1), .start, fail, fail], "open")
    }
}
