internal import Raft
internal import RaftPOSIX

/// Sends keep-alive notifications to systemd from the event loop, if the unit sets `WatchdogSec=`.
///
/// The watchdog is there to end a service whose `raftd` and guard are both frozen, so it is armed
/// only while the service runs here. Otherwise a stall of all machines would make systemd kill the
/// followers too, together with the warm standbys that could have taken over.
struct SystemdWatchdog {
    /// The timeout that systemd has set, or `nil` if it expects no notifications.
    private let timeout: Duration?
    private var isArmed = false
    private var nextNotificationTime = Instant.zero

    init(timeout: Duration? = ServiceManager.watchdogTimeout) { self.timeout = timeout }

    var deadline: Instant? { timeout == nil ? nil : nextNotificationTime }

    /// Returns the notification that is due, if there is one.
    ///
    /// Each one repeats the timeout, because a notification is dropped if systemd's queue is full.
    mutating func advance(isServiceRunning: Bool, at now: Instant) -> String? {
        guard let timeout, now >= nextNotificationTime || isServiceRunning != isArmed else {
            return nil
        }
        isArmed = isServiceRunning
        // A small fraction of the timeout leaves a margin if the process stalls just before a
        // notification is due.
        nextNotificationTime = now + min(timeout / 4, .milliseconds(200))
        let microseconds = isArmed ? timeout.microseconds : 0
        return "WATCHDOG_USEC=\(microseconds)\nWATCHDOG=1"
    }
}
