import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("How the start and the end of a run are handled")
struct RunRuleTests {
    private let effects = CommandStories.effects

    private func outcomes(of reason: CommandEnd.RunEndReason, _ exit: ProcessEnd?) -> CommandStories
    {
        CommandStories { rig in
            let outcome = rig.command.classify(CommandEnd(exit, because: reason), at: rig.now)
            return outcome.map { "\($0)" } ?? "none"
        }
    }

    @Test("an end is blamed on the lease only if the run has used a lease that was running out")
    func classify() {
        let kills = outcomes(of: .itself, .signal(9))
        kills.expect(.command, [], "none")
        kills.expect(.command, [.start, .leaseLeft(61)], "crashed")
        kills.expect(.command, [.start, .leaseLeft(60)], "killedAtLeaseEnd")
        kills.expect(.command, [.start, .stop, .leaseLeft(0)], "killedWhileStopping")
        kills.expect(.command, [.start, .leaseLeft(60), .stop], "stoppedAtLeaseEnd")
        kills.expect(.standby, [.start], "crashed")
        outcomes(of: .itself, .status(3)).expect(.command, [.start, .leaseLeft(0)], "crashed")
        outcomes(of: .lostGuard, .signal(9)).expect(.command, [.start], "lostGuard")
        outcomes(of: .lease, nil).expect(.command, [.manage], "missedStart")
        outcomes(of: .lease, nil).expect(.command, [.start], "lostLease")
        outcomes(of: .lease, .status(0)).expect(.command, [.manage], "lostLease")
    }

    @Test("a pause excuses a stopped unit and a failed check, but not a command that crashes")
    func reaction() {
        let restart = "log commandEnded, restart after 100 ms"
        let resign = "log commandEnded, resign"
        effects.expect(.units, [.start, .crash], resign)
        effects.expect(.units, [.start, .pause, .crash], restart)
        effects.expect(.checked, [.start, .stoppedByCheck], resign)
        effects.expect(.checked, [.start, .pause, .stoppedByCheck], restart)
        effects.expect(.checked, [.start, .pause, .crash], resign)
        effects.expect(.exiting, [.start, .stoppedByCheck], "log commandEnded, exit with 1")
        effects.expect(.standby, [.start, .crash], restart)
        effects.expect(.standby, [.promote, .started(812), .crash], resign)
        effects.expect(.command, [.start, .stop, .end(.shutdown, .status(0))], "log commandEnded")
    }

    @Test("a minute of running resets the backoff only if the service has passed its check")
    func backoff() {
        let settings = CommandSettings.app(onExit: .restart, check: .leader)
        let retry = CommandEvent.all(.start, .crash, .renew, .start)
        let restart = "log commandEnded, restart after"
        effects.expect(settings, [retry, .run(60_000), .crash], "\(restart) 200 ms")
        effects.expect(settings, [retry, .pass, .run(60_000), .crash], "\(restart) 100 ms")
    }

    @Test("a failed start is logged again only after another failure or a stop")
    func failedStart() {
        let retry = CommandEvent.all(.manage, .cannotStart, .renew, .manage)
        let logged = "log commandCannotStart, resign"
        effects.expect(.command, [.manage, .cannotStart], logged)
        effects.expect(.command, [retry, .cannotStart], "resign")
        effects.expect(.command, [retry, .report(.cannotStart(Term(5), errno: 13))], logged)
        effects.expect(.command, [retry, .stop, .stopped, .manage, .cannotStart], logged)
        effects.expect(.command, [retry, .stop, .cannotStart], "nothing")
        effects.expect(
            .command, [retry, .stop, .cannotStart, .renew, .renew, .manage, .cannotStart], logged)
        effects.expect(
            .standby, [.manage, .cannotStart], "log commandCannotStart, restart after 100 ms")
    }

    @Test("the log mentions each start and end of a process once")
    func log() {
        effects.expect(.command, [.start], "log commandStarted")
        effects.expect(.standby, [.start], "log standbyStarted")
        effects.expect(.units, [.start, .started(900)], "nothing")
        effects.expect(.command, [.start, .stop, .stopped], "log commandEnded")
        effects.expect(.command, [.start, .suspend, .suspend], "nothing")
        effects.expect(.addressOnly, [.start], "nothing")
        effects.expect(.addressOnly, [.start, .stop, .stopped], "nothing")
        effects.expect(.addressOnly, [.start, .end(.lease, .status(0))], "log commandEnded")
    }

