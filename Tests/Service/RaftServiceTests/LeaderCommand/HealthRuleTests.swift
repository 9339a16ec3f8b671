import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("What a peer concludes about the health of the service")
struct HealthRuleTests {
    private let effects = CommandStories.effects
    private let health = CommandStories { $0.health }
    private let fitness = CommandStories { $0.fitness }

    /// The peer learns on which peers the service has failed since it last worked.
    private func failures(on peers: UInt64...) -> CommandEvent {
        let runs = RecentRuns(failedPeers: peers.map { NodeID($0) })
        return CommandEvent { $0.cluster.server.peer.node.report(.recentRuns(runs)) }
    }

    @Test("the health names the most serious reason why the service cannot run here")
    func blockers() {
        let blockers = CommandStories {
            $0.command.health(on: $0.peer, at: $0.now).blocker?.rawValue ?? "none"
        }
        blockers.expect(.withAddress, [.start, .linger, .network("no carrier")], "network")
        blockers.expect(.command, [.start, .linger], "stuck")
        blockers.expect(.checkedEverywhere, [.orderChecks, .loseProgram, .fail(1)], "check")
        blockers.expect(.checkedEverywhere, [.orderChecks, .start, .fail(2)], "none")
        blockers.expect(.checkedEverywhere, [.orderChecks, .start, .fail(3)], "check")
        blockers.expect(.command, [.noNewGuard, .loseProgram], "program")
        blockers.expect(.command, [.start, .loseProgram], "none")
        blockers.expect(.standby, [.loseProgram], "none")
        blockers.expect(.command, [.manage, .cannotStart], "start")
        blockers.expect(.command, [.noNewGuard], "start")
        health.expect(.withCleanup, [.cleanupFails], "hasLeftovers")
        health.expect(.command, [.cannotKill], "hasLeftovers")
    }

    @Test("a silent systemd makes a peer the last resort, unless it is paused or has a run")
    func silentSystemd() {
        fitness.expect(.units, [], "nothing")
        fitness.expect(.units, [.silence], "failure stuck in term 0, must not preempt")
        fitness.expect(.units, [.start, .silence], "must not preempt")
        fitness.expect(.units, [.pause, .silence], "must not preempt")
        fitness.expect(
            .units, [.silence, .network("down")], "failure network in term 0, must not preempt")
        effects.expect(.units, [.silence], "log systemdSilent")
        effects.expect(.units, [.silence, .silence], "nothing")
    }

    @Test("a failed start is forgotten when its own cause is gone, and not for another repair")
    func repairs() {
        let answer = CommandEvent.report(.systemd(isSilent: false))
        let giveUp = CommandEvent.all(.manage, .silence, .end(.systemdSilent, nil))
        let refused = CommandEvent.all(.manage, .cannotStart)
        let failedStart = "failure start in term 5, failedRuns 1"
        health.expect(.units, [giveUp, answer], "failedRuns 1")
        health.expect(
            .units, [.manage, .end(.systemdSilent, nil), .silence],
            "\(failedStart), blocker program")
        health.expect(.units, [refused, .silence, answer], "\(failedStart), blocker start")
        health.expect(.command, [refused, .findProgram], "\(failedStart), blocker start")
        health.expect(.command, [refused, .loseProgram], "\(failedStart), blocker program")
        health.expect(.command, [refused, .loseProgram, .findProgram], "failedRuns 1")
        CommandStories.reports.expect(
            .units, [.start, .crash, .silence, answer],
            "backingOff, exits 1, lastStatus 3, timeUntilRestart 100 ms")
        effects.expect(.command, [.loseProgram], "log commandMissing")
        effects.expect(.command, [.loseProgram, .loseProgram], "nothing")
        effects.expect(.command, [.loseProgram, .findProgram], "log commandFound")
    }

