import Raft
import Testing

@testable import RaftDaemon

struct SystemdWatchdogTests {
    @Test("systemd's watchdog is armed at once when the service starts, and only until it ends")
    func arming() {
        let disarmed = "WATCHDOG_USEC=0\nWATCHDOG=1"
        let armed = "WATCHDOG_USEC=2500000\nWATCHDOG=1"
        let steps: [(milliseconds: Int, isRunning: Bool, notification: String?)] = [
            (0, false, disarmed), (199, false, nil), (200, false, disarmed), (201, true, armed),
            (400, true, nil), (401, true, armed), (402, false, disarmed),
        ]
        var watchdog = SystemdWatchdog(timeout: .milliseconds(2_500))
        for (milliseconds, isRunning, notification) in steps {
            let now = Instant.zero + .milliseconds(milliseconds)
            #expect(watchdog.advance(isServiceRunning: isRunning, at: now) == notification)
        }
    }

    @Test("a unit without a watchdog does not get one")
    func withoutWatchdog() {
        var watchdog = SystemdWatchdog(timeout: nil)
        #expect(watchdog.advance(isServiceRunning: true, at: .zero) == nil)
        #expect(watchdog.deadline == nil)
    }
}
