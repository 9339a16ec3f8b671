internal import RaftClient
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftPOSIX
internal import RaftResources

extension Installation {
    /// Checks the change from the `old` to the `new` files against the machines, without changing
    /// anything.
    ///
    /// `moves` are those that `--move` asks for. `otherArguments` are the remaining options of the
    /// command, for an error that advises `--move` instead of a list.
    ///
    /// - Returns: The judgement, and the files that `raftd --check` can test now, which lack the
    ///   changes that are still to come.
    func checkAddressChange(
        from old: SharedClusterFiles, to new: SharedClusterFiles, moves: [MachineMove],
        otherArguments: [String], _ view: ClusterView
    ) throws -> (update: AddressUpdate, checkableFiles: SharedClusterFiles) {
        let oldFile = try old.configuration(at: paths)
        let newFile = try new.configuration(at: paths)
        let floatingHosts = new.service.options.addresses.map(\.address.host)
        for move in moves { try move.checkNewAddress(in: newFile, floatingHosts: floatingHosts) }
        // With `--port`, a move that is still to come is checked at its old host and the new port.
        let pendingAddresses = moves.compactMap { move in
            newFile.peer(move.id).flatMap { move.old.withPort($0.address.port) }
        }
        let listedAddresses = (oldFile.peers + newFile.peers).map(\.address)
        var check = try IdentityCheck(
            on: self,
            names: listedAddresses + moves.map(\.old) + moves.map(\.new) + pendingAddresses)
        let hidden = moves.isEmpty ? try check.findHiddenMoves(in: newFile) : []
        try check.checkThatNoMoveLeadsToCopy(moves + hidden)
        try check.checkThatDataIsNoCopy()

        let members = check.state.currentMembers(consulting: view)
        var update = AddressUpdate(
            moves: moves, ownID: check.state.owner, members: members, check.whereabouts, view)
        if moves.isEmpty {
            update.guessedMoves = AddressUpdate.guessMoves(
                from: oldFile, to: newFile, besides: hidden, view)
        }
        guard hidden.isEmpty else {
            let advised = hidden + update.guessedMoves
            let moved = try old.applying(advised).configuration(at: paths)
            let isEnough =
                Set(moved.peers.map(\.address.host)) == Set(newFile.peers.map(\.address.host))
            throw AddressUpdate.error(
                advising: advised, with: isEnough ? otherArguments : nil, cluster: paths.name)
        }

        var checkableFiles = new.applying(update.pendingMoves.map(\.reversed))
        let network = LocalNetwork()
        if update.isOwnMovePending,
            new.service.options.addresses.contains(where: { network.problem(with: $0) != nil })
        {
            checkableFiles.service = old.service
        }
        try check.checkThatDataMatches(checkableFiles.configuration(at: paths))
        return (update, checkableFiles)
    }
}

extension SharedClusterFiles {
    /// Parses the cluster file.
    func configuration(at paths: SetupPaths) throws -> ClusterConfiguration {
        try ClusterConfiguration(json: clusterFileText.systemBytes, fileName: paths.clusterFile)
    }
}
