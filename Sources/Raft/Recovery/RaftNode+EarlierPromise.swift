// The probes and the election that go with a promise from before the restart. `LeasePromise`
// decides when that promise ends.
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
        if let saved {
            leasePromise.restoreEarlierPromise(savedTimeout: saved, at: now, timing)
        } else if durable.votingRights != nil {
            leasePromise.assumeEarlierPromise(asking: others, at: now, timing)
        }
    }

    /// Whether this peer neither votes nor starts elections, because it may have had a longer
    /// election timeout before its restart.
    package var isBoundByEarlierPromise: Bool { abstains(because: .earlierPromise) }

    /// Ends the wait for a lease from before the restart if its time is up, or else resends the
    /// probes that could end it early.
    mutating func handleLeasePromiseTimers(_ step: inout Step) {
        if leasePromise.expireEarlierPromise(at: step.now) { scheduleElectionIfLeaderless(&step) }
        for peer in leasePromise.takeDueTimingProbes(at: step.now, timing) {
            sendProbe(peer, &step)
        }
    }

    /// Records that `peer` has replied to a probe, which proves that it uses the same timing as
    /// this peer.
    mutating func recordPeerWithSameTiming(_ peer: NodeID, _ step: inout Step) {
        guard let sendTime = step.requestSendTime,
            leasePromise.confirmTiming(of: peer, askedAt: sendTime)
        else { return }
        scheduleElectionIfLeaderless(&step)
    }

    private mutating func scheduleElectionIfLeaderless(_ step: inout Step) {
        guard !isLeaderAlive(at: step.now), role.follower?.timer.hasSlot == false else { return }
        skipTimeoutAfterStartIfAllowed(&step)
    }
}
