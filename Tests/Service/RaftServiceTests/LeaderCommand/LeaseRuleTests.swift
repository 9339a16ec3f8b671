import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("When the service is started, extended and stopped")
struct LeaseRuleTests {
    private let effects = CommandStories.effects

    @Test("the service starts only with enough lease, a ready guard and no backoff")
    func start() {
        effects.expect(.command, [.manage], "start in term 5")
        for blocker: CommandEvent in [.follow, .handOver, .guardDies, .silence, .wait(198)] {
            effects.expect(.command, [blocker, .manage], "nothing")
        }
        effects.expect(.command, [.wait(197), .manage], "start in term 5")
        effects.expect(.command, [.start, .crash, .wait(99), .manage], "nothing")
        effects.expect(.command, [.start, .crash, .wait(100), .manage], "start in term 5")
        effects.expect(.command, [.noNewGuard, .manage], "log commandCannotStart, resign")
    }

    @Test("a renewed lease is passed on once, and only while the guard can still use it")
    func extend() {
        effects.expect(.command, [.start, .manage], "nothing")
        effects.expect(.command, [.start, .renew, .leaseLeft(61), .manage], "extend")
        effects.expect(.command, [.start, .renew, .leaseLeft(60), .manage], "nothing")
        effects.expect(.command, [.start, .renew, .manage, .manage], "nothing")
        effects.expect(.command, [.start, .stop, .renew, .manage], "extend")
        effects.expect(.command, [.start, .linger, .renew, .manage], "nothing")
    }

    @Test("a peer that no longer leads the run's term orders one stop")
    func stop() {
        let reelect = CommandEvent { $0.cluster.lead() }
        for loss: CommandEvent in [.follow, .loseQuorum, .all(.follow, reelect)] {
            effects.expect(.command, [.start, loss, .manage], "stop within the lease")
            effects.expect(.command, [.start, loss, .manage, .manage], "nothing")
        }
    }

    @Test("a run is interrupted once the guard has asked it to stop for lack of a lease")
    func interruption() {
        let terms = CommandStories { $0.command.interruptedTerm(at: $0.now)?.description ?? "none" }
        terms.expect(.command, [.start, .leaseLeft(61)], "none")
        terms.expect(.command, [.start, .leaseLeft(60)], "5")
        terms.expect(.command, [.start, .linger, .leaseLeft(60)], "none")
        terms.expect(.standby, [.start], "none")
    }

    @Test("the event loop wakes up for the next start, stop deadline or cleanup that can happen")
    func wakeUp() {
        let times = CommandStories { rig in
            let time = rig.command.nextWakeUpTime(given: rig.peer.node)
            return time.map { "\(($0 - rig.now).milliseconds) ms" } ?? "never"
        }
        times.expect(.command, [.start], "never")
        times.expect(.command, [.start, .stop], "3000 ms")
        times.expect(.command, [.start, .stop, .wait(500), .stop], "2500 ms")
        times.expect(.command, [.start, .linger, .stop], "never")
        times.expect(.command, [.start, .crash], "100 ms")
        times.expect(.command, [.start, .crash, .follow], "never")
        times.expect(.command, [.start, .crash, .wait(400), .manage], "never")
        times.expect(.command, [.start, .guardDies], "never")
        times.expect(.command, [.start, .leaseLeft(0), .manage], "never")
        times.expect(.units, [.start, .leaseLeft(1), .manage], "never")
        times.expect(.units, [.start, .leaseLeft(0), .manage], "1000 ms")
        times.expect(.standby, [.follow, .start, .crash], "100 ms")
        times.expect(.standby, [.start, .crash, .shutDown, .wait(100), .manage], "never")
        times.expect(.standbyWithCleanup, [.start, .cleanupFails], "100 ms")
        times.expect(.withCleanup, [.start, .guardDies], "11000 ms")
        times.expect(.withCleanup, [.cleanupFails, .guardDies], "never")
        times.expect(.withCleanup, [.cleanupFails, .guardDies, .guardIsReady], "100 ms")
        times.expect(.withCleanup, [.retryCleanup], "11000 ms")
        times.expect(.withCleanup, [.retryCleanup, .guardDies, .guardIsReady], "200 ms")
    }

    @Test("a hand-over waits only for a run that has a lease and can still be killed")
    func work() {
        let states = CommandStories { "\($0.command.work)" }
        states.expect(.command, [], "ended")
        states.expect(.command, [.manage], "running")
        states.expect(.command, [.start, .linger], "stuck")
        states.expect(.withCleanup, [.retryCleanup], "ended")
        states.expect(.withCleanup, [.retryHangs], "stuck")
        states.expect(.standby, [.start], "ended")
        states.expect(.standby, [.start, .linger], "ended")
        states.expect(.standbyWithCleanup, [.start, .retryHangs], "stuck")
    }

