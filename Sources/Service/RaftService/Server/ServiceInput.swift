package import RaftGuard
package import RaftServer

/// Everything that can happen to the server of `raftd`.
package enum ServiceInput: Hashable, Sendable {
    case peer(ServerInput)
    case signal(ServerSignal)

    /// Why the command cannot be started, as far as that shows without starting it, and how the
    /// clean-up before the start failed, such as `exited with status 1`.
    case prepared(commandProblem: String?, cleanupProblem: String?)

    /// A client of the socket wants a command applied; ``ServiceActions/answers`` has the outcome.
    case command([UInt8], ticket: UInt64)

    /// A client of the socket wants to read the store, when ``ServiceActions/answers`` allows it.
    case read(ticket: UInt64)

    /// A standby wants to read this peer's copy; the answer is `busy` until the peer has caught up.
    case readStale(ticket: UInt64)

    /// Whether the standby of this run has a question that waits for the lease.
    case asksToLead(Bool, run: UInt64)

    /// A client of the socket that may read wants a list of keys (``ServiceActions/listings``).
    case list(SocketListing)

    /// A client of the socket no longer waits for its list of keys.
    case withdrawn(SocketListing)

    /// The ``ListingJob`` has made this list of keys.
    case listed([UInt8])

    case guardReport(GuardReport)

    /// The guard has ended, and the command with it.
    case guardGone

    /// Another guard could not be started, for this reason; the next attempt follows.
    case guardFailed(String)

    /// The command's socket for the store cannot be made, for this reason, or was made again.
    case socketFailed(String)
    case socketRestored

    /// Why this machine could not serve at the floating addresses; `nil` if it can again.
    case networkChanged(problem: String?)

    /// Whether the kernel has any of the floating addresses, whichever program has added it.
    case addressChanged(isPresent: Bool)

    /// The files of the service, or its units and their gates, have changed.
    case inspected(ServiceInspection)

    /// The machine boots, has booted, or shuts down; a shutdown is reported before its signal.
    case systemStateChanged(SystemState)

    /// The command for changes of leader has ended, successfully or not.
    case hookEnded

    /// The command for changes of leader could not be started, for this reason.
    case hookFailed(String)
}

package enum ServerSignal: String, Hashable, Sendable, CaseIterable {
    case terminate = "SIGTERM"
    case interrupt = "SIGINT"
    case hangUp = "SIGHUP"
    case user1 = "SIGUSR1"
    case user2 = "SIGUSR2"
}
