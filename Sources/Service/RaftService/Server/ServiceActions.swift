internal import Raft
package import RaftGuard
package import RaftServer

/// The actions of `raftd` after a step, to be done in the order of the properties.
package struct ServiceActions: HeldActions {
    /// The orders to the guard, which must know of a lease before anybody relies on that lease.
    package internal(set) var guardOrders: [GuardOrder] = []

    package var peer = ServerActions()

    /// The answers to the clients of the socket, and their lists of keys as JSON.
    package internal(set) var answers: [ClientAnswer] = []
    package internal(set) var listings: [FinishedListing] = []

    package internal(set) var listingJob: ListingJob?
    package internal(set) var hook: [HookAction] = []

    /// Whether to read the configuration and the key file again, and to report what they contain.
    package internal(set) var readsFiles = false

    package internal(set) var notifications: [ServiceNotification] = []
    package internal(set) var exitStatus: Int32?

    package init() {}

    package var exit: ServiceActions? {
        var exit = ServiceActions()
        exit.exitStatus = exitStatus
        return exitStatus == nil ? nil : exit
    }

    /// Takes the orders to the guard.
    ///
    /// A late order could start a command, or extend its lease, after the leadership was handed
    /// over.
    package mutating func takeUrgent() -> ServiceActions? {
        guard !guardOrders.isEmpty else { return nil }
        var urgent = ServiceActions()
        swap(&urgent.guardOrders, &guardOrders)
        return urgent
    }
}

package typealias ServiceOutput = ServerOutput<ServiceActions>

/// A notification for the service manager.
package enum ServiceNotification: Hashable, Sendable {
    case ready
    case status(String)
    case stopping
    /// The start or the stop of `raftd` waits this long for units, whatever its own unit allows.
    case needs(Duration)

    package var text: String {
        switch self {
        case .ready: "READY=1"
        case .status(let status): "STATUS=\(status)"
        case .needs(let span): "EXTEND_TIMEOUT_USEC=\((span + .seconds(50)).microseconds)"
        // A stop disarms the watchdog until its next sign of life, and a unit may still run.
        case .stopping: "STOPPING=1\nWATCHDOG=1"
        }
    }
}

/// A step that the server of `raftd` is taking: that of its peer, and its own actions so far.
struct ServiceTurn {
    var peer: Turn
    var actions = ServiceActions()

    var now: Instant { peer.now }

    mutating func note(_ line: LogLine?) { peer.note(line) }
}
