internal import Raft
internal import RaftPOSIX

/// Reads facts about this machine's network on a background thread, whenever the kernel reports a
/// change.
///
/// The event loop must not ask the kernel itself. A request can wait for seconds behind a driver
/// (see `RoutingSocket`), and the guard's renewal of the floating addresses then waits too. Nobody
/// would be left to kill the service at the end of its lease. A notification needs no such wait.
struct NetworkReader<Facts: Sendable> {
    private let monitor: InterfaceMonitor
    private let worker: WorkerThread<Duration, Facts>

    /// When the oldest change was noticed that no result has covered yet.
    private var outdatedSince: Instant?
    private var isReading = false

    /// How long results are discarded because the network keeps changing while it is read.
    ///
    /// The kernel lists many addresses in several parts, and may skip one if others are removed in
    /// between. The limit is below the second after which a released address counts as stray.
    private static var longestDelay: Duration { .milliseconds(750) }

    init(_ read: @escaping @Sendable () -> Facts) throws(SystemError) {
        monitor = try InterfaceMonitor()
        worker = try WorkerThread { delay in
            Poll.sleep(for: delay)
            return read()
        }
    }

    /// Whether the network has changed since the last result.
    var isOutdated: Bool { outdatedSince != nil }

    /// The descriptor that becomes readable when `advance(at:)` has something to do.
    var descriptor: CInt { isReading ? worker.descriptor : monitor.descriptor }

    /// Starts reading if the network has changed, and returns the facts once they have been read.
    mutating func advance(at now: Instant) -> Facts? {
        var facts: Facts?
        if isReading {
            guard let result = try? worker.nextResult() else { return nil }
            facts = result
            isReading = false
        }
        guard monitor.drainNotifications() else {
            outdatedSince = nil
            return facts
        }
        // Wait longer each time, or the thread would spin while 1,000 addresses are renewed.
        let delay = min((now - (outdatedSince ?? now)) * 4, .milliseconds(100))
        isReading = (try? worker.submit(delay)) != nil
        if let outdatedSince, now < outdatedSince + Self.longestDelay { return nil }
        outdatedSince = now
        return facts
    }
}