    @Test("a run is proven only by time in which it works under its lease")
    func trial() {
        let proofs = CommandStories { "\($0.command.history.health.isProven)" }
        proofs.expect(.command, [.start, .run(4_999)], "false")
        proofs.expect(.command, [.start, .run(5_000)], "true")
        proofs.expect(.command, [.start, .suspend, .run(5_000)], "false")
        proofs.expect(.command, [.start, .manage, .wait(5_000), .manage], "false")
        proofs.expect(.standby, [.start, .run(5_000)], "false")
        proofs.expect(.checked, [.start, .run(5_000)], "false")
        proofs.expect(.checked, [.start, .pass, .run(2_000)], "true")
        proofs.expect(.checked, [.start, .pass, .fail(1), .run(2_000)], "false")
        proofs.expect(.checkedUnits, [.start, .pass, .run(2_000), .activate], "false")
        proofs.expect(.units, [.start, .run(1_000), .activate, .run(4_000)], "true")
    }

    @Test("a paused run is proven if its last check has passed")
    func pausedTrial() {
        let proofs = CommandStories { "\($0.command.history.health.isProven)" }
        let pause = CommandEvent.all(.orderChecks, .start, .pass, .pause)
        proofs.expect(.checkedEverywhere, [pause, .run(2_000)], "true")
        proofs.expect(.checkedEverywhere, [pause, .fail(0), .run(2_000)], "false")
        proofs.expect(.checkedUnits, [pause, .run(2_000)], "true")
        proofs.expect(.checkedUnits, [pause, .activate, .started(813), .run(2_000)], "false")
        proofs.expect(.checkedUnits, [.start, .pause, .run(2_000)], "false")
        proofs.expect(.checkedUnits, [.start, .pass, .fail(1), .pause, .run(2_000)], "false")
    }

    @Test("under --on-exit exit, a restarted follower takes its failure back from the other peers")
    func restoredFailure() {
        let restore = CommandEvent.call { $0.restoreFailureAfterExit($1.node, at: $2.now) }
        let remind = CommandEvent.all(.follow, failures(on: 1, 3), restore)
        health.expect(.exiting, [remind], "failure run in term 6")
        health.expect(.exiting, [.follow, failures(on: 3), restore], "nothing")
        health.expect(.exiting, [failures(on: 1), restore], "nothing")
        health.expect(.checked, [remind], "nothing")
        health.expect(.app(onExit: .exit, check: .all), [remind], "readiness warming")
        // A peer that still knows its own runs has nothing to restore.
        health.expect(.exiting, [.start, .end(.shutdown, nil), remind], "failure run in term 5")
        health.expect(
            .exiting, [.start, .crash, .renew, .start, .pass, .run(2_000), .stopped, remind],
            "failedRuns 1")
    }

    @Test("only a healthy follower explains why a service that failed on the leader stays there")
    func passedOver() {
        let reasons = CommandStories {
            $0.command.passOverReason(given: $0.peer.node)?.rawValue ?? "none"
        }
        let unfit = CommandEvent {
            $0.cluster.server.peer.report(.fitness(.unableToRunService(.check), at: $0.now))
        }
        reasons.expect(.restarting, [.follow, failures(on: 3, 2)], "restart")
        reasons.expect(.restarting, [.follow, failures(on: 2, 3)], "none")
        reasons.expect(.restarting, [.follow, failures(on: 2), unfit], "none")
        reasons.expect(.restarting, [failures(on: 1)], "none")
        reasons.expect(.command, [.follow, failures(on: 2)], "none")
    }

    @Test("each guard runs the check of --check-on all, except on a witness that follows")
    func machineCheckOrders() {
        let settings = CommandSettings.checkedEverywhere
        effects.expect(.checked, [.orderChecks], "nothing")
        effects.expect(settings, [.follow, .orderChecks], "check-on")
        effects.expect(settings, [.orderChecks, .orderChecks], "nothing")
        effects.expect(settings, [.becomeWitness, .orderChecks], "check-on")
        effects.expect(
            settings, [.orderChecks, .follow, .becomeWitness, .orderChecks], "check-off")
        effects.expect(settings, [.guardDies, .orderChecks], "nothing")
        effects.expect(
            settings, [.orderChecks, .guardDies, .guardIsReady, .orderChecks], "check-on")
    }

