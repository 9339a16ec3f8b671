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
    /// Keeps the node from voting while a lease may rely on an acknowledgement from before its
    /// restart.
    ///
    /// That is necessary if the election timeout used to be longer. `saved` is the minimum election
    /// timeout that was stored on disk. If it is `nil`, the node assumes the longest timeout that
    /// can be configured. A peer without voting rights assumes nothing, because it gains those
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

    /// Whether this peer's disk shows that its election timeout was longer before the restart, so
    /// that an old lease may still be valid.
    ///
    /// Such a peer does not reply to probes. A peer without a saved timeout would take the reply as
    /// a sign that no such lease remains.
    var knowsEarlierPromise: Bool { earlierPromise != nil && earlierPromise?.timingProbes == nil }

    /// Lets this peer vote again once no lease can rely on its acknowledgements from before the
    /// restart.
    ///
    /// Until then, it repeats any probes that are due.
    mutating func handleLeasePromiseTimers(_ step: inout Step) {
        guard let promise = earlierPromise else { return }
        guard step.now < promise.end else { return endWaitForEarlierLeasePromise(&step) }
        guard let query = promise.timingProbes, step.now >= query.requests.nextSendTime else {
            return
        }
        earlierPromise?.timingProbes?.requests.scheduleRetry(
            after: step.now, maxBackoff: timing.heartbeatInterval)
        for peer in query.missing { sendProbe(peer, &step) }
    }

    /// Records that `peer` has replied to a probe, which proves that it uses the same timing as
    /// this peer.
    ///
    /// If this peer is waiting only because no election timeout was saved, the wait ends once all
    /// other peers have replied. No leader with a longer lease can be left at that point. Replies
    /// to probes from before the restart do not count.
    mutating func recordPeerWithSameTiming(_ peer: NodeID, _ step: inout Step) {
        guard let query = earlierPromise?.timingProbes, let sendTime = step.requestSendTime,
            sendTime >= query.requests.firstSendTime
        else { return }
        earlierPromise?.timingProbes?.missing.removeAll { $0 == peer }
        if query.missing == [peer] { endWaitForEarlierLeasePromise(&step) }
    }

    /// Stops waiting for a lease from before the restart, if that lease was only assumed to exist.
    ///
    /// This peer has heard from a leader with the same timing. A majority has elected that leader,
    /// and each of those voters waited for its own earlier promises to expire. A peer whose disk
    /// shows that it really had a longer timeout keeps waiting.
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
