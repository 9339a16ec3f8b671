package import Raft

/// Something that has happened, and that the `PlacementPolicy` has to remember.
enum PlacementEvent: Hashable, Sendable {
    /// The kind of message in which another peer has passed on the `RecentRuns`.
    enum Source: Hashable, Sendable {
        case heartbeat(leader: NodeID, Term)
        /// The order to take over from the leader of that term.
        case handOver(leader: NodeID, Term)
        case probe
    }

    case run(RunEvent)
    /// A run has been proven here, or a missing program has appeared.
    case failureDisproved
    /// This peer's links have cost its work the lease in this term, or were likely to.
    case badLinks(in: Term)

    case peerHasService(NodeID, Bool)
    /// A peer with a higher priority leads, so a failure in that term counts against it.
    case preferredPeerLeads(NodeID, in: Term)
    /// The facts now have the `recentRuns` from this message.
    case recentRunsHeard(in: Source)

    case rehearsalRequested
    case failbackPlanned(to: NodeID)
    case handOverToFitterPeerPlanned
}

/// What the leader's work has done on this peer, as its `RunHistory` reports it.
package enum RunEvent: Hashable, Sendable {
    /// The run is healthy, and is known to have worked until this time.
    ///
    /// With a health check, that is its last pass. Otherwise it is the present.
    case worked(until: Instant)
    /// The run has ended without a failure.
    case stopped
    /// The service has crashed, failed its check, or failed to start.
    ///
    /// That alone delays no failback, because the service may be restarted on this machine.
    case failed
    /// This peer tries to hand over after a failure, as it does under `--on-exit resign`.
    case handsOverAfterFailure(in: Term)
    /// This peer gives up the address, because the check of `--check-on all` fails.
    ///
    /// The check may reach its limit many times in one run, while no other machine can take over.
    /// Only the hand-over counts.
    case handsOverAfterFailedCheck(in: Term)
    /// The guard has started after failed attempts, for which the service was not to blame.
    case guardRepaired
}
