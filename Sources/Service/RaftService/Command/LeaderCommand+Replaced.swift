internal import Raft
internal import RaftGuard
internal import RaftServer

// Handles a leader that wakes up after its machine was frozen, and the leader that has replaced it.
//
// Suppose that the hypervisor freezes peer 1 and its clocks for a minute, with 2.9 s of its lease
// left. Peer 2 takes over. When peer 1 wakes, its clock still shows 2.9 s of lease, so its service
// keeps running, and its machine answers for the floating address. Only a message from another peer
// can show peer 1 that it was replaced.
extension LeaderCommand {
    /// Gives up the rest of the lease if this peer learns that it was replaced long before the
    /// lease ends.
    ///
    /// The floating addresses are removed at once, and the service gets only the short time to stop
    /// that it has when a lease expires. This also cuts a planned stop short.
    ///
    /// Suppose that peer 1 leads term 5, and wakes from a freeze with 2.9 s of lease left on its
    /// clock. It then receives a heartbeat from peer 2, which leads term 6 and already runs the
    /// service. Without this rule, the service on peer 1 could take the whole 2.9 s to stop, and
    /// both machines would answer for the floating address during that time.
    ///
    /// An ordinary hand-over never triggers this rule, because the next term begins only after the
    /// run has ended or is stuck.
    mutating func abandonLeaseIfReplaced<Machine>(
        on peer: inout RaftServer<Machine>, _ step: inout ServiceStep
    ) {
        guard let run, !run.isStandby, !run.isLeaseAbandoned, !run.isStuck else { return }
        // A later term alone proves nothing, because a failed candidate can cause one, and this
        // peer may then be elected again. However, waiting for the new leader's heartbeat can take
        // a second, if the new leader's kernel has given up on this machine and has to look up its
        // Ethernet address again.
        guard peer.node.durable.term > run.term, !peer.node.mayLeadSoon(at: step.now) else {
            return
        }
        let leaseLeft = run.leaseUntil - step.now
        // Even with working clocks, followers replace a silent leader shortly before its lease
        // ends.
        guard leaseLeft > max(Timing.electionHeadStart, settings.plan.noticeBeforeEnd) else {
            return
        }
        self.run?.isLeaseAbandoned = true
        step.log(.leaseAbandoned(settings.name, in: run.term, leaseLeft: leaseLeft))
        if settings.plan.holdsAddress {
            step.actions.guardOrders.append(.releaseAddress)
            // The new leader announces the addresses again when it hears from this peer. Without
            // the probe, a peer that is shutting down might exit before it has sent anything.
            peer.probeOtherMembers(&step.peer)
        }
        stop(by: step.now + settings.plan.stopTimeAtLeaseEnd, &step)
    }

    /// Orders the guard process to announce the floating addresses again when the leader hears from
    /// a peer that had been silent.
    ///
    /// That peer may be a former leader that has woken from a freeze. Before it learned of the
    /// later term, its guard may have announced the addresses, or its kernel may have answered a
    /// client that looked them up.
    mutating func announceAddressesIfPeerReturned<Machine>(
        to peer: RaftServer<Machine>, _ step: inout ServiceStep
    ) {
        guard holdsAddress, peer.node.isLeader else {
            silentPeers = []
            return
        }
        let wereSilent = silentPeers
        silentPeers = peer.silentMembers(at: step.now)
        if wereSilent.contains(where: { !silentPeers.contains($0) }) {
            step.actions.guardOrders.append(.announceAddress)
        }
    }
}