    @Test("each series of failures of the --check-on all check counts as one failed run")
    func machineCheckResults() {
        let settings = CommandSettings.checkedEverywhere
        let counts = CommandStories { "\($0.command.history.health.failedRuns)" }
        let start = CommandEvent.all(.orderChecks, .start)
        counts.expect(settings, [.orderChecks, .fail(3)], "0")
        counts.expect(settings, [start, .fail(2)], "0")
        counts.expect(settings, [start, .fail(3), .fail(4)], "1")
        counts.expect(settings, [start, .fail(3), .pass, .fail(3)], "2")
        counts.expect(.app(check: .all, isStandby: true), [start, .fail(3)], "0")
        fitness.expect(
            settings, [.orderChecks, .pass, .orderChecks, .follow, .fail(1), .orderChecks],
            "failure check in term 5")
    }

    @Test("a check is logged while it matters")
    func checkLog() {
        effects.expect(.checked, [.start, .pass], "log commandHealthy")
        effects.expect(.checked, [.start, .fail(1)], "log commandUnhealthy")
        effects.expect(.checked, [.start, .stop, .fail(1)], "nothing")
        effects.expect(.checked, [.start, .pause, .fail(1)], "nothing")
        effects.expect(.checkedEverywhere, [.orderChecks, .fail(3)], "log commandUnhealthy")
        effects.expect(.checkedEverywhere, [.orderChecks, .fail(4)], "nothing")
    }

    @Test("a timeout of the check is reported only while it explains the current problem")
    func checkTimeout() {
        let flags = CommandStories { "\($0.command.hasCheckTimedOut)" }
        let timeOut = CommandEvent.fail(3, .tookTooLong)
        let retry = CommandEvent.all(.start, timeOut, .stoppedByCheck, .renew, .manage)
        flags.expect(.checked, [.start, .fail(1)], "false")
        flags.expect(.checked, [.start, timeOut], "true")
        flags.expect(.checked, [.start, timeOut, .pass], "false")
        flags.expect(.checked, [retry], "true")
        flags.expect(.checked, [retry, .suspend], "false")
        flags.expect(.checked, [retry, .cannotStart], "false")
        flags.expect(.checkedEverywhere, [.orderChecks, timeOut], "true")
    }

    @Test("the check keeps its full grace period for as long as the service may have failed")
    func gracePeriod() {
        let update = CommandEvent.call { $0.updateHealthCheckGracePolicy($1.node, &$2) }
        let crash = CommandEvent.all(.start, .crash, update)
        effects.expect(.checked, [update], "nothing")
        effects.expect(.exiting, [update], "nothing")
        effects.expect(.checked, [crash], "keep-grace-on")
        effects.expect(.checked, [crash, update], "nothing")
        effects.expect(.checked, [crash, .guardDies, update], "nothing")
        effects.expect(.checked, [crash, .guardDies, .guardIsReady, update], "keep-grace-on")
        effects.expect(
            .checked, [crash, .renew, .start, .pass, .run(2_000), update], "keep-grace-off")
        effects.expect(.command, [crash], "nothing")
        effects.expect(.checkedEverywhere, [crash], "nothing")

        func follower(priority: Int, failedIn term: Term) -> CommandEvent {
            CommandEvent {
                $0.cluster = Rig(Rig.settings(peers: Rig.peers(1, priority, 1)))
                $0.cluster.fitness[2] = Fitness(failure: .init(.start, in: term))
                $0.cluster.lead()
            }
        }
        effects.expect(
            .checked, [follower(priority: 1, failedIn: Term(4)), update], "keep-grace-on")
        effects.expect(.checked, [follower(priority: 0, failedIn: Term(4)), update], "nothing")
        // A missing program counts as a failure in term zero.
        effects.expect(.checked, [follower(priority: 1, failedIn: .zero), update], "nothing")
    }
}
