internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftPOSIX
internal import RaftResources

/// What `raftctl update` has found out about the machines whose names or addresses change.
struct AddressUpdate {
    /// The moved peers that cannot be restarted one at a time in a running cluster, because they
    /// are down now, or will be when their address changes.
    private(set) var displacedPeers: [NodeID] = []

    /// The moves that the machines have not made yet.
    private(set) var pendingMoves: [MachineMove] = []

    /// The files that `raftd --check` can judge now, which lack the changes that are still to come.
    private(set) var checkableFiles: SharedClusterFiles

    /// The lines to print for the operator.
    private(set) var notes: [String] = []

    /// Checks the change from the `old` to the `new` files against the machines, without changing
    /// anything.
    ///
    /// `moves` are those that `--move` asks for. `otherArguments` are the remaining options of the
    /// command, for an error that advises `--move` instead of a list.
    init(
        from old: SharedClusterFiles, to new: SharedClusterFiles, moves: [MachineMove],
        otherArguments: [String], on installation: Installation, _ view: ClusterView
    ) throws {
        checkableFiles = new
        let paths = installation.paths
        let oldFile = try old.configuration(at: paths)
        let newFile = try new.configuration(at: paths)
        // With `--port`, a move that is still to come is checked at its old host and the new port.
        let pendingAddresses = moves.compactMap { move in
            newFile.peer(move.id).flatMap { move.old.withPort($0.address.port) }
        }
        let listedAddresses = (oldFile.peers + newFile.peers).map(\.address)
        var check = try IdentityCheck(
            on: installation,
            names: listedAddresses + moves.map(\.old) + moves.map(\.new) + pendingAddresses)
        let hidden = moves.isEmpty ? try check.findHiddenMoves(in: newFile) : []
        try check.checkThatNoMoveLeadsToCopy(moves + hidden)
        try check.checkThatDataIsNoCopy()
        let guessed =
            moves.isEmpty ? Self.guessMoves(from: oldFile, to: newFile, besides: hidden, view) : []
        if let first = hidden.first {
            let advised = hidden + guessed
            let moved = try old.applying(advised).configuration(at: paths)
            let isEnough =
                Set(moved.peers.map(\.address.host)) == Set(newFile.peers.map(\.address.host))
            let command =
                [advised.updateCommand(for: paths.name)] + (isEnough ? otherArguments : [])
            throw CommandError(
                "\(first.new.host) is not a new machine, but \(first.old.host) under a new name or "
                    + "address. To let it keep its id and its data, \(isEnough ? "" : "first ")run: "
                    + command.joined(separator: " "))
        }

        let whereabouts = check.whereabouts
        let ownID = check.state.owner
        let pending = Self.findPendingMoves(among: moves, ownID: ownID, whereabouts)
        pendingMoves = pending
        displacedPeers = moves.filter { pending.contains($0) || view.report(of: $0.id) == nil }
            .map(\.id)
        checkableFiles = new.applying(pendingMoves.map(\.reversed))
        if pendingMoves.contains(where: { $0.id == ownID }),
            new.service.options.addresses.contains(where: { $0.problem != nil })
        {
            checkableFiles.service = old.service
        }
        try check.checkThatDataMatches(checkableFiles.configuration(at: paths))

        let silent = moves.filter { whereabouts.state(of: $0) == .oldIsSilent }
        if !silent.isEmpty { notes.append(IdentityCheck.noteAboutOriginals(of: silent.map(\.old))) }
        if !guessed.isEmpty { notes.append(Self.advice(about: guessed, cluster: paths.name)) }
        if !pendingMoves.isEmpty { notes.append(adviceAboutPendingMoves(ownID: ownID)) }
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
    private static func guessMoves(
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

    private static func advice(about guessed: [MachineMove], cluster: String) -> String {
        "\(guessed[0].new.host) counts as a new machine. If it is \(guessed[0].old.host) under a new "
            + "name or address, skip the commands below, and run: \(guessed.updateCommand(for: cluster))"
    }

    private func adviceAboutPendingMoves(ownID: NodeID?) -> String {
        let hosts = pendingMoves.map(\.new.host).joinedAsList(with: "and")
        let ownWarning =
            pendingMoves.contains { $0.id == ownID }
            ? " Until then, this machine's peer cannot restart." : ""
        return
            "Nothing has moved to \(hosts) yet. Run the commands below after the move.\(ownWarning)"
    }
}

extension SharedClusterFiles {
    /// Parses the cluster file.
    func configuration(at paths: SetupPaths) throws -> ClusterConfiguration {
        try ClusterConfiguration(json: clusterFileText.systemBytes, fileName: paths.clusterFile)
    }
}
