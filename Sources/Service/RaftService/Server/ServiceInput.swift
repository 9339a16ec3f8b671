package import RaftGuard
package import RaftServer

/// An event that ``ServiceServer`` handles, such as a datagram, a signal or a report from the guard
/// process.
package enum ServiceInput: Hashable, Sendable {
    case peer(ServerInput)
    case signal(ServerSignal)

    /// The results of the checks that `raftd` makes when it starts.
    ///
    /// `commandProblem` says why the service cannot be started, as far as that is known without
    /// trying. `cleanupProblem` says how the initial clean-up failed, such as `exited with status
    /// 1`. Each is `nil` if there was no problem.
    case prepared(commandProblem: String?, cleanupProblem: String?)

    /// A client of the store's socket wants this encoded transaction applied.
    ///
    /// The outcome appears in ``ServiceActions/responses`` with the same ticket.
    case command([UInt8], ticket: UInt64)

    /// A client of the store's socket wants to read the store.
    ///
    /// The read may proceed once ``ServiceActions/responses`` reports this ticket as readable.
    case read(ticket: UInt64)

    /// A standby (a service without a lease) wants to read this peer's possibly stale copy of the
    /// store.
    ///
    /// The result is `busy` until the peer has caught up with a leader.
    case readStale(ticket: UInt64)

    /// A standby has sent (`true`) or withdrawn (`false`) its request to lead.
    ///
    /// `run` identifies the standby's run.
    case asksToLead(Bool, run: UInt64)

    /// A client of the store's socket wants a list of keys.
    ///
    /// The leader has already confirmed that the store may be read. The result appears in
    /// ``ServiceActions/listings``.
    case list(HTTPKeyListingRequest)

    /// A client of the store's socket has disconnected, and no longer needs its key listing.
    case withdrawn(HTTPKeyListingRequest)

    /// The running ``KeyListingJob`` has finished, and has produced this encoded key listing.
    case listed([UInt8])

    case guardReport(GuardReport)

    /// The guard process has exited, which also ends the service.
    case guardGone

    /// A new guard process could not be started, for the given reason.
    ///
    /// `raftd` will try again.
    case guardFailed(String)

    /// The service's Unix socket for the store cannot be created, for the given reason.
    case socketFailed(String)
    /// The service's Unix socket for the store has been created again.
    case socketRestored

    /// The network of the floating addresses has changed.
    ///
    /// `problem` says why this machine cannot serve at the addresses, and is `nil` if it can again.
    case networkChanged(problem: String?)

    /// The kernel reports whether this machine has any of the floating addresses, regardless of
    /// which program added them.
    case addressChanged(isPresent: Bool)

    /// The service's program or systemd units have changed, and a new inspection has these
    /// findings.
    case inspected(ServiceInspection)

    /// The machine is booting, has finished booting, or is shutting down.
    ///
    /// A shutdown is reported before the signal that it causes.
    case systemStateChanged(SystemState)

    /// The `--on-change` hook has succeeded.
    case hookEnded

    /// The `--on-change` hook has exited with an error, or was killed.
    case hookEndedWithError(ProcessEnd)

    /// The `--on-change` hook could not be started, for the given reason.
    case hookFailed(String)
}

/// A Unix signal that `raftd` handles.
package enum ServerSignal: String, Hashable, Sendable, CaseIterable {
    case terminate = "SIGTERM"
    case interrupt = "SIGINT"
    case hangUp = "SIGHUP"
    case user1 = "SIGUSR1"
    case user2 = "SIGUSR2"
}
