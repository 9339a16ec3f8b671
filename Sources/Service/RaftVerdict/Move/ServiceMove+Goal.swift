package import Raft
internal import RaftClient
internal import RaftWire

extension ServiceMove.Goal {
    var peersToDrain: [NodeID] {
        switch self {
        case .drain(let ids), .vacate(let ids): ids
        case .visit: []
        }
    }

    var isDrain: Bool { !peersToDrain.isEmpty }

    /// The peers that must report their state before the move begins.
    var namedPeers: [NodeID] {
        if case .visit(let target) = self { [target] } else { peersToDrain }
    }

    /// Returns whether the move has succeeded once the service is proven on `peer`.
    package func accepts(_ peer: NodeID) -> Bool {
        if case .visit(let target) = self { peer == target } else { !peersToDrain.contains(peer) }
    }

    /// Returns the finding that keeps the move from beginning, or `nil` if there is none.
    func blocker(in view: ClusterView) -> Finding? {
        switch self {
        case .drain(let ids): view.handOverBlocker(from: ids)
        case .vacate(let ids): view.drainBlocker(for: ids)
        case .visit(let target): view.report(of: target).flatMap(view.visitBlocker)
        }
    }
}

extension ClusterView {
    /// Returns the finding that makes it pointless to try the service on `peer` now.
    ///
    /// An earlier failure is no such reason, because only another run can show a repair.
    fileprivate func visitBlocker(for peer: StateReport) -> Finding? {
        guard peer.id != leaderReport?.id else { return nil }
        if peer.isDrained { return Finding(.drained, [peer.id]) }
        if peer.hasSlowStateMachine { return Finding(.stateMachineWarming, [peer.id]) }
        guard let command = peer.command else {
            return verdict.worstFinding(among: [.commandMissing], about: peer.id)
        }
        let code: Finding.Code? =
            switch command.health.takeover {
            case .ready, .doubtful, .unable(.start): nil
            case .warming: command.isWarmUpFailing ? .cannotStart : .standbysWarming
            case .unable(.program): .cannotStart
            case .unable(.network): .networkUnfit
            case .unable(.stuck): .stillStopping
            case .unable(.check): .checkFails
            }
        return code.map { Finding($0, [peer.id], detail: command.reason ?? "") }
    }
}
