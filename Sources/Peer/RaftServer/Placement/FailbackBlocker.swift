internal import Raft

/// A reason why the service has not yet returned to a preferred peer.
///
/// A failback has two stages, whose times add up. First the preferred peer waits until it has no
/// blocker of its own, and then the leader waits until it has none, which takes at least 30 s.
/// Within a stage, the blockers run side by side, so the longest one counts.
///
/// A leader that dies, is drained, or gives up a failing service under `--on-exit resign` is
/// replaced without these waits. A peer on which the service has not failed then goes first,
/// whatever its priority, and after it the peer with the oldest failure. Only a peer that has
/// `poorLinks` and also sets `mustNotPreempt` is not given a failing service.
enum FailbackBlocker: Hashable, Sendable {
    // MARK: On the preferred peer

    /// The service has failed here. `DelayAfterFailures` has the table of the waits.
    ///
    /// A long wait is suspended for as long as the service fails on the current leader.
    case ownFailures(until: Instant)
    /// Bad links have cost this peer its lease in more than one term.
    case lostLeases(until: Instant)
    /// This peer has resigned in the last ten minutes, because the store's socket was missing.
    case missingStoreSocket(until: Instant)
    case missingProgram
    case silentSystemd
    /// The service may depend on a unit that is still starting. This lasts for at most 150 s.
    case booting
    /// This machine could not save the service's last changes.
    case fullDisk
    /// This peer does not reach a majority reliably.
    case poorLinks
    /// The standby or the state machine is warming up, or the service cannot run here at present.
    case notReady

    // MARK: On the leader

    /// The preferred peer has not yet been free of its own blockers for 30 s.
    ///
    /// Those 30 s also begin again whenever that peer is silent, drained or behind with its log.
    case notSteady(until: Instant)
    /// The service has failed on the preferred peer under `--on-exit exit`.
    ///
    /// That peer has exited and forgotten its `ownFailures`, so the leader keeps their table. It
    /// counts only failures that follow a failback, so the first crash adds nothing. The time
    /// includes the 30 s of `notSteady`.
    ///
    /// While it lasts, the leader does not fail back to a second choice either, once the first
    /// choice is steady. That peer may know nothing of the failures, and would pass the service on.
    case forgottenFailures(until: Instant)
    /// The service has failed on the preferred peer, and has yet to work or fail on the leader.
    ///
    /// This lasts for at most a minute from the leader's election. Once the service has left the
    /// preferred peer twice, the time that the health check may need is added.
    ///
    /// Suppose that the service fails on the preferred peer 2, and never passes its check on peer 1,
    /// which has 40 s for that. If peer 2 took over after 30 s, no run would fail on peer 1. It
    /// would get the service back each time, and peer 3 would not get its turn.
    ///
    /// Like `forgottenFailures`, this holds back a second choice too.
    case unprovenRun
    /// The operator has run `raftctl pause`.
    case paused
    /// `raftctl rehearse` is trying the service on the leader.
    case rehearsal
    /// A change of the service awaits a restart of the leader.
    case outdatedService

    /// Whether the preferred peer reports this blocker to its leader as `Fitness.mustNotPreempt`.
    var setsMustNotPreempt: Bool {
        switch self {
        case .ownFailures, .lostLeases, .missingStoreSocket, .missingProgram, .silentSystemd,
            .booting, .fullDisk:
            true
        // The reply to a heartbeat has other fields for these two.
        case .poorLinks, .notReady: false
        case .notSteady, .forgottenFailures, .unprovenRun, .paused, .rehearsal,
            .outdatedService:
            false
        }
    }

    /// What a blocker means for the time that a peer announces.
    ///
    /// `raftctl state` shows the leader's time if there is one, and otherwise the preferred peer's.
    enum End: Hashable {
        case at(Instant)
        /// No time is announced while the blocker lasts.
        case unknown
        /// The blocker gives no time, and does not hide the time that another blocker gives.
        case ignored
    }

    var end: End {
        switch self {
        case .ownFailures(let end), .lostLeases(let end), .missingStoreSocket(let end),
            .notSteady(let end), .forgottenFailures(let end):
            .at(end)
        case .missingProgram, .poorLinks, .notReady, .unprovenRun, .paused, .rehearsal,
            .outdatedService:
            .unknown
        case .silentSystemd, .booting, .fullDisk: .ignored
        }
    }
}

extension [FailbackBlocker] {
    var allowAnnouncement: Bool { !contains { $0.end == .unknown } }

    var latestKnownEnd: Instant? {
        compactMap { if case .at(let end) = $0.end { end } else { nil } }.max()
    }
}

/// The preferred peer, from the viewpoint of the peer that asks for the blockers.
enum FailbackTarget: Hashable, Sendable {
    case thisPeer
    case follower(NodeID, timeUntilSteady: Duration)
}
