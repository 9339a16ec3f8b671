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
    /// Stops the service quickly if another leader has taken over while this peer's lease still
    /// seems to be valid.
    ///
    /// That can happen after this machine was frozen together with its clock. The floating
    /// addresses are removed at once. The service gets only as much time to stop as when a lease
    /// expires, even if a slower, planned stop is under way.
    ///
    /// Suppose that peer 1 leads term 5, and wakes from a freeze with 2.9 s of lease left on its
    /// clock. It then receives a heartbeat from peer 2, which leads term 6 and already runs the
    /// service. Without this rule, the service on peer 1 could take the whole 2.9 s to stop, and
    /// both machines would answer for the floating address during that time.
    ///
    /// An ordinary hand-over never triggers this rule, because the next term begins only after the
    /// service has ended or has proved impossible to kill.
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
        stopService(by: step.now + settings.plan.stopTimeAtLeaseEnd, &step)
    }

    /// Has the guard process announce the floating addresses again when a silent peer comes back.
    ///
    /// The returning peer may be a former leader that has woken from a freeze. Until it learned of
    /// the new term, it still claimed the addresses, by announcing them or by answering lookups.
    /// Clients may therefore be sending their traffic to the wrong machine.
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
