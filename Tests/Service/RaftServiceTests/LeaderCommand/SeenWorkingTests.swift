import Raft
import RaftGuard
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("A run is known to have worked only up to its last passed check")
struct SeenWorkingTests {
    private let minute = CommandEvent.run(60_000)

    @Test("the failback's healthy minute needs a pass at its end, unless no check runs")
    func healthyMinute() {
        // A failure that has been erased no longer delays the failback.
        let erased = CommandStories { "\(!$0.hasDelayAfterFailure)" }
        let retry = CommandEvent.all(.start, .crash, .renew, .start)
        erased.expect(.checked, [retry, .pass, minute], "false")
        erased.expect(.checked, [retry, .pass, .run(59_000), .passAgain, minute], "false")
        erased.expect(.checked, [retry, .pass, minute, .passAgain, .run(1)], "true")
        erased.expect(.checked, [retry, .pass, .pause, minute], "true")
        erased.expect(.command, [retry, minute], "true")

        let unitCrash = CommandEvent.report(
            .crashed(Term(5), CommandEnd(.status(1), because: .itself)))
        erased.expect(
            .checkedUnits, [retry, .pass, minute, unitCrash, .run(1), .pass, .run(1)], "false")
    }

    @Test(
        "a run that its check has ended resets the backoff only after a pass in its second minute")
    func backoff() {
        let effects = CommandStories.effects
        let settings = CommandSettings.app(onExit: .restart, check: .leader)
        let retry = CommandEvent.all(.start, .crash, .renew, .start, .pass)
        let reset = "log commandEnded, restart after 100 ms"
        let doubled = "log commandEnded, restart after 200 ms"
        effects.expect(settings, [retry, minute, .stoppedByCheck], doubled)
        effects.expect(settings, [retry, minute, .passAgain, .stoppedByCheck], reset)
        effects.expect(settings, [retry, .pause, minute, .resume, .stoppedByCheck], reset)
        effects.expect(settings, [retry, .pause, .resume, minute, .stoppedByCheck], doubled)
        effects.expect(settings, [retry, minute, .crash], reset)
    }

    @Test("a proven leader tells clients the age of its last pass, while its check is on")
    func report() {
        let ages = CommandStories {
            let health = $0.command.makeCommandReport(on: $0.peer, at: $0.now).health
            return health.timeSinceSeenWorking.map { "\($0.milliseconds) ms" } ?? "none"
        }
        ages.expect(.checked, [.start, .pass, .run(1_000)], "none")
        ages.expect(.checked, [.start, .pass, minute], "60000 ms")
        ages.expect(.checked, [.start, .pass, minute, .passAgain, .run(5)], "5 ms")
        ages.expect(.checked, [.start, .pass, .pause, minute], "none")
        ages.expect(.command, [.start, minute], "none")
        ages.expect(.checkedEverywhere, [.orderChecks, .start, .pass, .pause, minute], "60000 ms")
    }

    @Test("under --check-on all, a pass from before the run does not count for it")
    func passOfSpare() {
        let known = CommandStories { "\($0.command.check.lastSeenWorking(at: $0.now) != nil)" }
        known.expect(.checkedEverywhere, [.orderChecks, .manage, .pass, .started(0)], "false")
        known.expect(.checkedEverywhere, [.orderChecks, .start, .pass], "true")
    }
}
