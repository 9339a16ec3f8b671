import Raft
import Testing

@testable import RaftGuard

@Suite("How raftd detects a hung guard process")
struct WatchdogTests {
    /// Returns a watchdog whose guard was ordered at 0 ms to start the service, with a lease until
    /// 300 ms.
    private func watchdog(_ orders: GuardOrder...) -> LeaseWatchdog {
        var watchdog = LeaseWatchdog(GuardPlan(), at: instant(0))
        watchdog.recordReport(.ready, at: instant(0))
        watchdog.recordOrder(.start(Term(7), leaseUntil: instant(300)), at: instant(0))
        for order in orders { watchdog.recordOrder(order, at: instant(0)) }
        return watchdog
    }

    private let ended = GuardReport.ended(Term(7), CommandEnd(.status(0), because: .lease))

    @Test(
        "if the guard hangs, raftd kills the service itself 5 ms before the extended lease expires")
    func lease() {
        var watchdog = watchdog(.extend(until: instant(400)), .extend(until: instant(350)))
        #expect(watchdog.deadline == instant(395))
        #expect(watchdog.advance(at: instant(394)) == .nothing)
        #expect(watchdog.advance(at: instant(395)) == .killCommand)
    }

    @Test(
        "if the guard hangs during a stop, raftd kills the service 100 ms after the grace period"
    )
    func grace() {
        var watchdog = watchdog(
            .extend(until: instant(9_000)), .stop(by: instant(100)), .stop(by: instant(150)))
        #expect(watchdog.advance(at: instant(200)) == .killCommand)
        #expect(watchdog.deadline == instant(700))
        #expect(watchdog.advance(at: instant(699)) == .nothing)
        #expect(watchdog.advance(at: instant(700)) == .replaceGuard)
    }

    @Test(
        "at lease expiry, raftd repeats the kill every millisecond, because a single kill can miss a process"
    )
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
        "a cleanup that starts after the grace period gets its full ten seconds")
    func cleanup() {
        var watchdog = watchdog(.extend(until: instant(20_000)), .stop(by: instant(100)))
        watchdog.recordReport(.cleaning(Term(7)), at: instant(101))
        #expect(watchdog.deadline == instant(10_201))
        #expect(watchdog.advance(at: instant(10_200)) == .nothing)
        #expect(watchdog.advance(at: instant(10_201)) == .killCommand)
        #expect(watchdog.advance(at: instant(10_701)) == .replaceGuard)
    }

    @Test("a cleanup gets ten seconds even if raftd had to kill the service")
    func lateCleanup() {
        var watchdog = watchdog(.extend(until: instant(9_000)), .stop(by: instant(100)))
        #expect(watchdog.advance(at: instant(200)) == .killCommand)
        watchdog.recordOrder(.extend(until: instant(20_000)), at: instant(201))
        watchdog.recordReport(.cleaning(Term(7)), at: instant(202))
        #expect(watchdog.deadline == instant(10_302))
    }

    @Test("a lease extension that arrives too late does not save a cleanup from being killed")
    func cleanupEnds() {
        var watchdog = watchdog(.stop(by: instant(100)))
        watchdog.recordReport(.cleaning(Term(7)), at: instant(101))
        watchdog.recordOrder(.extend(until: instant(400)), at: instant(290))
        #expect(watchdog.advance(at: instant(395)) == .killCommand)
        watchdog.recordOrder(.extend(until: instant(20_000)), at: instant(396))
        #expect(watchdog.advance(at: instant(396)) == .killCommand)
        #expect(watchdog.advance(at: instant(895)) == .replaceGuard)
    }

    @Test("the watchdog takes no action if the guard reports the service's end in time")
    func punctual() {
        var watchdog = watchdog(.stop(by: instant(100)))
        watchdog.recordReport(ended, at: instant(100))
        #expect(watchdog.deadline == nil)
        #expect(watchdog.advance(at: instant(9_000)) == .nothing)
    }

    @Test(
        "a slow guard is not replaced if it responds just after raftd has killed the service"
    )
    func late() {
        var watchdog = watchdog()
        #expect(watchdog.advance(at: instant(295)) == .killCommand)
        watchdog.recordReport(ended, at: instant(296))
        #expect(watchdog.deadline == nil)
    }

    @Test(
        "a guard that does not start the service within five seconds is replaced, even under a valid lease"
    )
    func notStarted() {
        var watchdog = watchdog(.extend(until: instant(9_000)))
        #expect(watchdog.deadline == instant(5_000))
        #expect(watchdog.advance(at: instant(4_999)) == .nothing)
        #expect(watchdog.advance(at: instant(5_000)) == .replaceGuard)
        let cleaning = LeaseWatchdog(GuardPlan(), at: instant(0), isCleaningUp: true)
        #expect(cleaning.deadline == instant(15_000))
    }

    @Test(
        "once the guard has started the service, the watchdog takes no action until the lease is about to end"
    )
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

    @Test("the watchdog has no deadline while the guard has not been ordered to start the service")
    func idle() {
        var watchdog = LeaseWatchdog(GuardPlan(), at: instant(0))
        watchdog.recordReport(.ready, at: instant(1))
        watchdog.recordOrder(.stop(by: .zero), at: instant(2))
        watchdog.recordOrder(.extend(until: .zero), at: instant(2))
        watchdog.recordOrder(.lastWill(LastWill()), at: instant(2))
        #expect(watchdog.deadline == nil)
    }

    @Test(
        "a guard is replaced if it does not start a standby, and overruled if it does not stop one")
    func standby() {
        let cases: [(hasStarted: Bool, stopBy: UInt64?, at: UInt64, LeaseWatchdog.Action)] = [
            (false, nil, 5_000, .replaceGuard), (false, 9_000, 5_000, .replaceGuard),
            (false, 100, 200, .killCommand), (true, 9_000, 9_100, .killCommand),
        ]
        for (hasStarted, stopBy, time, action) in cases {
            var watchdog = LeaseWatchdog(GuardPlan(), at: .zero)
            watchdog.recordReport(.ready, at: .zero)
            watchdog.recordOrder(.standBy(run: 1), at: .zero)
            if let stopBy { watchdog.recordOrder(.stop(by: instant(stopBy)), at: .zero) }
            if hasStarted { watchdog.recordReport(.started(.zero, process: 812), at: .zero) }
            #expect(watchdog.deadline == instant(time))
            #expect(watchdog.advance(at: instant(time)) == action)
            #expect(action == .replaceGuard || watchdog.deadline == instant(time + 500))
        }
    }
}
