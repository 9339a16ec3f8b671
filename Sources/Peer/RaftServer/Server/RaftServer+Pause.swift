internal import Raft

// During a pause, the leader leaves its service to the operator. Its lease holds as ever.
extension RaftServer {
    package var isPaused: Bool { settings.isPaused }

    /// Begins or ends a pause, or returns why not; the reply leaves when the change is saved.
    mutating func pause(_ isPaused: Bool, _ turn: inout Turn) -> String? {
        guard node.isLeader || !isPaused && node.leader == nil else { return "it does not lead" }
        var isLeaving = !wantsWork
        if case .underWay = node.transferRefusal(to: nil, at: turn.now) { isLeaving = true }
        guard !isPaused || !isLeaving else { return "it is stopping or handing over" }
        guard isPaused != self.isPaused else { return nil }
        guard node.storage == .writable else { return "it cannot write its files" }
        save(isPaused: isPaused, &turn)
        return nil
    }

    /// Ends the pause when another peer leads, because that peer has started the service.
    ///
    /// A witness leads only to pass its entries on.
    mutating func endPauseIfReplaced(_ turn: inout Turn) {
        guard isPaused, let leader = node.leader, leader != node.id,
            !node.membership.contains(leader) || node.membership.priority(of: leader) > 0
        else { return }
        save(isPaused: false, &turn)
    }

    private mutating func save(isPaused: Bool, _ turn: inout Turn) {
        settings.isPaused = isPaused
        turn.save(DurableChange(isPaused: isPaused))
        turn.note(isPaused ? .paused : .resumed)
    }
}
