import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("When a failed cleanup is retried, and what waits for the retry")
struct CleanupRuleTests {
    private let effects = CommandStories.effects
    private let exit = CommandEvent { $0.command.exitUrgency = .orderly }
    private let hurry = CommandEvent { $0.command.exitUrgency = .hurried }

    /// The order to repeat a cleanup that belongs to no run.
    private let retry = "clean-up 0"

    @Test("a retry skips its backoff once before a start, and once before the exit")
    func triggers() {
        effects.expect(.withCleanup, [.cleanupFails, .manage], retry)
        effects.expect(.withCleanup, [.start, .cleanupFails, .stopped, .manage], "clean-up 5")
        effects.expect(.withCleanup, [.retryCleanup, .manage], "nothing")
        effects.expect(.withCleanup, [.retryCleanup, .retryFails, .manage], "start in term 5")
        for noStart: CommandEvent in [.follow, .handOver] {
            effects.expect(.withCleanup, [noStart, .cleanupFails, .wait(99), .manage], "nothing")
            effects.expect(.withCleanup, [noStart, .cleanupFails, .wait(100), .manage], retry)
        }
        effects.expect(.withCleanup, [.retryCleanup, .retryFails, .follow, .manage], "nothing")
        let lastTry = CommandEvent.all(.follow, .cleanupFails, exit, .manage)
        effects.expect(.withCleanup, [lastTry], retry)
        effects.expect(.withCleanup, [lastTry, .retryFails, .wait(20_000), .manage], "nothing")
        effects.expect(.withCleanup, [.follow, .retryCleanup, exit, .manage], "nothing")
        effects.expect(.withCleanup, [.follow, hurry, .retryCleanup], "nothing")
        effects.expect(.withCleanup, [.guardDies, .retryCleanup], "nothing")
    }

    @Test("a retry runs while a standby waits, and delays its start and its promotion")
    func standby() {
        let settings = CommandSettings.standbyWithCleanup
        let ready = CommandEvent.all(.start, .ask, .cleanupFails)
        effects.expect(settings, [.start, .cleanupFails, .manage], "nothing")
        effects.expect(settings, [.start, .retryCleanup], retry)
        effects.expect(settings, [.manage, .retryCleanup], "nothing")
        effects.expect(settings, [.start, .retryCleanup, .stopped, .manage], "nothing")
        effects.expect(settings, [.cleanupFails, .manage], "stand-by")
        effects.expect(settings, [ready, .manage], retry)
        effects.expect(settings, [ready, .follow, .manage], "nothing")
        effects.expect(settings, [ready, .handOver, .manage], "nothing")
        effects.expect(settings, [ready, .manage, .retryFails, .manage], "lead in term 5")
    }

    @Test("the log mentions a new problem, a hanging retry and a repair once each")
    func log() {
        let succeeds = CommandEvent.report(.cleanupRetryEnded(hasSucceeded: true))
        let timesOut = CommandEvent.report(.cleanupFailed(.tookTooLong))
        effects.expect(.withCleanup, [.cleanupFails, .cleanupFails], "nothing")
        effects.expect(.withCleanup, [.cleanupFails, timesOut], "log cleanupFailed")
        effects.expect(.withCleanup, [.cleanupFails, timesOut, timesOut], "nothing")
        effects.expect(.withCleanup, [.retryCleanup, .retryFails], "nothing")
        effects.expect(.withCleanup, [.retryCleanup, succeeds], "log cleanupSucceeded")
        effects.expect(.withCleanup, [succeeds], "nothing")
        effects.expect(.withCleanup, [.retryCleanup, .wait(10_999), .checkDeadlines], "nothing")
        effects.expect(.withCleanup, [.retryHangs], "log commandLingers")
        effects.expect(.withCleanup, [.retryHangs, .checkDeadlines], "nothing")
    }

    @Test("only a first timeout at the end of the lease counts as a cleanup that was cut off")
    func cutOff() {
        let verdicts = CommandStories { "\($0.command.failedCleanup?.wasOnlyCutOff == true)" }
        let timesOut = CommandEvent.report(.cleanupFailed(.tookTooLong))
        verdicts.expect(.withCleanup, [.start, .leaseLeft(110), timesOut], "true")
        verdicts.expect(.withCleanup, [.start, .leaseLeft(111), timesOut], "false")
        verdicts.expect(.withCleanup, [.start, .leaseLeft(0), .cleanupFails], "false")
        verdicts.expect(.withCleanup, [.start, .leaseLeft(0), .cleanupFails, timesOut], "false")
        verdicts.expect(.withCleanup, [.start, .leaseLeft(0), timesOut, .cleanupFails], "false")
        verdicts.expect(.withCleanup, [.start, .leaseLeft(0), .cannotKill, timesOut], "false")
    }

    @Test("raftd's exit waits for a standby and for one last retry, unless they are stuck")
    func exitDelay() {
        let delays = CommandStories { "\($0.command.delaysExit)" }
        delays.expect(.standby, [.start], "true")
        delays.expect(.standby, [.start, .linger], "false")
        delays.expect(.command, [.start], "false")
        delays.expect(.withCleanup, [exit, .cleanupFails], "true")
        delays.expect(.withCleanup, [exit, .retryCleanup], "true")
        delays.expect(.withCleanup, [exit, .retryCleanup, .retryFails], "false")
        delays.expect(.withCleanup, [exit, .retryHangs], "false")
        delays.expect(.withCleanup, [hurry, .cleanupFails], "false")
        delays.expect(.withCleanup, [exit, .cleanupFails, .guardDies], "false")
    }
}
