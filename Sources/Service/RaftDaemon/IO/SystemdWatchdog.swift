internal import Raft
internal import RaftPOSIX

/// Sends keep-alive notifications to systemd from the event loop, if the unit sets `WatchdogSec=`.
struct SystemdWatchdog {
    /// The time between two keep-alive notifications, or `nil` if systemd expects none.
    ///
    /// It is a small fraction of systemd's timeout, which leaves a margin if the process stalls
    /// just before a notification is due.
    private let interval = ServiceManager.watchdogTimeout.map { min($0 / 4, .milliseconds(200)) }
    private var nextNotificationTime = Instant.zero

    var deadline: Instant? { interval == nil ? nil : nextNotificationTime }

    mutating func advance(at now: Instant) {
        guard let interval, now >= nextNotificationTime else { return }
        nextNotificationTime = now + interval
        ServiceManager.notify("WATCHDOG=1")
    }
}
