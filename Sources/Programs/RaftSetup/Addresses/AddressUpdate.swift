internal import Raft
internal import RaftClient
internal import RaftConfiguration

/// The judgement of `raftctl update` about the machines whose names or addresses change.
///
/// `Installation.checkAddressChange` asks the machines first, and ``notes(cluster:)`` has the words.
struct AddressUpdate {
    /// The moved peers that cannot be restarted one at a time in a running cluster, because they
    /// are down now, or will be when their address changes.
    let displacedPeers: [NodeID]

    /// The moves that the machines have not made yet.
    let pendingMoves: [MachineMove]

    /// Whether this machine is among those that have not moved yet.
    let isOwnMovePending: Bool

    /// The moves of the peers that do not answer at their old address, where an original may
    /// therefore still exist.
    let silentMoves: [MachineMove]

    /// Whether most members answer at their old addresses, which rules out that the silent ones run
    /// the service on the other side of a broken network.
    let hasMajority: Bool

    /// The moves that a new list of machines may stand for.
    var guessedMoves: [MachineMove] = []

    /// Judges the moves that `--move` asks for.
    init(
        moves: [MachineMove], ownID: NodeID?, members: [NodeID], _ whereabouts: Whereabouts,
        _ view: ClusterView
    ) {
        let pending = Self.findPendingMoves(among: moves, ownID: ownID, whereabouts)
        pendingMoves = pending
        isOwnMovePending = pending.contains { $0.id == ownID }
        displacedPeers = moves.filter { pending.contains($0) || view.report(of: $0.id) == nil }
            .map(\.id)
        silentMoves = moves.filter(whereabouts.isSilentAtOldAddress)
        let answerCount = members.count { id in
            guard let move = moves.first(where: { $0.id == id }) else {
                return view.report(of: id) != nil
            }
            return !whereabouts.isSilentAtOldAddress(move)
        }
        hasMajority = answerCount > members.count / 2
    }

    private static func findPendingMoves(
        among moves: [MachineMove], ownID: NodeID?, _ whereabouts: Whereabouts
    ) -> [MachineMove] {
        var pending = moves.filter { move in
            if move.id == ownID { return !whereabouts.isHere(move.new) }
            return whereabouts.state(of: move) == .newIsAbsent
                || whereabouts.resolved[move.new]?.isEmpty == true
        }
        // A machine cannot have taken an address that another one is yet to give up.
        while let blocked = moves.first(where: { move in
            !pending.contains(move) && pending.contains { $0.old == move.new }
        }) {
            pending.append(blocked)
        }
        return pending
    }

    /// Pairs the silent machines that a list removes with the machines that it adds, in their order.
    static func guessMoves(
        from old: ClusterConfiguration, to new: ClusterConfiguration, besides known: [MachineMove],
        _ view: ClusterView
    ) -> [MachineMove] {
        let removed = old.peers.filter { peer in
            new.peer(peer.id) == nil && view.report(of: peer.id) == nil
                && !known.contains { $0.id == peer.id }
        }
        let added = new.peers.filter { peer in
            old.peer(peer.id) == nil && !known.contains { $0.new == peer.address }
        }
        return zip(removed, added).map { MachineMove(id: $0.id, old: $0.address, new: $1.address) }
    }
}
