package import Raft
internal import RaftClient
internal import RaftWire

extension ServiceMove.Goal {
    var peersToDrain: [NodeID] {
        switch self {
        case .drain(let ids), .vacate(let ids): ids
        case .drainTo(_, let id): [id]
        case .visit: []
        }
    }

    /// Whether the move is a drain of any kind, and not a step of a rehearsal.
    var isDrain: Bool { !peersToDrain.isEmpty }

    /// The one peer that is to get the service, or `nil` if the cluster may choose.
    package var target: NodeID? {
        switch self {
        case .visit(let target), .drainTo(let target, _): target
        case .drain, .vacate: nil
        }
    }

    /// The peers that must report their state before the move begins.
    var namedPeers: [NodeID] { peersToDrain + (target.map { [$0] } ?? []) }

    /// Returns whether the move has succeeded once the service is proven on `peer`.
    package func accepts(_ peer: NodeID) -> Bool {
        target.map { $0 == peer } ?? !peersToDrain.contains(peer)
    }

    /// Returns the finding that keeps the move from beginning, or `nil` if there is none.
    func blocker(in view: ClusterView) -> Finding? {
        switch self {
        case .drain(let ids): view.handOverBlocker(from: ids)
        case .vacate(let ids): view.drainBlocker(for: ids)
        case .visit(let target), .drainTo(let target, _):
            view.report(of: target).flatMap(view.visitBlocker)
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
