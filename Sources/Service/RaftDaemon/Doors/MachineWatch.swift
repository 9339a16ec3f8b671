internal import RaftPOSIX
internal import Raft
internal import RaftResources
internal import RaftService

/// Tells the server whether this machine could serve at the floating addresses, and has one of them.
struct NetworkWatch {
    private let addresses: [FloatingAddress]
    private let changes: InterfaceWatch?
    private var problem: String?
    private var isPresent = false

    /// Watches nothing.
    init() {
        addresses = []
        changes = nil
    }

    init(_ addresses: [FloatingAddress]) throws(SystemError) {
        self.addresses = addresses
        changes = addresses.isEmpty ? nil : try InterfaceWatch()
    }

    /// The descriptor to wait on before ``look()``; `nil` without addresses.
    var descriptor: CInt? { changes?.descriptor }

    /// Looks at the interfaces, and returns the news.
    mutating func look() -> [ServiceInput] {
        changes?.reset()
        let before = self
        problem = addresses.compactMap(\.problem).first
        isPresent = addresses.contains(where: \.isHere)
        return (problem == before.problem ? [] : [.networkChanged(problem: problem)])
            + (isPresent == before.isPresent ? [] : [.addressChanged(isPresent: isPresent)])
    }
}

/// Tells systemd that the event loop turns, if the unit has `WatchdogSec=`.
struct SystemdWatchdog {
    /// A small part of the timeout, because a pause may begin just before the next report.
    private let interval = ServiceManager.watchdogTimeout.map { min($0 / 4, .milliseconds(200)) }
    private var next = Instant.zero

    var deadline: Instant? { interval == nil ? nil : next }

    mutating func advance(at now: Instant) {
        guard let interval, now >= next else { return }
        next = now + interval
        ServiceManager.notify("WATCHDOG=1")
    }
}