    @Test("a run ends with its guard, unless the next guard has to clean up after it")
    func lostGuard() {
        let ended = "log commandEnded, restart after 100 ms"
        effects.expect(.command, [.guardDies], "log guardLost")
        effects.expect(.command, [.start, .guardDies], "log guardLost, \(ended)")
        effects.expect(
            .withAddress, [.addAddress, .guardDies], "log guardLost, log floatingIPRemoved")
        effects.expect(.standbyWithCleanup, [.start, .guardDies], "log guardLost, \(ended)")
        effects.expect(.withCleanup, [.start, .guardDies], "log guardLost")
        effects.expect(.withCleanup, [.start, .guardDies, .guardIsReady], ended)
        effects.expect(
            .withCleanup, [.start, .guardDies, .noNewGuard], "log cleanupFailed, \(ended)")
        effects.expect(.withCleanup, [.guardDies, .noNewGuard], "nothing")
        effects.expect(.command, [.start, .noNewGuard], ended)
    }

    @Test("a new guard cancels the backoff only if no guard could be started before")
    func newGuard() {
        let loss = CommandEvent.all(.start, .guardDies)
        effects.expect(.command, [loss, .guardIsReady, .manage], "nothing")
        effects.expect(.command, [loss, .noNewGuard, .guardIsReady, .manage], "start in term 5")
    }

    @Test("a stopped retry shows the earlier failure again, unless it has disproved that failure")
    func stoppedRetry() {
        let states = CommandStories { rig in
            let report = rig.command.makeCommandReport(on: rig.peer, at: rig.now)
            return Rig.list(["\(report.state)", report.lastStatus.map { "status \($0)" }])
        }
        let retry = CommandEvent.all(.start, .crash, .renew, .start)
        let stop = CommandEvent.all(.stop, .stopped)
        states.expect(.command, [retry, .run(4_999), stop], "backingOff, status 3")
        states.expect(.command, [retry, .run(5_000), stop], "idle, status 0")
        states.expect(.command, [.manage, .cannotStart, .renew, .manage, stop], "idle, status 0")
        states.expect(.command, [.manage, .stop, .cannotStart], "idle")
        // A kill at the end of the lease causes a backoff, but is no failure of the service.
        let kill = CommandEvent.all(.start, .renew, .leaseLeft(60), .end(.itself, .signal(9)))
        states.expect(.command, [kill, .renew, .manage, stop], "idle, status 0")
    }

    @Test("an outage lasts until the lease is back or a later term has a leader")
    func outage() {
        let advice = CommandStories { rig in
            let report = rig.command.makeCommandReport(on: rig.peer, at: rig.now)
            return report.suggestedElectionTimeout.map { "\($0.milliseconds) ms" } ?? "none"
        }
        let look = CommandEvent.call { $0.interruptions.recordOutageIfEnded($1.node, at: $2.now) }
        let election = CommandEvent { $0.cluster.hear(.probe(Probe(term: Term(6))), from: 3) }
        let expire = CommandEvent.all(.leaseLeft(0), .end(.lease, .status(0)))
        advice.expect(.command, [.start, expire, look], "none")
        advice.expect(.command, [.start, expire, election, look], "none")
        // An election timeout of 600 ms survives an outage of 200 ms.
        advice.expect(.command, [.start, .renew, expire, look], "600 ms")
        advice.expect(.command, [.start, expire, .follow, look], "600 ms")
        advice.expect(.command, [.start, expire, .follow, look, .wait(500), look], "600 ms")
    }

    @Test("the history shows an outage from each failure until the next start")
    func history() {
        let outages = CommandStories {
            var cluster = $0.cluster
            return Rig.list(cluster.askForOutages().map { "\($0.cause)" })
        }
        let tell = CommandEvent.call { $0.reportAvailability(to: &$1, .running, at: $2.now) }
        outages.expect(.command, [.trackOutages, .start, tell], "nothing")
        outages.expect(.command, [.trackOutages, .manage, .cannotStart], "start")
        outages.expect(
            .command, [.trackOutages, .start, tell, .crash, .renew, .start, tell, .guardDies],
            "failed, lostGuard")
    }

    @Test("a report counts at most the last 1,000 interruptions, and the metric counts them all")
    func manyInterruptions() {
        var tracker = LeaseExpiryTracker()
        let run = CommandRun(in: Term(5), at: .zero, leaseUntil: .zero)
        for _ in 1...1_001 { tracker.recordInterruption(of: run) }
        var report = CommandReport(state: .idle, timeInState: .zero)
        tracker.addSummary(to: &report, Timing(), at: .zero)
        #expect([report.interruptions, tracker.total] == [1_000, 1_001])
    }
}
