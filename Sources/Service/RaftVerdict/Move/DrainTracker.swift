internal import Raft
internal import RaftClient
internal import RaftWire

/// Keeps track of what has become of a move's drains, which other operators can lift at any time.
///
/// The last view alone does not tell, because it may lack the reply of a drained peer.
struct DrainTracker: Sendable {
    private enum State {
        case notDrained
        /// The move has asked for the drain, and the request may have arrived.
        case draining
        case drained
        /// The move has asked to lift the drain, and the request may have been lost.
        case undraining
        case liftedByMove
        case liftedByOthers
    }

    private let peers: [NodeID]
    private var states: [NodeID: State] = [:]

    init(of peers: [NodeID], alreadyDrained: [NodeID]) {
        self.peers = peers
        for peer in alreadyDrained { states[peer] = .drained }
    }

    /// The peers that are drained, or may be.
    var stillDrained: [NodeID] { peers(in: [.draining, .drained, .undraining]) }
    var liftedByMove: [NodeID] { peers(in: [.liftedByMove]) }
    var liftedByOthers: [NodeID] { peers(in: [.liftedByOthers]) }

    mutating func record(_ view: ClusterView) {
        for report in view.reports where peers.contains(report.id) {
            states[report.id] =
                switch (state(of: report.id), report.isDrained) {
                case (.undraining, true): .undraining
                case (_, true): .drained
                case (.notDrained, false), (.draining, false): .notDrained
                case (.undraining, false), (.liftedByMove, false): .liftedByMove
                case (.drained, false), (.liftedByOthers, false): .liftedByOthers
                }
        }
    }

    mutating func recordRequest(_ query: Query, to peer: NodeID) {
        if query == .drain, state(of: peer) != .drained { states[peer] = .draining }
        if query == .undrain, stillDrained.contains(peer) { states[peer] = .undraining }
    }

    /// Records that a peer has accepted the last request.
    mutating func recordAcceptance(by peer: NodeID) {
        if state(of: peer) == .draining { states[peer] = .drained }
        if state(of: peer) == .undraining { states[peer] = .liftedByMove }
    }

    private func state(of peer: NodeID) -> State { states[peer] ?? .notDrained }

    private func peers(in wanted: [State]) -> [NodeID] {
        peers.filter { wanted.contains(state(of: $0)) }
    }
}
