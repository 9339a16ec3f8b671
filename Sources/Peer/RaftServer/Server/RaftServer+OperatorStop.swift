internal import Raft

// If the operator stops the service during a pause, its data may be half migrated, so the service
// must start nowhere until `raftctl resume`. The leader says so in its AppendEntries requests, every
// peer saves what it has last heard, and a peer that is elected with that knowledge begins paused.
extension RaftServer {
    /// Records that the operator has stopped the service on this paused leader, or that the service
    /// runs again.
    package mutating func reportOperatorStop(_ isStopped: Bool, _ step: inout ServerStep) {
        // During a hand-over or a shutdown, this peer is stopping the service itself.
        guard node.isLeader, isPaused, wantsWork else { return }
        announceOperatorStop(isStopped, &step)
    }

    /// Saves whether the operator has stopped the service, and tells the followers at once.
    ///
    /// An empty entry marks the change, so that a peer that has missed it cannot be elected.
    /// Suppose that peer 3 hears of the stop, and is switched off before `raftctl resume`. A week
    /// later, leader 1 dies and peer 3 returns. Without the entry, peer 3 could win the vote of peer
    /// 2, and would keep the service stopped.
    mutating func announceOperatorStop(_ isStopped: Bool, _ step: inout ServerStep) {
        guard isStopped != settings.isStoppedByOperator else { return }
        saveOperatorStop(isStopped, &step)
        if node.isLeader { appendEmptyEntry(&step) }
    }

    /// Adopts what the current leader says about a stop by the operator.
    mutating func adoptOperatorStop(from message: Message, _ step: inout ServerStep) {
        guard case .appendEntries(let request) = message, request.term >= node.durable.term,
            request.isStoppedByOperator != settings.isStoppedByOperator
        else { return }
        // A request that is full of entries has lost all optional fields, including its cause.
        let isComplete = request.isEmpty || request.cause != nil
        let isOvertaken = request.term == node.log.last.term && request.last < node.log.last.index
        guard isComplete, !isOvertaken else { return }
        saveOperatorStop(request.isStoppedByOperator, &step)
        // A pause outlasts a witness's term, but not a `raftctl resume` during that term.
        if isPaused, !request.isStoppedByOperator { savePauseState(isPaused: false, &step) }
    }

    /// Pauses a new leader before it can start a service that the operator has stopped.
    mutating func inheritPauseIfStopped(_ step: inout ServerStep) {
        guard settings.isStoppedByOperator, node.isLeader, !isPaused else { return }
        savePauseState(isPaused: true, &step)
    }

    private mutating func saveOperatorStop(_ isStopped: Bool, _ step: inout ServerStep) {
        settings.isStoppedByOperator = isStopped
        if node.storage == .writable { step.save(DurableChange(isStoppedByOperator: isStopped)) }
    }
}
