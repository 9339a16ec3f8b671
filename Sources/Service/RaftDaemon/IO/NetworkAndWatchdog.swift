internal import RaftPOSIX
internal import Raft
internal import RaftResources
internal import RaftService

/// Watches this machine's network interfaces for changes that affect the floating IP addresses.
///
/// The watch reports whether the machine could serve on those addresses, and whether it currently
/// has any of them.
struct NetworkInterfaceWatch {
    private let addresses: [FloatingAddress]
    private let monitor: InterfaceMonitor?
    private var problem: String?
    private var isPresent = false

    /// Creates an inactive watch, for a peer without floating addresses.
    init() {
        addresses = []
        monitor = nil
    }

    init(_ addresses: [FloatingAddress]) throws(SystemError) {
        self.addresses = addresses
        monitor = addresses.isEmpty ? nil : try InterfaceMonitor()
    }

    /// The descriptor that becomes readable when a network interface changes.
    ///
    /// The value is `nil` if there are no floating addresses to watch.
    var descriptor: CInt? { monitor?.descriptor }

    /// Checks the network interfaces, and returns an input for each change since the last check.
    mutating func checkInterfaces() -> [ServiceInput] {
        monitor?.drainNotifications()
        let previous = self
        problem = addresses.compactMap(\.problem).first
        isPresent = addresses.contains(where: \.isAssignedLocally)
        var inputs: [ServiceInput] = []
        if problem != previous.problem { inputs.append(.networkChanged(problem: problem)) }
        if isPresent != previous.isPresent { inputs.append(.addressChanged(isPresent: isPresent)) }
        return inputs
    }
}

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
