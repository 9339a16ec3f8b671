internal import Raft

// After `raftctl pause`, the leader leaves its service to the operator, and neither starts nor
// stops it. The peer keeps renewing its lease as usual.
extension RaftServer {
    package var isPaused: Bool { settings.isPaused }

    /// Whether this peer keeps the leadership even if it cannot run the service.
    ///
    /// The operator may be in the middle of a migration, which a start elsewhere would ruin. In the
    /// library, a pause only suspends `preempt`, so work that is stuck still moves.
    var isHeldByPause: Bool { isPaused && !settings.isLibrary }

    /// Handles `raftctl pause` or `raftctl resume`, and returns the reason if the request is
    /// refused.
    ///
    /// The reply to the client is sent only after the change has been saved.
    mutating func setPaused(_ isPaused: Bool, _ step: inout ServerStep) -> String? {
        let isResumingWithoutLeader = !isPaused && node.leader == nil
        guard node.isLeader || isResumingWithoutLeader else { return "it does not lead" }
        guard !isPaused || !isStoppingOrHandingOver(at: step.now) else {
            return "it is stopping or handing over"
        }
        guard isPaused != self.isPaused else { return nil }
        guard node.storage == .writable else { return "it cannot write its files" }
        savePauseState(isPaused: isPaused, &step)
        if !isPaused { announceOperatorStop(false, &step) }
        return nil
    }

    /// Ends the effect of `raftctl pause` on this peer once another peer has become the leader.
    ///
    /// The pause has to end because the new leader has started the service, or is paused itself.
    ///
    /// The exception is a new leader with priority 0 (a witness). It leads only to pass on its
    /// entries, so the pause continues.
    mutating func endPauseIfAnotherPeerLeads(_ step: inout ServerStep) {
        guard isPaused, let leader = node.leader, leader != node.id, !hasPriorityZero(leader)
        else { return }
        savePauseState(isPaused: false, &step)
    }

    func hasPriorityZero(_ peer: NodeID) -> Bool {
        node.membership.contains(peer) && node.membership.priority(of: peer) == 0
    }

    func isStoppingOrHandingOver(at now: Instant) -> Bool {
        if case .underWay = node.transferRefusal(to: nil, at: now) { true } else { !wantsWork }
    }

    mutating func savePauseState(isPaused: Bool, _ step: inout ServerStep) {
        settings.isPaused = isPaused
        step.save(DurableChange(isPaused: isPaused))
        step.log(isPaused ? .paused(settings) : .resumed)
    }
}
