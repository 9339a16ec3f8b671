package import Raft
package import RaftWire

/// What the service's clients get from this peer's run.
package enum RunAvailability: Hashable, Sendable {
    case up(since: Instant)
    case down(Outage.Cause, since: Instant, isFromFailedCheck: Bool)
    /// The run is active, and its first check will show whether it is up.
    case unchecked
    /// A check has failed, but that is no outage yet.
    case doubtful
    /// A command without a health check has exited with 0.
    case resting
}
