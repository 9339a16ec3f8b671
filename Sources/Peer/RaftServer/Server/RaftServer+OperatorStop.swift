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

    /// Lets the successor of a requested hand-over start the service, or takes that back.
    ///
    /// Only the followers forget the stop. This peer needs it again if the hand-over fails.
    mutating func setOperatorStopWaived(_ isWaived: Bool, _ step: inout ServerStep) {
        guard settings.isStoppedByOperator, isWaived != isOperatorStopWaived else { return }
        isOperatorStopWaived = isWaived
        if node.isLeader { appendEmptyEntry(&step) }
    }

    /// Ends the waiver once another peer leads, or this peer leads and no longer tries to hand over.
    mutating func endWaiverAfterHandOver(_ step: inout ServerStep) {
        guard isOperatorStopWaived, node.leader != nil else { return }
        if node.isLeader, node.isDrained || isStoppingOrHandingOver(at: step.now) { return }
        setOperatorStopWaived(false, &step)
    }

    /// A witness also sends `false`, because a follower of version 0.11.0 ignores its silence.
    var operatorStopToSend: Bool? {
        if settings.isStoppedByOperator, !isOperatorStopWaived { return true }
        return hasPriorityZero(node.id) ? false : nil
    }

    /// Adopts what the current leader says about a stop by the operator.
    ///
    /// A paused peer does not always believe a witness. Suppose that the operator stops the service
    /// on peer 1, and that witness 3 is elected without having heard of the stop. The witness
    /// starts no service, so peer 1 can safely stay paused. Peer 1 ends its pause only if the
    /// witness first reports the stop and then takes it back, which proves a `raftctl resume`.
    mutating func adoptOperatorStop(from message: Message, _ step: inout ServerStep) {
        guard case .appendEntries(let request) = message, request.term >= node.durable.term
        else { return }
        let isStopped = request.isStoppedByOperator == true
        if isStopped { termOfOperatorStop = request.term }
        guard isStopped != settings.isStoppedByOperator else { return }
        // A request that is full of entries has lost all optional fields, including its cause.
        let isComplete = request.isEmpty || request.cause != nil
        let isOvertaken = request.term == node.log.last.term && request.last < node.log.last.index
        guard isComplete, !isOvertaken else { return }
        if isPaused, hasPriorityZero(request.leader), termOfOperatorStop != request.term { return }
        saveOperatorStop(isStopped, &step)
        if isPaused, !isStopped { savePauseState(isPaused: false, &step) }
    }

    /// Pauses a new leader before it can start a service that the operator has stopped.
    mutating func inheritPauseIfStopped(_ step: inout ServerStep) {
        guard settings.isStoppedByOperator, node.isLeader, !isPaused else { return }
        savePauseState(isPaused: true, &step)
    }

    private mutating func saveOperatorStop(_ isStopped: Bool, _ step: inout ServerStep) {
        settings.isStoppedByOperator = isStopped
        isOperatorStopWaived = false
        if node.storage == .writable { step.save(DurableChange(isStoppedByOperator: isStopped)) }
    }
}
