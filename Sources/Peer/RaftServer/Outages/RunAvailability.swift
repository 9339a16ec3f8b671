package import Raft
package import RaftWire

/// What the service's clients get from this peer's run.
package enum RunAvailability: Hashable, Sendable {
    /// `isAssumed` says that the service has no check, and has not run long enough to be proven.
    case up(since: Instant, isAssumed: Bool = false)
    /// `isCleanExit` says that a run which counts as `failed` has ended without an error.
    case down(Outage.Cause, since: Instant, isFromFailedCheck: Bool, isCleanExit: Bool = false)
    /// The run is active, and its first check will show whether it is up.
    case unchecked
    /// A check has failed, but that is no outage yet.
    case doubtful
    /// A command without a health check has exited with 0.
    case resting
}
