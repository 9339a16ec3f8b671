internal import Raft
internal import RaftGuard
internal import RaftServer

// A leader that wakes from a pause in which its clocks stood still, and the leader that replaced it.
//
// Suppose that the hypervisor pauses peer 1 for a minute, with 2.9 s of its lease left. Peer 2 takes
// over. When peer 1 wakes, its clock still shows 2.9 s of lease, so its service runs, and its machine
// answers for the floating address. Only the other peers can tell it otherwise.
extension LeaderCommand {
    /// Gives up the rest of the lease if this peer finds itself replaced long before its end.
    ///
    /// The addresses go at once, and the service gets the notice that it has at the end of a lease.
    /// That also cuts a planned stop short. An ordinary hand-over never gets here, because the next
    /// term begins only when the run has ended or is stuck.
    mutating func abandonLeaseIfReplaced<Machine>(
        on peer: inout RaftServer<Machine>, _ turn: inout ServiceTurn
    ) {
        guard let run, !run.isStandby, !run.isLeaseAbandoned, !run.isStuck else { return }
        // A later term alone proves nothing: a failed candidate can bring one, and this peer may
        // then be elected again. But waiting for the successor's heartbeat can take a second, if its
        // kernel has given up on this machine and has to look up the Ethernet address again.
        guard peer.node.durable.term > run.term, !peer.node.mayLeadSoon(at: turn.now) else {
            return
        }
        let leaseLeft = run.leaseUntil - turn.now
        // With working clocks, followers replace a silent leader just before its lease ends.
        guard leaseLeft > max(Timing.electionHeadStart, settings.plan.noticeBeforeEnd) else {
            return
        }
        self.run?.isLeaseAbandoned = true
        turn.note(.leaseAbandoned(settings.name, in: run.term, leaseLeft: leaseLeft))
        if settings.plan.holdsAddress {
            turn.actions.guardOrders.append(.releaseAddress)
            // The successor announces when it hears this peer. A peer that is shutting down might
            // otherwise exit without having sent it anything.
            peer.probeOthers(&turn.peer)
        }
        stop(by: turn.now + settings.plan.notice, &turn)
    }

    /// Announces the addresses again when a silent peer returns.
    ///
    /// That peer may be a woken leader. Before it heard of the later term, its guard may have
    /// announced the addresses, or its kernel may have answered a client that asked for them.
    mutating func announceIfPeerReturned<Machine>(
        to peer: RaftServer<Machine>, _ turn: inout ServiceTurn
    ) {
        guard holdsAddress, peer.node.isLeader else {
            silentPeers = []
            return
        }
        let wereSilent = silentPeers
        silentPeers = peer.silentMembers(at: turn.now)
        if wereSilent.contains(where: { !silentPeers.contains($0) }) {
            turn.actions.guardOrders.append(.announceAddress)
        }
    }
}
