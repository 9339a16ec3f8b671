/// A promise that a peer may have made before it restarted, when its election timeout was longer.
///
/// By acknowledging a heartbeat, a follower promises the leader that no other leader will get a
/// lease for one minimum election timeout. If the follower restarts with a shorter timeout, the old
/// promise still holds, but a leader elected under the new timing would not wait long enough. So
/// the peer neither votes nor starts an election until the old promise has expired (see
/// <doc:Safety>).
///
/// Suppose that peer 1 leads a cluster of three with a minimum election timeout of 3 s. At time 0
/// it sends a heartbeat that peer 2 acknowledges, so the lease of peer 1 lasts until 2.97 s. At 0.1
/// s, peers 2 and 3 restart with a timeout of 300 ms. They could elect peer 3, which would hold a
/// lease within a second, while peer 1 still runs the service. Instead they read the old timeout
/// from their disks, and do not vote before 3.1 s.
struct EarlierLeasePromise: Hashable, Sendable {
    /// The time by which the promise has certainly expired.
    let end: Instant

    /// The probes that ask the other peers to confirm that they use this peer's timing.
    ///
    /// They are sent if no election timeout was saved, so that the longest possible one had to be
    /// assumed. If all peers confirm, the wait ends early. The value is `nil` if the timeout was
    /// saved.
    var timingProbes: PostRestartProbing?

    var deadline: Instant { end.orEarlier(timingProbes?.requests.nextSendTime) }
}

extension RaftNode {
    /// Keeps a restarted node from voting until any lease that it acknowledged before the restart
    /// has expired.
    ///
    /// That is necessary if the election timeout used to be longer. `saved` is the minimum election
    /// timeout from the disk. If it is `nil`, the node assumes the longest timeout that can be
    /// configured. A node without voting rights skips this assumption, because it gains those
    /// rights only in a new cluster or after all other peers have replied.
    ///
    /// Call this once at startup. Afterwards, never pass the node a message from a peer with a
    /// different timing.
    package mutating func restoreEarlierLeasePromise(savedTimeout saved: Duration?, at now: Instant)
    {
        let duration = saved ?? Timing.longestMinimumTimeout
        guard duration > timing.electionTimeout.lowerBound else { return }
        guard saved == nil else {
            earlierPromise = EarlierLeasePromise(end: now + duration)
            return
        }
        guard durable.votingRights != nil, !others.isEmpty else { return }
        // The node sends a round of probes at every start. Their replies count here too, so treat
        // the first round as sent.
        var requests = RequestSchedule(at: now)
        requests.backoff = RequestSchedule.startupBackoff
        requests.scheduleRetry(after: now, maxBackoff: timing.heartbeatInterval)
        earlierPromise = EarlierLeasePromise(
            end: now + duration,
            timingProbes: PostRestartProbing(requests: requests, missing: others))
    }

    /// Whether this peer neither votes nor starts elections, because it may have had a longer
    /// election timeout before its restart.
    package var isBoundByEarlierPromise: Bool { abstains(because: .earlierPromise) }

    /// Whether this peer knows for certain that its election timeout was longer before the restart,
    /// and is still waiting for an old lease to expire.
    ///
    /// During that wait it does not reply to probes. The prober may have no saved timeout, and
    /// would then take a reply to mean that no old lease remains.
    var knowsEarlierPromise: Bool { earlierPromise != nil && earlierPromise?.timingProbes == nil }

    /// Ends the wait for a lease from before the restart, once that lease must have expired.
    ///
    /// The peer may then vote again.
    ///
    /// While the wait lasts, this method resends the probes that could end it early.
    mutating func handleLeasePromiseTimers(_ step: inout Step) {
        guard let promise = earlierPromise else { return }
        guard step.now < promise.end else { return endWaitForEarlierLeasePromise(&step) }
        guard let probing = promise.timingProbes, step.now >= probing.requests.nextSendTime else {
            return
        }
        earlierPromise?.timingProbes?.requests.scheduleRetry(
            after: step.now, maxBackoff: timing.heartbeatInterval)
        for peer in probing.missing { sendProbe(peer, &step) }
    }

    /// Records that `peer` has replied to a probe, which proves that it uses the same timing as
    /// this peer.
    ///
    /// If no election timeout was saved, a restarted peer assumes that a leader with a longer lease
    /// may exist, and does not vote. Once all other peers have replied, none of them can be such a
    /// leader, so the wait ends. Replies to probes from before the restart do not count.
    mutating func recordPeerWithSameTiming(_ peer: NodeID, _ step: inout Step) {
        guard let probing = earlierPromise?.timingProbes, let sendTime = step.requestSendTime,
            sendTime >= probing.requests.firstSendTime
        else { return }
        earlierPromise?.timingProbes?.missing.removeAll { $0 == peer }
        if probing.missing == [peer] { endWaitForEarlierLeasePromise(&step) }
    }

    /// Stops waiting for a lease from before the restart, if that lease was only assumed to exist.
    ///
    /// Call this after hearing from a leader with the same timing. A majority has elected that
    /// leader, and each of those voters first waited for the old leases that it had acknowledged.
    /// The wait continues if this peer's disk shows that its timeout really was longer.
    mutating func stopAssumingEarlierLeasePromise() {
        if !knowsEarlierPromise { earlierPromise = nil }
    }

    /// Lets this peer vote again, and schedules an election if there is no leader.
    private mutating func endWaitForEarlierLeasePromise(_ step: inout Step) {
        earlierPromise = nil
        guard !isLeaderAlive(at: step.now), role.follower?.timer.slot == nil else { return }
        let slot = electionSlot(after: nil, &step)
        role.follower?.timer.slot = slot
    }
}
