import Glibc
package import Raft
import Synchronization

extension Instant {
    /// The time since this machine booted, which is the same for all its processes.
    ///
    /// A lease needs a clock that never goes back, never jumps, and runs at the rate of the
    /// hardware. No single Linux clock is suitable:
    ///
    /// - `CLOCK_MONOTONIC` stops while the machine sleeps. A leader that woke up after an hour
    ///   would believe that its lease still had time left. A time service may also change the rate
    ///   of this clock. `chronyd` can change it by 8%, and the kernel allows 10% and more.
    /// - `CLOCK_BOOTTIME` keeps running while the machine sleeps, but its rate may change in the
    ///   same way.
    /// - `CLOCK_MONOTONIC_RAW` keeps its rate, but stops while the machine sleeps.
    ///
    /// The first two clocks always have the same rate, so their difference is the time that the
    /// machine has slept. This property adds that difference to `CLOCK_MONOTONIC_RAW`.
    ///
    /// Setting the wall clock has no effect. A virtual machine that its hypervisor freezes may not
    /// notice the missing time, because none of its own clocks shows it.
    package static var now: Instant {
        let slept = SystemClock.nanosecondsAsleep()
        return Instant(microseconds: (SystemClock.monotonicRaw.nanoseconds + slept) / 1_000)
    }
}

/// One of the Linux clocks that cannot be set, such as `CLOCK_MONOTONIC`.
///
/// The documentation of `Instant.now` explains how these clocks differ.
struct SystemClock {
    static let monotonic = SystemClock(id: CLOCK_MONOTONIC)
    static let sinceBoot = SystemClock(id: CLOCK_BOOTTIME)
    static let monotonicRaw = SystemClock(id: CLOCK_MONOTONIC_RAW)

    let id: clockid_t

    /// The current reading of the clock in nanoseconds, which is greater than zero.
    var nanoseconds: UInt64 {
        var time = timespec()
        let result = unsafe clock_gettime(id, &time)
        // The call can only fail on Linux before 2.6.39, which lacks some of these clocks.
        precondition(result == 0, "clock_gettime: \(ErrorNumber.last)")
        return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
    }

    private static let longestSleep = Atomic<UInt64>(0)

    /// Returns the total time in nanoseconds that the machine has slept since it booted.
    ///
    /// The result is `CLOCK_BOOTTIME` minus `CLOCK_MONOTONIC`. The two clocks cannot be read at the
    /// same instant, so the difference varies slightly. Reading `CLOCK_MONOTONIC` last ensures that
    /// the difference is never too large. Returning the largest difference seen so far ensures that
    /// time never goes back.
    fileprivate static func nanosecondsAsleep() -> UInt64 {
        let total = sinceBoot.nanoseconds
        let awake = monotonic.nanoseconds
        let slept = total > awake ? total - awake : 0
        return longestSleep.max(slept, ordering: .relaxed).newValue
    }
}

/// The system's calendar time.
///
/// It can jump when somebody sets the clock, so no lease or election depends on it.
package enum WallClock {
    /// The current time in UTC in the format of RFC 3339 with milliseconds, such as
    /// `2026-01-31T23:59:59.123Z`.
    package static var timestamp: String { timestamp(of: date) }

    /// Returns a time since 1970 in the same format as ``timestamp``.
    package static func timestamp(of date: Duration) -> String {
        let time = Int(date.milliseconds)
        // The time can be negative on a machine that has not set its clock since the boot.
        let fraction = (time % 1_000 + 1_000) % 1_000
        return formatUTC("%Y-%m-%dT%H:%M:%S", (time - fraction) / 1_000)
            + ".\(String(1_000 + fraction).dropFirst())Z"
    }

    /// The current time in the format of the HTTP `Date` header (RFC 9110, §5.6.7).
    ///
    /// An example is `Sun, 06 Nov 1994 08:49:37 GMT`.
    package static var httpDate: String { httpDate(secondsSince1970: time(nil)) }

    static func httpDate(secondsSince1970 seconds: Int) -> String {
        formatUTC("%a, %d %b %Y %H:%M:%S GMT", seconds)
    }

    /// The time since the start of 1970 in UTC, in whole milliseconds.
    package static var date: Duration { .milliseconds(millisecondsSince1970) }

    /// The number of whole milliseconds since the start of 1970 in UTC.
    package static var millisecondsSince1970: UInt64 {
        var time = timespec()
        guard unsafe clock_gettime(CLOCK_REALTIME, &time) == 0, time.tv_sec >= 0 else { return 0 }
        return UInt64(time.tv_sec) * 1_000 + UInt64(time.tv_nsec) / 1_000_000
    }

    /// Formats a time in seconds since 1970 with `strftime`, in UTC.
    ///
    /// The names of days and months are English, because no program in this project sets a locale.
    private static func formatUTC(_ format: String, _ seconds: Int) -> String {
        var seconds = seconds
        var parts = unsafe tm()
        unsafe gmtime_r(&seconds, &parts)
        var text = [CChar](repeating: 0, count: 64)
        let count = unsafe strftime(&text, text.count, format, &parts)
        return String(decoding: text[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }
}
