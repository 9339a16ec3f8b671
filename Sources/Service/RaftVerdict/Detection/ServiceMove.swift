package import Raft
package import RaftClient
internal import RaftWire

/// Follows the service after a drain, to tell a failure on all other machines from a slow start.
///
/// No single view shows that, because failing peers take turns: while peer 2 reports its failure,
/// peer 3 is already starting the service again.
package struct ServiceMove {
    package enum Status: Equatable, Sendable {
        /// The service has shown that it works on another machine.
        case works
        /// Another peer leads, and its present attempt has not failed.
        case starting
        /// The service has failed on every other machine that could run it.
        case failed
        /// No other peer leads, or the service has failed there and may still move on.
        case undecided
    }

    /// With `--on-exit restart` the service does not move, so the other machines never get a turn.
    private static let failuresOfOneLeader: UInt64 = 3

    private let drained: [NodeID]
    private let start: Instant

    /// How often the service had ended on each peer when that peer was first seen.
    private var earlierExits: [NodeID: UInt64] = [:]

    /// The peers on which the service has failed since the drain.
    private var failed: Set<NodeID> = []

    /// The peers that answered in the previous view, so that one lost reply rules no peer out.
    private var answered: [NodeID]

    /// Begins with a view from before the drain.
    package init(awayFrom drained: [NodeID], before view: ClusterView, at now: Instant) {
        self.drained = drained
        start = now
        answered = view.reports.map(\.id)
        for peer in view.reports { earlierExits[peer.id] = peer.command?.exits }
    }

    /// Records the failures in the next view, and returns how far the move has come.
    package mutating func update(with view: ClusterView, at now: Instant) -> Status {
        let others = view.reports.filter { !drained.contains($0.id) }
        for peer in others { recordFailure(of: peer, at: now) }
        let hasLostReply = answered.contains { view.report(of: $0) == nil }
        answered = view.reports.map(\.id)

        guard view.obstacleToService(without: drained) != nil else { return .works }
        guard let leader = view.leaderReport, !drained.contains(leader.id) else {
            return .undecided
        }
        let isDown = leader.command?.isDown ?? leader.lacksCommand
        let isOneUntried = others.contains { peer in
            !failed.contains(peer.id) && view.mayLead(peer) && peer.couldGetTurn
        }
        if failed.contains(leader.id), !isOneUntried, !hasLostReply, !isRecovering(leader) {
            return .failed
        }
        guard isDown else { return .starting }
        let isStuckHere =
            failed.contains(leader.id) && exits(of: leader) >= Self.failuresOfOneLeader
        return isStuckHere ? .failed : .undecided
    }

    /// Whether a second attempt runs, which unlike a third one may well succeed.
    private func isRecovering(_ leader: StateReport) -> Bool {
        leader.command?.state == .running && exits(of: leader) < 2
    }

    private mutating func recordFailure(of peer: StateReport, at now: Instant) {
        guard let command = peer.command else { return }
        if earlierExits[peer.id] == nil { earlierExits[peer.id] = command.exits }
        // A follower reports its last failure until it leads again, so only the age tells.
        let isNew = command.since <= now - start
        // A standby is started again at once, so only its count of exits shows the failure.
        let hasExited = exits(of: peer) > 0 && command.failing != nil
        if command.isDown && isNew || hasExited { failed.insert(peer.id) }
    }

    /// How often the service has ended on a peer since the drain.
    private func exits(of peer: StateReport) -> UInt64 {
        guard let exits = peer.command?.exits, let earlier = earlierExits[peer.id] else { return 0 }
        return exits - min(exits, earlier)
    }
}

extension StateReport {
    /// Whether a failing leader could hand the service over to this peer.
    fileprivate var couldGetTurn: Bool {
        guard wouldLead, mayVote != false, catchUp == nil, !lacksCommand else { return false }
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
