internal import Raft
package import RaftGuard
package import RaftServer

/// The actions that `raftd` must carry out after a step of its server.
package struct ServiceActions: DeferrableActions {
    /// The orders for the guard, which is the separate process that runs the service.
    ///
    /// They are sent before any other action is carried out, because the guard must know about a
    /// lease before anybody relies on that lease.
    package internal(set) var guardOrders: [GuardOrder] = []

    /// The actions of the Raft peer itself, such as sending datagrams.
    package var peer = ServerActions()

    /// The results of reads and changes for clients of the store's Unix socket.
    package internal(set) var responses: [ClientResponse] = []
    /// The finished key listings, in JSON, for clients of the store's Unix socket.
    package internal(set) var listings: [FinishedKeyListing] = []

    /// A key listing to produce on another thread, or `nil` if none has to be started.
    package internal(set) var listingJob: KeyListingJob?
    /// The instructions to start or kill the `--on-change` hook.
    package internal(set) var hook: [HookAction] = []

    /// Whether `raftd` must read the cluster file and the key file again, and pass their contents
    /// to the server.
    package internal(set) var readsFiles = false

    /// The notifications for systemd.
    package internal(set) var notifications: [ServiceNotification] = []
    /// The status with which `raftd` must exit, or `nil` if it keeps running.
    package internal(set) var exitStatus: Int32?

    package init() {}

    /// A set of actions that contains only the exit of `raftd`, or `nil` if `raftd` keeps running.
    package var exit: ServiceActions? {
        var exit = ServiceActions()
        exit.exitStatus = exitStatus
        return exitStatus == nil ? nil : exit
    }

    /// Removes and returns the orders for the guard process, or returns `nil` if there are none.
    ///
    /// Unlike other actions, these orders must not wait for a disk write. A delayed order could
    /// start the service, or extend its lease, after leadership has been handed over.
    package mutating func takeUrgentActions() -> ServiceActions? {
        guard !guardOrders.isEmpty else { return nil }
        var urgent = ServiceActions()
        swap(&urgent.guardOrders, &guardOrders)
        return urgent
    }
}

/// The result of one step of ``ServiceServer``.
package typealias ServiceOutput = ServerOutput<ServiceActions>

/// A status message that `raftd` sends to systemd with the `sd_notify` protocol.
package enum ServiceNotification: Hashable, Sendable {
    case ready
    case status(String)
    case stopping
    /// Asks systemd to extend the start or stop timeout of `raftd` by this long, while `raftd`
    /// waits for the service's units.
    case extendTimeout(Duration)

    /// The message in the format of `sd_notify`.
    package var text: String {
        switch self {
        case .ready: "READY=1"
        case .status(let status): "STATUS=\(status)"
        case .extendTimeout(let duration):
            "EXTEND_TIMEOUT_USEC=\((duration + .seconds(50)).microseconds)"
        // `STOPPING=1` disarms systemd's watchdog until the next keep-alive. The watchdog is still
        // needed, because a unit may still be running.
        case .stopping: "STOPPING=1\nWATCHDOG=1"
        }
    }
}

/// The working state of `ServiceServer` while it handles one batch of inputs, which is called a
/// step.
///
/// It collects the actions of the Raft peer and of the server itself.
struct ServiceStep {
    var peer: ServerStep
    var actions = ServiceActions()

    var now: Instant { peer.now }

    /// Adds a line to the log output of this step, unless the line is `nil`.
    mutating func log(_ line: LogLine?) { peer.log(line) }
}
