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
///
/// `Successors` finds the blockers that a follower's replies show, and the host's `PlacementPolicy`
/// finds the others. The raw values appear in datagrams.
package enum FailbackBlocker: String, Hashable, Sendable, CaseIterable {
    // MARK: On the preferred peer

    /// The service has failed here. `DelayAfterFailures` has the table of the waits.
    ///
    /// A long wait is suspended for as long as the service fails on the current leader.
    case ownFailures
    /// Bad links have cost this peer its lease in more than one term.
    case lostLeases
    /// This peer has resigned in the last ten minutes, because the store's socket was missing.
    case missingStoreSocket
    case missingProgram
    case systemdSilent = "silentSystemd"
    /// The service may depend on a unit that is still starting. This lasts for at most 150 s.
    case booting
    /// This machine could not save the service's last changes.
    case fullDisk

    // MARK: On both

    /// The preferred peer does not reach a majority reliably.
    case poorLinks
    /// The standby or the state machine is warming up, or the service cannot run there at present.
    case notReady

    // MARK: On the leader

    /// The preferred peer has a blocker of its own, so its 30 s have not begun.
    case heldBack
    /// The preferred peer's disk does not keep up with the log.
    case laggingLog
    /// The preferred peer would have to start the service, whereas the leader's was a standby.
    case coldPeer
    /// The preferred peer's link check has no result yet, or finds that datagrams are lost.
    case unratedLinks
    /// The preferred peer has not yet been free of its own blockers for 30 s.
    ///
    /// Those 30 s also begin again whenever that peer is silent, drained or behind with its log.
    case notSteady
    /// The service has failed on the preferred peer under `--on-exit exit`.
    ///
    /// That peer has exited and forgotten its `ownFailures`, so the leader keeps their table. It
    /// counts only failures that follow a failback, so the first crash adds nothing. The time
    /// includes the 30 s of `notSteady`.
    ///
    /// While it lasts, the leader does not fail back to a second choice either, once the first
    /// choice is steady. That peer may know nothing of the failures, and would pass the service on.
    case forgottenFailures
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
}

/// A blocker that applies at present.
package struct FailbackWait: Hashable, Sendable {
    package let blocker: FailbackBlocker

    /// How much longer the blocker lasts, or `nil` if that is not known.
    package let remaining: Duration?
}

extension [FailbackWait] {
    /// The first blocker whose end is not known, which is reported instead of a time.
    package var blockerWithoutEnd: FailbackBlocker? { first { $0.remaining == nil }?.blocker }

    /// The time until all blockers whose end is known have ended.
    package var longest: Duration { compactMap(\.remaining).max() ?? .zero }

    package mutating func add(_ blocker: FailbackBlocker, if applies: Bool) {
        if applies { append(FailbackWait(blocker: blocker, remaining: nil)) }
    }

    /// Adds a blocker unless its time is over.
    package mutating func add(_ blocker: FailbackBlocker, for remaining: Duration) {
        if remaining > .zero { append(FailbackWait(blocker: blocker, remaining: remaining)) }
    }
}
