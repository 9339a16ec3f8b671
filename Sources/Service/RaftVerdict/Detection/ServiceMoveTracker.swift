package import Raft
package import RaftClient
internal import RaftWire

/// Tracks the service after a drain, to distinguish a slow start from a failure on every other
/// machine.
///
/// `raftctl drain` moves the service off a machine. It then polls the cluster, and passes each view
/// to ``update(with:at:)``. No single view shows that the move has failed, because the leadership
/// keeps passing from one failing peer to the next. The tracker therefore remembers where the
/// service has already failed.
///
/// Suppose that peer 1 is drained, and that the service is broken on peers 2 and 3. While peer 2
/// reports its failure, peer 3 is already starting the service. By the time that peer 3 reports its
/// failure, peer 2 is starting the service again. Each view on its own looks like a service that is
/// about to come up.
package struct ServiceMoveTracker {
    /// How far the move of the service has progressed.
    package enum Status: Equatable, Sendable {
        /// The service has proved that it works on another machine.
        case works
        /// Another peer leads, and its current attempt to run the service has not failed.
        case starting
        /// The service has failed on every other machine that could run it.
        case failed
        /// No other peer leads yet, or the service has failed on the new leader and may still move
        /// to another peer.
        case undecided
    }

    /// How many times the service may fail on one leader before the tracker gives up on the move.
    ///
    /// This limit is needed for `--on-exit restart`, with which a failing service stays on its
    /// machine and the other machines are never tried.
    private static let maximumFailuresOnOneLeader: UInt64 = 3

    private let drainedPeers: [NodeID]
    private let startTime: Instant

    /// How many times the service had already exited on each peer when the tracker first saw that
    /// peer.
    private var initialExitCounts: [NodeID: UInt64] = [:]

    /// The peers on which the service has failed since the drain.
    private var failedPeers: Set<NodeID> = []

    /// The peers that replied in the previous view.
    ///
    /// If one of them is missing from the next view, its reply may just have been lost. The tracker
    /// then assumes that the service could still move there.
    private var previouslyReachablePeers: [NodeID]

    /// Creates a tracker from a view of the cluster that was taken before the drain.
    package init(awayFrom drainedPeers: [NodeID], before view: ClusterView, at now: Instant) {
        self.drainedPeers = drainedPeers
        startTime = now
        previouslyReachablePeers = view.reports.map(\.id)
        for peer in view.reports { initialExitCounts[peer.id] = peer.command?.exits }
    }

    /// Records the failures that a new view shows, and returns how far the move has progressed.
    package mutating func update(with view: ClusterView, at now: Instant) -> Status {
        let others = view.reports.filter { !drainedPeers.contains($0.id) }
        for peer in others { recordNewServiceFailure(on: peer, at: now) }
        let hasLostReply = previouslyReachablePeers.contains { view.report(of: $0) == nil }
        previouslyReachablePeers = view.reports.map(\.id)

        guard view.reasonServiceMoveIsUnconfirmed(awayFrom: drainedPeers) != nil else {
            return .works
        }
        guard let leader = view.leaderReport, !drainedPeers.contains(leader.id) else {
            return .undecided
        }
        let isDown = leader.command?.isDown ?? leader.lacksCommand
        let hasUntriedPeer = others.contains { peer in
            !failedPeers.contains(peer.id) && view.mayLead(peer) && peer.couldReceiveService
        }
        if failedPeers.contains(leader.id), !hasUntriedPeer, !hasLostReply,
            !isServiceRecovering(on: leader)
        {
            return .failed
        }
        guard isDown else { return .starting }
        let isStuckHere =
            failedPeers.contains(leader.id)
            && exitsSinceDrain(on: leader) >= Self.maximumFailuresOnOneLeader
        return isStuckHere ? .failed : .undecided
    }

    /// Returns whether the service is running on the leader, and has exited there at most once
    /// since the drain.
    ///
    /// After one exit, a second attempt may well succeed. A third attempt is unlikely to.
    private func isServiceRecovering(on leader: StateReport) -> Bool {
        leader.command?.state == .running && exitsSinceDrain(on: leader) < 2
    }

    private mutating func recordNewServiceFailure(on peer: StateReport, at now: Instant) {
        guard let command = peer.command else { return }
        if initialExitCounts[peer.id] == nil { initialExitCounts[peer.id] = command.exits }
        // A follower keeps reporting its last failure until it leads again, so only the age of the
        // failure shows whether it happened after the drain.
        let isNew = command.timeInState <= now - startTime
        // A standby is restarted immediately, so its failure shows only in its exit count.
        let hasExited = exitsSinceDrain(on: peer) > 0 && command.failing != nil
        let hasNewFailure = command.isDown && isNew
        if hasNewFailure || hasExited { failedPeers.insert(peer.id) }
    }

    /// Returns how many times the service has exited on a peer since the drain.
    private func exitsSinceDrain(on peer: StateReport) -> UInt64 {
        guard let exits = peer.command?.exits, let earlier = initialExitCounts[peer.id] else {
            return 0
        }
        return exits - min(exits, earlier)
    }
}

extension StateReport {
    /// Whether a leader whose service is failing could hand the service over to this peer.
    fileprivate var couldReceiveService: Bool {
        guard isWillingToLead, mayVote != false, catchUp == nil, !lacksCommand else { return false }
        return command?.failing != .check && command?.failing != .stuck
    }
}

extension CommandReport {
    /// Whether the latest attempt to run the service has failed.
    fileprivate var isDown: Bool {
        switch state {
        case .cannotStart: true
        case .backingOff: hasFailed || failing != nil
        case .failingCheck: failing == .check
        case .idle, .starting, .running, .stopping: false
        }
    }
}
