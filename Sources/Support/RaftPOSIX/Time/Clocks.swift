import Glibc
package import Raft
import Synchronization

extension Instant {
    /// The time since this machine was started, the same in all its processes.
    ///
    /// A lease needs a clock that never goes back, never jumps, and keeps the rate of the hardware.
    /// The system has none:
    ///
    /// - `CLOCK_MONOTONIC` stops while the machine sleeps. A leader that wakes up after an hour
    ///   would believe that its lease has some time left. A time service may also change the clock's
    ///   rate: `chronyd` by 8 %, and the kernel allows 10 % and more.
    /// - `CLOCK_BOOTTIME` goes on while the machine sleeps, but its rate may change in the same way.
    /// - `CLOCK_MONOTONIC_RAW` keeps its rate, but stops while the machine sleeps.
    ///
    /// The first two always have the same rate, so their difference is the time that the machine
    /// has slept. This clock is the third one plus that difference.
    ///
    /// Setting the wall clock changes nothing. A virtual machine that is paused from outside may
    /// not notice the pause, because none of its own clocks shows it.
    package static var now: Instant {
        let slept = SystemClock.slept()
        return Instant(microseconds: (SystemClock.monotonicRaw.nanoseconds + slept) / 1_000)
    }
}

/// A clock of the system that cannot be set; `Instant.now` says how they differ.
struct SystemClock {
    static let monotonic = SystemClock(id: CLOCK_MONOTONIC)
    static let sinceBoot = SystemClock(id: CLOCK_BOOTTIME)
    static let monotonicRaw = SystemClock(id: CLOCK_MONOTONIC_RAW)

    let id: clockid_t

    /// The time of the clock, above zero.
    var nanoseconds: UInt64 {
        var time = timespec()
        let result = unsafe clock_gettime(id, &time)
        // The call can only fail on Linux before 2.6.39, which lacks some of these clocks.
        precondition(result == 0, "clock_gettime: \(ErrorNumber.last)")
        return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
    }

    private static let longestSleep = Atomic<UInt64>(0)

    /// The nanoseconds that the machine has slept so far.
    ///
    /// Two clocks cannot be read at the same instant. `CLOCK_MONOTONIC` is read last, so that the
    /// difference is never too long. The longest difference counts, so that time never goes back.
    fileprivate static func slept() -> UInt64 {
        let everything = sinceBoot.nanoseconds
        let awake = monotonic.nanoseconds
        let slept = everything > awake ? everything - awake : 0
        return longestSleep.max(slept, ordering: .relaxed).newValue
    }
}

/// The time of day, which can jump, so no lease or election depends on it.
package enum WallClock {
    /// The time in UTC with milliseconds, such as `2026-01-31T23:59:59.123Z` (RFC 3339).
    package static var timestamp: String { timestamp(millisecondsAgo: 0) }

    /// The time that it was this many milliseconds ago, written like ``timestamp``.
    package static func timestamp(millisecondsAgo: Int) -> String {
        let time = Int(millisecondsSince1970) - millisecondsAgo
        return text("%Y-%m-%dT%H:%M:%S", time / 1_000)
            + ".\(String(1_000 + time % 1_000).dropFirst())Z"
    }

    /// The time in the format of HTTP's `Date`: `Sun, 06 Nov 1994 08:49:37 GMT` (RFC 9110, §5.6.7).
    package static var httpDate: String { httpDate(secondsSince1970: time(nil)) }

    static func httpDate(secondsSince1970 seconds: Int) -> String {
        text("%a, %d %b %Y %H:%M:%S GMT", seconds)
    }

    /// The time in whole seconds since the beginning of 2026, in UTC; zero before that.
    package static var secondsSince2026: UInt64 {
        let start: UInt64 = 1_767_225_600
        return max(millisecondsSince1970 / 1_000, start) - start
    }

    /// The time in whole milliseconds since the beginning of 1970, in UTC.
    package static var millisecondsSince1970: UInt64 {
        var time = timespec()
        guard unsafe clock_gettime(CLOCK_REALTIME, &time) == 0, time.tv_sec >= 0 else { return 0 }
        return UInt64(time.tv_sec) * 1_000 + UInt64(time.tv_nsec) / 1_000_000
    }

    /// The names are English: no program here sets a locale.
    private static func text(_ format: String, _ seconds: Int) -> String {
        var (seconds, parts) = unsafe (seconds, tm())
        unsafe gmtime_r(&seconds, &parts)
        var text = [CChar](repeating: 0, count: 64)
        let count = unsafe strftime(&text, text.count, format, &parts)
        return String(decoding: text[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }
}