    @Test("a run that misses its stop deadline is logged once as stuck")
    func overdue() {
        let lingers = "log commandLingers"
        effects.expect(.command, [.start, .stop, .wait(2_999), .checkDeadlines], "nothing")
        effects.expect(.command, [.start, .stop, .wait(3_000), .checkDeadlines], lingers)
        effects.expect(.command, [.start, .linger, .linger], "nothing")

        let reasons = CommandStories { $0.command.run?.problem ?? "none" }
        let overdue: [CommandEvent] = [.start, .stop, .wait(3_000), .checkDeadlines]
        let reason = "it was killed, but some of its processes are still there"
        reasons.expect(.command, overdue, reason)
        reasons.expect(.units, overdue, "\(reason): systemd has not stopped it yet")
    }

    @Test("each guard hears of a pause once, and only units are left to the operator")
    func pause() {
        effects.expect(.units, [.pause], "pause")
        effects.expect(.units, [.pause, .pause], "nothing")
        effects.expect(.units, [.pause, .resume], "resume")
        effects.expect(.units, [.guardDies, .pause], "nothing")
        effects.expect(.units, [.pause, .guardDies, .guardIsReady, .pause], "pause")

        let pauses = CommandStories { "\($0.command.workPause)" }
        pauses.expect(.units, [.start], "notPaused")
        pauses.expect(.command, [.start, .pause], "notPaused")
        pauses.expect(.units, [.start, .pause], "leftRunning")
        pauses.expect(.units, [.start, .pause, .stopped], "leftRunning")
        pauses.expect(.units, [.start, .pause, .activate], "leftStopped")
        pauses.expect(.units, [.start, .pause, .activate, .stopped], "leftStopped")
    }

    @Test("a missing store socket makes the leader resign, at most once in ten minutes")
    func socket() {
        let react = CommandEvent { $0.step { $0.resignIfStoreSocketIsMissing(&$2) } }
        let resign = CommandEvent.all(.start, .loseSocket, react)
        effects.expect(.command, [.loseSocket], "log socketFailed")
        effects.expect(.command, [.start, react], "nothing")
        effects.expect(.standby, [resign], "nothing")
        effects.expect(.command, [resign], "stop within 2000 ms, resign")
        effects.expect(.command, [resign, .wait(599_999), react], "nothing")
        effects.expect(.command, [resign, .wait(600_000), react], "stop within 2000 ms, resign")

        let fitness = CommandStories { $0.fitness }
        let failure = "failure run in term 5"
        fitness.expect(.command, [resign, .wait(599_999)], "\(failure), must not preempt")
        fitness.expect(.command, [resign, .wait(600_000)], failure)
    }

    @Test("a replaced leader gives up its lease if more than 300 ms are left")
    func replaced() {
        let react = CommandEvent.call { $0.abandonLeaseIfReplaced(on: &$1, &$2) }
        let replace = CommandEvent.all(.follow, .longLease(301), react)
        let abandon = "stop within 50 ms, log leaseAbandoned"
        effects.expect(.command, [.start, replace], abandon)
        effects.expect(.withAddress, [.start, replace], "release-address, \(abandon)")
        effects.expect(.command, [.start, replace, react], "nothing")
        effects.expect(.command, [.start, .linger, replace], "nothing")
        effects.expect(.command, [.start, .follow, .longLease(300), react], "nothing")
        // Without a later term, nobody can have taken over.
        effects.expect(
            .command, [.start, .loseQuorum, .shutDown, .longLease(2_900), react], "nothing")
    }

    @Test("the lease of a run that may have left work behind stays in use")
    func leaseInUse() {
        let rests = CommandStories {
            "\(max(.zero, $0.command.leaseInUseUntil - $0.now).milliseconds) ms"
        }
        let remains = CommandEvent.report(.workMayRemain)
        effects.expect(.units, [.start, remains], "log commandMayRemain")
        effects.expect(.command, [.start, .cannotKill], "log commandCannotEnd")
        rests.expect(.command, [.start, .stopped], "0 ms")
        rests.expect(.units, [.start, remains], "297 ms")
        rests.expect(
            .withCleanup, [.start, .leaseLeft(9), .report(.cleanupFailed(.tookTooLong))], "9 ms")
        rests.expect(.standby, [.promote, .cannotKill, .stopped, .start, .cannotKill], "297 ms")
    }
}
