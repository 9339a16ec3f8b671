internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftService

/// Checks that a paused leader begins a hand-over only for a reason in `raftctl pause --help`.
///
/// A leader that dies or loses its lease hands nothing over, so this checker does not see it.
struct PauseChecker: Sendable {
    /// The machines that were paused leaders after their last step, and were not handing over.
    private var holdingMachines: Set<Int> = []

    mutating func checkStep(
        _ inputs: [ServiceInput], _ output: ServiceOutput, of index: Int,
        _ peer: RaftServer<SimulatedStateMachine>, _ settings: Settings, at now: Instant
    ) -> [String] {
        let wasHolding = holdingMachines.remove(index) != nil
        guard peer.isPaused, peer.node.isLeader else { return [] }
        var isHandingOver = !peer.wantsWork
        if case .underWay = peer.node.transferRefusal(to: nil, at: now) { isHandingOver = true }
        guard isHandingOver else {
            holdingMachines.insert(index)
            return []
        }
        let isListed =
            peer.isStopping || peer.isRolledBack || peer.node.mayNotLead
            || output.log.contains { $0.isHandOver(for: "deaf") }
            || inputs.contains { $0.movesPausedService(settings.command(of: index)) }
        return wasHolding && !isListed ? ["it hands over during its pause"] : []
    }
}

extension RaftNode {
    /// Whether this peer is drained, a witness or removed, or lacks the floating address's network.
    fileprivate var mayNotLead: Bool {
        isDrained || membership.priority(of: id) == 0 || host.fitness.reason == .network
    }
}

extension LogLine {
    /// Returns whether the line says that a leader gives way for this reason.
    func isHandOver(for reason: String) -> Bool {
        event == "givesWay" && fields.contains { $0.name == "reason" && $0.value == .text(reason) }
    }
}

extension ServiceInput {
    /// Returns whether this is a transfer, a shutdown, or the end of a command under `resign`.
    fileprivate func movesPausedService(_ command: CommandSettings?) -> Bool {
        switch self {
        case .peer(.datagram(let datagram)): SimulationCodec.isTransferRequest(datagram.bytes)
        case .guardReport(.ended(_, let end)) where end.reason == .itself:
            command?.plan.service == .command && command?.exitPolicy == .resign
        case .guardReport(.ended(_, let end)): end.reason == .shutdown
        default: false
        }
    }
}
