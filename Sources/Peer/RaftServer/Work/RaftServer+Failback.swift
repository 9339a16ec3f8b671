internal import Raft
internal import RaftWire

// A *failback* is the hand-over from a working leader to a peer with a higher priority. These are
// all the waits before it.
//
// 1. The preferred peer sets `Fitness.mustNotPreempt`:
//    - after repeated failures or bad links (`PreferredPeerFailbackWait`);
//    - for ten minutes after it has resigned for lack of the store's socket (`LeaderCommand`);
//    - while systemd is silent (`LeaderCommand`), or the program is missing (`ServiceHealth`);
//    - while its machine boots (`ServiceServer`);
//    - while its disk is full (`RaftServer+Sending.swift`).
//
// 2. The leader's node then waits for 30 s (`FollowerFacts.isSteady`), so a delay of 10 s keeps the
//    service away for 40 s. The 30 s begin again whenever the preferred peer is silent, drained,
//    behind, warming up or failing its check, or has poor links.
//
// 3. Meanwhile, the leader holds the failback back in this file:
//    - during a pause, a rehearsal, or a change of the service that awaits a restart;
//    - after repeated failures under `--on-exit exit` (`LeaderFailbackWait`);
//    - for a limited time until its own run has worked or failed, if the service has failed on the
//      preferred peer and has not worked anywhere since.
//
// The last two waits also delay a failback to a second choice that ranks behind the first. That peer
// may know nothing of them, and would then pass the service on to the broken first choice.
extension RaftServer {
    /// Returns whether this leader would hand over to any peer for its priority.
    func allowsFailback(at now: Instant) -> Bool {
        settings.isPreempting && !isPaused && !reloadState.isServiceOutdated
            && now >= nextPreemption
    }

    /// Keeps this leader from handing over to a peer with a higher priority for the next 10 s.
    ///
    /// `raftctl rehearse` keeps asking for this while the service starts, by requesting a transfer
    /// to the leader itself. If the command is killed, nothing has to be undone.
    mutating func postponePreemption(at now: Instant) { nextPreemption = now + .seconds(10) }

    /// Returns whether this leader should keep the service for now, although `peer` is preferred.
    func postponesFailback(to peer: NodeID, at now: Instant) -> Bool {
        now < failbackWaits[peer]?.end ?? .zero || shouldFinishTrial(before: peer, at: now)
    }

    /// Whether this peer is preferred to its leader, and willing to take over.
    package var awaitsFailback: Bool {
        guard settings.isPreempting, !node.isDrained, let leader = node.leader else { return false }
        return node.membership.priority(of: node.id) > node.membership.priority(of: leader)
    }

    /// Returns the next failback, or `nil` if this peer cannot tell when it is due.
    func expectedFailback(at now: Instant) -> ExpectedFailback? {
        node.isLeader ? failbackExpectedByLeader(at: now) : failbackExpectedByFollower(at: now)
    }

    private func failbackExpectedByFollower(at now: Instant) -> ExpectedFailback? {
        guard awaitsFailback, now < work.endOfFailbackWait, !node.hasPoorLinks,
            fitness.readiness != .warming
        else { return nil }
        let wait = work.endOfFailbackWait - now + RaftNode.preemptionDelay
        return ExpectedFailback(to: node.id, after: wait)
    }

    private func failbackExpectedByLeader(at now: Instant) -> ExpectedFailback? {
        guard allowsFailback(at: now) else { return nil }
        let candidates = node.rankSuccessors(at: now).preemptionCandidates
        // A candidate has its turn only until a better one becomes steady.
        let failbacks = candidates.enumerated().compactMap { rank, candidate in
            let ownWait = max(now, failbackWaits[candidate.id]?.end ?? now) - now
            let wait = max(candidate.timeUntilSteady, ownWait)
            let isFirst = candidates[..<rank].allSatisfy { wait < $0.timeUntilSteady }
            return isFirst ? ExpectedFailback(to: candidate.id, after: wait) : nil
        }
        guard let first = failbacks.last, !shouldFinishTrial(before: first.target, at: now)
        else { return nil }
        return first
    }

    mutating func recordFailback(to peer: NodeID) {
        guard settings.exitsAfterFailedRun else { return }
        let isWorking = node.host.recentRuns == RecentRuns(lastWorkingPeer: node.id)
        failbackWaits[peer, default: LeaderFailbackWait()]
            .recordFailback(interruptsWorkingSpare: isWorking)
    }

    /// Notes that a preferred peer leads, so that a failure in that term counts against it.
    mutating func recordPreferredLeader(in message: Message) {
        guard settings.isPreempting, case .appendEntries(let request) = message,
            node.membership.priority(of: request.leader) > node.membership.priority(of: node.id)
        else { return }
        failbackWaits[request.leader, default: LeaderFailbackWait()]
            .recordLeadership(in: request.term)
    }

    mutating func updateFailbackWaits(from runs: RecentRuns, in message: Message, at now: Instant) {
        if awaitsFailback { failbackArrival.update(runs, in: message, on: node.id, at: now) }
        let leader: NodeID? =
            if case .appendEntries(let request) = message { request.leader } else { nil }
        if settings.exitsAfterFailedRun, let leader, let spare = runs.lastWorkingPeer,
            spare != leader, runs.failedPeers.isEmpty
        {
            failbackWaits[leader]?.recordArrivalFromWorkingSpare(at: now)
        }
        for peer in failbackWaits.keys {
            failbackWaits[peer]?.update(
                runs, on: peer, isLeading: peer == leader,
                longestStart: settings.longestCheckedStart, at: now)
        }
    }

    /// Returns whether the service has failed on `peer`, and has yet to work or fail on this leader.
    ///
    /// Suppose that the service fails on the preferred peer 3, and never passes its check on peer 1,
    /// which has 40 s for that. If peer 3 took over after 30 s, no run would fail on peer 1. It
    /// would get the service back each time, and peer 2 would not get its turn.
    ///
    /// After one accident, `peer` is more likely to work than this leader, so the wait lasts at most
    /// a minute. Once the service has left `peer` twice, the time that the check needs is added. It
    /// is still limited, because a unit may stay in its start for ever.
    private func shouldFinishTrial(before peer: NodeID, at now: Instant) -> Bool {
        let keepsFailing = failbackWaits[peer]?.departuresAfterFailure ?? 0 >= 2
        let limit =
            RunHistory.healthyRunLength + (keepsFailing ? settings.longestCheckedStart : .zero)
        guard work.state == .running, let electionTime = node.electionTime,
            now - electionTime < limit, let failedPeers = node.host.recentRuns?.failedPeers
        else { return false }
        // A proven run empties the list, and a failed one adds this leader at its end.
        return failedPeers.contains(peer) && failedPeers.last != node.id
    }
}
