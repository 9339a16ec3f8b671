internal import RaftPOSIX
internal import Raft
internal import RaftResources
internal import RaftService

/// Tells the server whether this machine could serve at the floating addresses.
struct NetworkWatch {
    private let addresses: [FloatingAddress]
    private let changes: InterfaceWatch?
    private var problem: String?

    /// Watches nothing.
    init() { (addresses, changes) = ([], nil) }

    init(_ addresses: [FloatingAddress]) throws(SystemError) {
        self.addresses = addresses
        changes = addresses.isEmpty ? nil : try InterfaceWatch()
    }

    /// The descriptor to wait on before ``look()``; `nil` without addresses.
    var descriptor: CInt? { changes?.descriptor }

    /// Looks at the interfaces, and returns the news.
    mutating func look() -> [ServiceInput] {
        changes?.reset()
        let found = addresses.compactMap(\.problem).first
        guard found != problem else { return [] }
        problem = found
        return [.networkChanged(problem: found)]
    }
}

/// Tells systemd that the event loop turns, if the unit has `WatchdogSec=`.
struct SystemdWatchdog {
    /// A quarter of the timeout, so that only a stall of most of it kills the peer.
    private let interval = ServiceManager.watchdogTimeout.map { $0 / 4 }
    private var next = Instant.zero

    var deadline: Instant? { interval == nil ? nil : next }

    mutating func advance(at now: Instant) {
        guard let interval, now >= next else { return }
        next = now + interval
        ServiceManager.notify("WATCHDOG=1")
    }
}
