internal import Raft
internal import RaftWire

// The requests with which an operator changes a peer, such as a transfer or a drain.
extension RaftServer {
    /// Executes a client's control request, such as a transfer or a drain, and returns the encoded
    /// reply.
    ///
    /// The closure `change` makes the change, or returns the reason for refusing it.
    ///
    /// If the reply would be too long to send, nothing is changed and the result is `nil`, because
    /// the client would never learn the outcome.
    mutating func executeControlRequest(
        _ reply: (ControlReply) -> Reply, _ isAllowed: Bool, _ client: ReplyRecipient,
        _ step: inout ServerStep, _ change: (inout RaftServer, inout ServerStep) -> ControlRefusal?
    ) -> [UInt8]? {
        var changed = self
        var changedStep = step
        let refusal = isAllowed ? change(&changed, &changedStep) : .notLocal
        let controlReply = ControlReply(
            isAccepted: refusal == nil, leader: changed.node.leader,
            term: changed.node.durable.term, reason: refusal?.reason, code: refusal?.code)
        guard let bytes = encode(reply(controlReply), for: client) else { return nil }
        self = changed
        step = changedStep
        return bytes
    }

    /// Plans a hand-over that a client has requested, and returns the reason if the request is
    /// refused.
    mutating func requestTransfer(to target: NodeID?, _ step: inout ServerStep)
        -> ControlRefusal?
    {
        switch lifecycle {
        case .transferring(target, _): return nil
        case .yielding(let successor, _) where successor == target: return nil
        case .running: break
        case .transferring, .yielding, .resigning, .stopping:
            return .because("it is stopping, resigning or handing over to another peer")
        }
        if target == node.id { updatePlacement(.rehearsalRequested, at: step.now) }
        if target == node.id, node.isLeader { return .because("it leads already") }
        switch node.transferRefusal(to: target, at: step.now) {
        case nil:
            // Do not stop the service unless a successor can be expected to take over.
            if let blocker = node.rankSuccessors(at: step.now).blocker(ofTransferTo: target) {
                return ControlRefusal(blocker, target: target)
            }
            setOperatorStopWaived(true, &step)
            beginHandOver(.transferring(to: target, because: .requested))
        case .underWay: break
        case let refusal?: return ControlRefusal(refusal)
        }
        return nil
    }

    /// Handles `raftctl drain` or `raftctl undrain`, and returns the reason if the request is
    /// refused.
    ///
    /// A drained peer does not lead. The reply to the client is sent only after the change has been
    /// saved.
    mutating func setDrained(_ isDrained: Bool, _ step: inout ServerStep) -> String? {
        // Like a transfer, this asks for the service to start elsewhere.
        if isDrained, node.storage == .writable, canHandOver(at: step.now) {
            setOperatorStopWaived(true, &step)
        }
        guard isDrained != node.isDrained else {
            // The client takes this reply to mean that the drain has succeeded, so the peer may no
            // longer lead even as a last resort.
            if node.hasReservedTerm, !node.isLeader { stepNode(.willingness(false), &step) }
            return nil
        }
        guard node.storage == .writable else { return "it cannot write its files" }
        stepNode(.willingness(!isDrained), &step)
        step.save(DurableChange(state: nil, log: nil, isDrained: isDrained))
        step.log(isDrained ? .drained : .undrained)
        return nil
    }

    /// Handles `raftctl vouch`, and returns the reason if the request is refused.
    ///
    /// With that command, the operator assures a peer that it is safe to vote.
    ///
    /// If `isForFile` is true, the operator guarantees that the cluster file is current. Otherwise,
    /// the operator guarantees that no process has run under this peer id before.
    mutating func handleVouchRequest(
        _ isForFile: Bool, _ request: UInt64, _ step: inout ServerStep
    )
        -> String?
    {
        switch membersPolicy.outcomeOfOperatorVouch(
            isForFile: isForFile, node, settings.file, at: step.now)
        {
        case .refused(let reason): return reason
        case .startsRecovery: return recoverFromLostMajority(gone: nil, request: request, &step)
        case .allowsVoting: stepNode(.firstRunVouched, &step)
        case .changesNothing: break
        }
        return nil
    }
}
