import Raft
import Testing

@testable import RaftGuard

@Suite("A hung guard")
struct WatchdogTests {
    /// A watchdog whose guard was ordered at 0 ms to start a command, with a lease until 300 ms.
    private func watchdog(_ orders: GuardOrder...) -> LeaseWatchdog {
        var watchdog = LeaseWatchdog(GuardPlan(), at: instant(0))
        watchdog.recordReport(.ready, at: instant(0))
        watchdog.recordOrder(.start(Term(7), leaseUntil: instant(300)), at: instant(0))
        for order in orders { watchdog.recordOrder(order, at: instant(0)) }
        return watchdog
    }

    private let ended = GuardReport.ended(Term(7), CommandEnd(.status(0), because: .lease))

    @Test("the daemon kills the command itself 5 ms before the extended lease expires")
    func lease() {
        var watchdog = watchdog(.extend(until: instant(400)), .extend(until: instant(350)))
        #expect(watchdog.deadline == instant(395))
        #expect(watchdog.advance(at: instant(394)) == .nothing)
        #expect(watchdog.advance(at: instant(395)) == .killCommand)
    }

    @Test("the daemon kills the command 100 ms after the grace period, then replaces the guard")
    func grace() {
        var watchdog = watchdog(
            .extend(until: instant(9_000)), .stop(by: instant(100)), .stop(by: instant(150)))
        #expect(watchdog.advance(at: instant(200)) == .killCommand)
        #expect(watchdog.deadline == instant(700))
        #expect(watchdog.advance(at: instant(699)) == .nothing)
        #expect(watchdog.advance(at: instant(700)) == .replaceGuard)
    }

    @Test("at lease expiry the daemon kills every millisecond, because one kill can miss a process")
    func killsAgain() {
        var watchdog = watchdog()
        for time: UInt64 in stride(from: 295, to: 795, by: 1) {
            #expect(watchdog.deadline == instant(time))
            #expect(watchdog.advance(at: instant(time - 1)) == .nothing)
            #expect(watchdog.advance(at: instant(time)) == .killCommand)
        }
        #expect(watchdog.advance(at: instant(795)) == .replaceGuard)
    }

    @Test(
        "a clean-up that starts after the grace period gets its full ten seconds")
    func cleanup() {
        var watchdog = watchdog(.extend(until: instant(20_000)), .stop(by: instant(100)))
        watchdog.recordReport(.cleaning(Term(7)), at: instant(101))
        #expect(watchdog.deadline == instant(10_201))
        #expect(watchdog.advance(at: instant(10_200)) == .nothing)
        #expect(watchdog.advance(at: instant(10_201)) == .killCommand)
        #expect(watchdog.advance(at: instant(10_701)) == .replaceGuard)
    }

    @Test("a clean-up gets ten seconds even if the daemon had to kill the command")
    func lateCleanup() {
        var watchdog = watchdog(.extend(until: instant(9_000)), .stop(by: instant(100)))
        #expect(watchdog.advance(at: instant(200)) == .killCommand)
        watchdog.recordOrder(.extend(until: instant(20_000)), at: instant(201))
        watchdog.recordReport(.cleaning(Term(7)), at: instant(202))
        #expect(watchdog.deadline == instant(10_302))
    }

    @Test("a clean-up is killed at lease expiry, and a late extension does not save it")
    func cleanupEnds() {
        var watchdog = watchdog(.stop(by: instant(100)))
        watchdog.recordReport(.cleaning(Term(7)), at: instant(101))
        watchdog.recordOrder(.extend(until: instant(400)), at: instant(290))
        #expect(watchdog.advance(at: instant(395)) == .killCommand)
        watchdog.recordOrder(.extend(until: instant(20_000)), at: instant(396))
        #expect(watchdog.advance(at: instant(396)) == .killCommand)
        #expect(watchdog.advance(at: instant(895)) == .replaceGuard)
    }

    @Test("a guard that reports the end in time is left alone")
    func punctual() {
        var watchdog = watchdog(.stop(by: instant(100)))
        watchdog.recordReport(ended, at: instant(100))
        #expect(watchdog.deadline == nil)
        #expect(watchdog.advance(at: instant(9_000)) == .nothing)
    }

    @Test("a guard that reports the end late is not replaced")
    func late() {
        var watchdog = watchdog()
        #expect(watchdog.advance(at: instant(295)) == .killCommand)
        watchdog.recordReport(ended, at: instant(296))
        #expect(watchdog.deadline == nil)
    }

    @Test("a guard that does not start the command in five seconds is replaced, despite a lease")
    func notStarted() {
        var watchdog = watchdog(.extend(until: instant(9_000)))
        #expect(watchdog.deadline == instant(5_000))
        #expect(watchdog.advance(at: instant(4_999)) == .nothing)
        #expect(watchdog.advance(at: instant(5_000)) == .replaceGuard)
        let cleaning = LeaseWatchdog(GuardPlan(), at: instant(0), isCleaningUp: true)
        #expect(cleaning.deadline == instant(15_000))
    }

    @Test("a guard that has started the command is left alone while the lease lasts")
    func started() {
        var watchdog = watchdog(.extend(until: instant(9_000)))
        watchdog.recordReport(.started(Term(7), process: 812), at: instant(3))
        #expect(watchdog.deadline == instant(8_995))
        #expect(watchdog.advance(at: instant(8_994)) == .nothing)
    }

    @Test("a guard that does not report ready within five seconds is replaced")
    func notReady() {
        var watchdog = LeaseWatchdog(GuardPlan(), at: instant(0))
        #expect(watchdog.deadline == instant(5_000))
        #expect(watchdog.advance(at: instant(4_999)) == .nothing)
        #expect(watchdog.advance(at: instant(5_000)) == .replaceGuard)
    }

    @Test("there is no deadline without a start order")
    func idle() {
        var watchdog = LeaseWatchdog(GuardPlan(), at: instant(0))
        watchdog.recordReport(.ready, at: instant(1))
        watchdog.recordOrder(.stop(by: .zero), at: instant(2))
        watchdog.recordOrder(.extend(until: .zero), at: instant(2))
        watchdog.recordOrder(.lastWill(LastWill()), at: instant(2))
        #expect(watchdog.deadline == nil)
    }
}
