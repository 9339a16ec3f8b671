internal import Raft
package import RaftWire

// Passes `RecentRuns` from one leader to the next, in heartbeats and in `TimeoutNow`.
//
// A message without that field means that the service works on its sender. So a healthy cluster
// sends nothing extra.
//
// Under `--on-exit exit`, a leader may exit without a successor, and be elected again. It leaves the
// value with its followers in a last probe, and gets it back in the replies to its first one.
extension RaftServer {
    /// Adds this peer's failed or proven runs to those of the earlier leaders.
    mutating func recordRuns(_ events: [RunEvent], _ health: ServiceHealth, at now: Instant) {
        var runs = node.host.recentRuns ?? RecentRuns()
        for event in events {
            if event == .failed {
                runs.recordFailure(on: node.id)
                node.report(.recentRuns(runs))
            }
            updatePlacement(.run(event), at: now)
        }
        if health.isProven, node.isLeader { runs = RecentRuns(lastWorkingPeer: node.id) }
        node.report(.recentRuns(runs))
        if health.failure == nil { updatePlacement(.failureDisproved, at: now) }
    }

    /// Returns `health` with what the runs on all machines show.
    package func addingRecentRuns(to health: ServiceHealth) -> ServiceHealth {
        var health = health
        health.hasFailedTrial = placement.hasFailedTrial
        // Only a run here clears the flag, so without a failback the warning would stay for ever.
        health.hasFailedAsLeader = placement.hasFailedAsLeader && awaitsFailback
        if node.isLeader { health.recentlyFailedPeers = node.host.recentRuns?.failedPeers ?? [] }
        // The only member begins a new term at each start, so only a later term follows a restart.
        health.mayHaveFailed =
            node.others.isEmpty && node.durable.term > Term(1) && mayHaveExitedAfterFailure
        return health
    }

    /// The value for this leader's messages, or `nil` if the receiver assumes it anyway.
    var recentRunsToSend: RecentRuns? {
        guard let runs = node.host.recentRuns else { return nil }
        let hasWorkedElsewhere = runs.lastWorkingPeer.map { $0 != node.id } ?? false
        return hasWorkedElsewhere || !runs.failedPeers.isEmpty ? runs : nil
    }

    /// Whether the previous process may have exited after a failed run, as far as this one knows.
    ///
    /// A peer may have to answer its leader before the other peers have reminded it of that failure.
    /// If it looked untried in that reply, it would get the service back ahead of its turn.
    var mayHaveExitedAfterFailure: Bool {
        guard settings.exitsAfterFailedRun, let runs = node.host.recentRuns else { return false }
        return runs == RecentRuns() || runs.failedPeers.contains(node.id)
    }

    /// Adopts what the current leader says about the recent runs.
    mutating func adoptRecentRuns(from message: Message, at now: Instant) {
        // A witness without a service may lead for a moment, and has to pass the value on.
        guard node.host.recentRuns != nil || lacksCommand else { return }
        if case .appendEntries(let request) = message, isPreferred(request.leader, to: node.id) {
            updatePlacement(.preferredPeerLeads(request.leader, in: request.term), at: now)
        }
        guard let (runs, source) = recentRuns(in: message) else { return }
        node.report(.recentRuns(runs))
        updatePlacement(.recentRunsHeard(in: source), at: now)
    }

    private func recentRuns(in message: Message) -> (RecentRuns, PlacementEvent.Source)? {
        switch message {
        case .appendEntries(let request) where request.term >= node.durable.term && request.isEmpty:
            let runs = request.recentRuns ?? RecentRuns(lastWorkingPeer: request.leader)
            return (runs, .heartbeat(leader: request.leader, request.term))
        // The request of a dead leader was prepared in advance, and knows less than its heartbeats.
        case .timeoutNow(let request)
        where request.term == node.durable.term && !request.isLeaderDead:
            let runs = request.recentRuns ?? RecentRuns(lastWorkingPeer: request.leader)
            return (runs, .handOver(leader: request.leader, request.term))
        case .probe(let probe) where probe.term == node.durable.term:
            return probe.recentRuns.map { ($0, .probe) }
        case .probeReply(let reply) where node.host.recentRuns == RecentRuns():
            return reply.recentRuns.map { ($0, .probe) }
        default: return nil
        }
    }
}
