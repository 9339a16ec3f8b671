internal import Raft
package import RaftWire

// Passes `RecentRuns` from one leader to the next, in heartbeats and in `TimeoutNow`.
//
// A message without that field means that the service works on its sender. So a healthy cluster
// sends nothing extra, and a leader of an older release counts as working.
//
// Under `--on-exit exit`, a leader may exit without a successor, and be elected again. It leaves the
// value with its followers in a last probe, and gets it back in the replies to its first one.
extension RaftServer {
    /// Adds this peer's failed or proven runs to those of the earlier leaders.
    mutating func recordRuns(of health: ServiceHealth) {
        var runs = node.host.recentRuns ?? RecentRuns()
        while recordedFailedRuns < health.failedRuns {
            runs.recordFailure(on: node.id)
            recordedFailedRuns += 1
            failedTrials.recordFailure(runs)
        }
        if health.isProven, node.isLeader { runs = RecentRuns(lastWorkingPeer: node.id) }
        // A proven run disproves a failure, and so does a missing program that has appeared.
        if health.failure == nil { failedTrials = FailedTrialTracker() }
        node.report(.recentRuns(runs))
    }

    /// Returns `health` with what the runs on all machines show.
    package func addingRecentRuns(to health: ServiceHealth) -> ServiceHealth {
        var health = health
        health.hasFailedTrial = failedTrials.hasFailedTrial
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
        recordPreferredLeader(in: message)
        let runs: RecentRuns? =
            switch message {
            case .appendEntries(let request)
            where request.term >= node.durable.term && request.isEmpty:
                request.recentRuns ?? RecentRuns(lastWorkingPeer: request.leader)
            // The request of a dead leader was prepared in advance, and knows less than its
            // heartbeats.
            case .timeoutNow(let request)
            where request.term == node.durable.term && !request.isLeaderDead:
                request.recentRuns ?? RecentRuns(lastWorkingPeer: request.leader)
            case .probe(let probe) where probe.term == node.durable.term: probe.recentRuns
            case .probeReply(let reply) where node.host.recentRuns == RecentRuns(): reply.recentRuns
            default: nil
            }
        guard let runs else { return }
        node.report(.recentRuns(runs))
        updateFailbackWaits(from: runs, in: message, at: now)
        if case .appendEntries(let request) = message {
            failedTrials.update(runs, from: request.leader, in: request.term, on: node.id)
        }
    }
}
