import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("When a standby starts, stops and may lead")
struct StandbyRuleTests {
    private let effects = CommandStories.effects

    @Test("a standby runs on every peer that may lead later")
    func startAndStop() {
        effects.expect(.standby, [.follow, .manage], "stand-by")
        effects.expect(.standby, [.start, .manage], "nothing")
        for cause: CommandEvent in [.becomeWitness, .shutDown] {
            effects.expect(.standby, [cause, .manage], "nothing")
            effects.expect(.standby, [.start, cause, .manage], "stop within 2000 ms")
            effects.expect(.standby, [.start, cause, .manage, .manage], "nothing")
        }
        effects.expect(.standby, [.start, .stop, .manage], "nothing")
        effects.expect(.standby, [.start, .crash, .wait(99), .manage], "nothing")
        effects.expect(.standby, [.start, .crash, .wait(100), .manage], "stand-by")
        effects.expect(.standby, [.guardDies, .manage], "nothing")
        effects.expect(.standby, [.noNewGuard, .manage], "log commandCannotStart")
    }

    @Test("a standby is promoted only while it asks to lead and its peer has enough lease")
    func promotion() {
        effects.expect(.standby, [.promote], "lead in term 5")
        for blocker: CommandEvent in [.withdraw, .suspend, .linger, .follow, .handOver, .wait(198)]
        {
            effects.expect(.standby, [.start, .ask, blocker, .manage], "nothing")
        }
        effects.expect(.standby, [.promote, .manage], "nothing")
        effects.expect(.standby, [.promote, .renew, .manage], "extend")
    }

    @Test("only the first request to lead is logged, and a late withdrawal stops the service")
    func requests() {
        let earlierRun = CommandEvent.call { $0.updateRequestToLead(isPending: true, run: 1, &$2) }
        effects.expect(.standby, [.start, .ask], "log standbyReady")
        effects.expect(.standby, [.start, .withdraw], "nothing")
        effects.expect(.standby, [.start, .ask, .withdraw, .ask], "nothing")
        effects.expect(.standby, [.start, earlierRun], "nothing")
        effects.expect(.standby, [.promote, .ask], "nothing")
        effects.expect(.standby, [.promote, .withdraw], "stop within 2000 ms")
        effects.expect(.standby, [.promote, .withdraw, .withdraw], "nothing")
    }

    @Test("a standby that has never asked to lead gets one warning after a minute")
    func slowWarmUp() {
        effects.expect(.standby, [.start, .wait(59_999), .manage], "nothing")
        effects.expect(.standby, [.start, .wait(60_000), .manage], "log standbySlow")
        effects.expect(.standby, [.start, .wait(60_000), .manage, .manage], "nothing")
        effects.expect(.standby, [.start, .ask, .withdraw, .wait(60_000), .manage], "nothing")
    }

    @Test("a report about the standby applies to a promoted run until its lease is confirmed")
    func overtakenPromotion() {
        let lingers = CommandEvent.report(.lingers(.zero))
        effects.expect(.standby, [.promote, lingers], "log commandLingers")
        effects.expect(.standby, [.promote, .started(812), lingers], "nothing")
    }

    @Test("the service may lead from the confirmation of its lease until it is asked to stop")
    func permission() {
        let answers = CommandStories {
            switch $0.command.permissionToLead(at: $0.now) {
            case .granted(let term): "term \(term)"
            case let other: "\(other)"
            }
        }
        answers.expect(.standby, [], "fenced")
        answers.expect(.standby, [.promote], "notYet")
        answers.expect(.standby, [.promote, .started(812)], "term 5")
        answers.expect(.command, [.manage, .leaseLeft(61)], "term 5")
        answers.expect(.command, [.manage, .leaseLeft(60)], "fenced")
        answers.expect(.command, [.start, .stop], "fenced")
        answers.expect(.checked, [.start, .fail(2)], "term 5")
        answers.expect(.checked, [.start, .fail(3)], "fenced")
    }

    @Test("a peer is ready if its standby asks to lead, or if the check of all peers passes")
    func readiness() {
        let states = CommandStories { "\($0.command.readiness(on: $0.peer, at: $0.now))" }
        states.expect(.command, [.start], "cold")
        states.expect(.standby, [], "warming")
        states.expect(.standby, [.start], "warming")
        states.expect(.standby, [.start, .ask], "ready")
        states.expect(.standby, [.start, .ask, .shutDown], "warming")
        states.expect(.standby, [.promote], "ready")
        states.expect(.standby, [.promote, .stop], "warming")
        states.expect(.checkedEverywhere, [.orderChecks], "warming")
        states.expect(.checkedEverywhere, [.orderChecks, .pass], "ready")
        states.expect(.checkedEverywhere, [.orderChecks, .pause], "ready")
    }

    @Test("clients see a standby as idle, with its own state and reason")
    func report() {
        let reports = CommandStories.reports
        let crashed = "exits 1, lastStatus 3, timeUntilRestart 100 ms"
        reports.expect(.standby, [.follow], "idle, standby warming")
        reports.expect(.standby, [.becomeWitness], "idle")
        reports.expect(.standby, [.start, .wait(50), .ask], "idle, standby ready, processID 812")
        reports.expect(
            .standby, [.start, .wait(50), .ask, .wait(50), .manage],
            "idle, standby ready, processID 812")
        reports.expect(
            .standby, [.promote, .started(812)], "running, standby answered, processID 812")
        reports.expect(
            .standby, [.promote, .started(812), .crash], "backingOff, standby warming, \(crashed)")
        reports.expect(
            .standby, [.follow, .start, .crash],
            "idle, standby warming, \(crashed), reason the standby exited with status 3")
        reports.expect(
            .standby, [.follow, .manage, .cannotStart],
            "idle, standby warming, timeUntilRestart 100 ms, reason the standby cannot start: no such file"
        )
        reports.expect(
            .standby, [.start, .guardDies],
            "idle, standby warming, exits 1, lastStatus 137, timeUntilRestart 100 ms, "
                + "reason it ended because raftd's guard process was killed")
        reports.expect(
            .app(check: .leader, isStandby: true), [.start], "idle, standby warming, processID 812")
    }
}
