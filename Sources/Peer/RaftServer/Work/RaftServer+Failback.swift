package import Raft

// Holds back a failback, which is a hand-over to a peer with a higher priority, if the service has
// failed on that peer.
extension RaftServer {
    /// Returns whether this leader should keep the service for now, although `peer` is preferred.
    func postponesFailback(to peer: NodeID, at now: Instant) -> Bool {
        now < failbackBackoffs[peer]?.end ?? .zero || shouldFinishTrial(before: peer, at: now)
    }

    /// The time from which no `FailbackBackoff` of this peer holds back a failback.
    package var failbackBackoffEnd: Instant { failbackBackoffs.values.map(\.end).max() ?? .zero }

    mutating func recordFailback(to peer: NodeID) {
        guard settings.exitsAfterFailedRun else { return }
        failbackBackoffs[peer, default: FailbackBackoff()].recordFailback()
    }

    mutating func updateFailbackBackoffs(from runs: RecentRuns, at now: Instant) {
        for peer in failbackBackoffs.keys {
            failbackBackoffs[peer]?.update(runs, on: peer, at: now)
        }
    }

    /// Returns whether the service has failed on `peer`, and has yet to work or fail on this leader.
    ///
    /// Suppose that the service fails on the preferred peer 3, and never passes its check on peer 1,
    /// which has 40 s for that. If peer 3 took over after 30 s, no run would fail on peer 1. It
    /// would get the service back each time, and peer 2 would not get its turn.
    ///
    /// The wait is limited, because a unit may stay in its start for ever.
    private func shouldFinishTrial(before peer: NodeID, at now: Instant) -> Bool {
        guard work.state == .running, let electionTime = node.electionTime,
            now - electionTime < RunHistory.healthyRunLength,
            let failedPeers = node.host.recentRuns?.failedPeers
        else { return false }
        // A proven run empties the list, and a failed one adds this leader at its end.
        return failedPeers.contains(peer) && failedPeers.last != node.id
    }
}
