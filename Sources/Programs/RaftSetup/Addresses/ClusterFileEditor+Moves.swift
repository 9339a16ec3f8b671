internal import Raft
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftJSON

// Gives machines new names or addresses, for `raftctl update --move`.
extension ClusterFileEditor {
    /// Finds the machines that the values of `--move` name.
    ///
    /// OLD is normally a listed machine. There are two more cases:
    ///
    /// - An earlier `update` with a list has replaced OLD by NEW, as if NEW were another machine.
    ///   OLD is then a former peer, and takes NEW's place.
    /// - The command is being repeated, so the file lists NEW already.
    ///
    /// `members` are the ids that have a vote, none of which a move may push out of the file.
    func requestedMoves(
        _ arguments: ParsedArguments, _ record: MembershipRecord?, members: [NodeID]
    ) throws(UsageError) -> [MachineMove] {
        let requests = try arguments.parseMoves()
        let formerPeers = allKnownPeers(including: record).filter { !peers.contains($0) }
        // After `--move a=b --move b=c`, the file lists b, but that is not the machine to move.
        let isRepeated =
            requests.allSatisfy { peers.entry(for: $0.new) != nil }
            && requests.contains { (peers + formerPeers).entry(for: $0.old) == nil }
        var moves: [MachineMove] = []
        for (old, new) in requests {
            let occupant = peers.entry(for: new)
            let isOccupiedByMember = occupant?.nodeID.map(members.contains) == true
            let listed = isRepeated ? nil : peers.entry(for: old)
            let former = occupant == nil || isOccupiedByMember ? nil : formerPeers.entry(for: old)
            let recorded = occupant?.nodeID.flatMap { record?[$0] }
            let earlierAddresses = [recorded?.address, recorded?.formerAddress].compactMap {
                try? PeerAddress($0 ?? "").withPort(old.port)
            }
            let movedAlready = recorded == nil || earlierAddresses.contains(old) ? occupant : nil
            guard let entry = listed ?? former ?? movedAlready, let id = entry.nodeID,
                let port = (listed ?? occupant)?.address?.port,
                let oldAddress = old.withPort(port), let newAddress = new.withPort(port)
            else {
                throw arguments.usageError(
                    "\(old.host) is not one of the machines, which are "
                        + peers.map(\.host).joinedAsList(with: "and"))
            }
            moves.append(MachineMove(id: id, old: oldAddress, new: newAddress))
        }
        for move in moves {
            guard let occupant = peers.entry(for: move.new)?.nodeID, members.contains(occupant),
                !moves.contains(where: { $0.id == occupant })
            else { continue }
            throw arguments.usageError(
                "\(move.new.host) is another member; if that machine has moved too, add "
                    + "--move \(move.new.host.shellQuoted)=NEW")
        }
        return moves
    }

    /// Gives the machines their new hosts.
    ///
    /// A peer that has one of the new hosts, and does not move itself, is dropped.
    mutating func apply(_ moves: [MachineMove], _ record: MembershipRecord? = nil) {
        guard !moves.isEmpty else { return }
        let known = allKnownPeers(including: record)
        let movedIDs: [NodeID?] = moves.map(\.id)
        let listedIDs = peers.map(\.nodeID)
        peers = peers.compactMap { peer in
            let ownMove = moves.first { $0.id == peer.nodeID }
            guard let move = ownMove ?? moves.first(where: { [peer].entry(for: $0.new) != nil })
            else { return peer }
            guard ownMove != nil || !listedIDs.contains(move.id),
                var moved = known.first(where: { $0.nodeID == move.id })
            else { return nil }
            moved.address = peer.address.flatMap { move.new.withPort($0.port) }
            return moved
        }
        formerPeers.removeAll { movedIDs.contains($0.nodeID) }
    }

    /// Returns the moves that give the machines of `old` the hosts that they have in this file.
    func moves(since old: ClusterFileEditor) -> [MachineMove] {
        peers.compactMap { peer in
            guard let id = peer.nodeID, let address = peer.address,
                let earlier = (old.peers + old.formerPeers).first(where: { $0.nodeID == id })?
                    .address,
                earlier.withPort(address.port) != address
            else { return nil }
            return MachineMove(id: id, old: earlier, new: address)
        }
    }
}

extension SharedClusterFiles {
    func moves(since old: SharedClusterFiles) -> [MachineMove] {
        ClusterFileEditor(clusterFileText).moves(since: ClusterFileEditor(old.clusterFileText))
    }

    func applying(_ moves: [MachineMove]) -> SharedClusterFiles {
        guard !moves.isEmpty else { return self }
        var editor = ClusterFileEditor(clusterFileText)
        editor.apply(moves)
        var files = self
        files.clusterFileText = editor.text
        return files
    }
}

extension [JSONValue] {
    /// Returns the entry of "peers" that has the given host, on any port.
    fileprivate func entry(for machine: PeerAddress) -> JSONValue? {
        first { $0.address?.withPort(machine.port) == machine }
    }
}

extension JSONValue {
    fileprivate var nodeID: NodeID? { id.flatMap { $0 <= Term.last.number ? NodeID($0) : nil } }
}
