internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit

// Tells the operator what `raftctl update` has found out about the machines that move.
extension AddressUpdate {
    /// Returns the lines to print before the commands that finish the update.
    func notes(cluster: String) -> [String] {
        [noteAboutOriginals, adviceAboutGuessedMoves(cluster: cluster), adviceAboutPendingMoves]
            .compactMap(\.self)
    }

    private var noteAboutOriginals: String? {
        guard !silentMoves.isEmpty else { return nil }
        let hosts = silentMoves.map(\.old.host).joinedAsList(with: "or")
        if hasMajority {
            return "If a disk was copied from \(hosts), the original must never start again."
        }
        return "Warning: no majority answers at the old addresses, so the cluster may still be "
            + "running there, cut off from this machine. Go on only if each moved machine is the "
            + "original, and not a copy of \(hosts). Otherwise the service can run twice, and "
            + "confirmed writes can be lost. For a restored backup, undo this update, and see "
            + "raftctl recover --help."
    }

    private func adviceAboutGuessedMoves(cluster: String) -> String? {
        guard let first = guessedMoves.first else { return nil }
        return "\(first.new.host) counts as a new machine. If it is \(first.old.host) under a new "
            + "name or address, skip the commands below, and run: "
            + guessedMoves.updateCommand(for: cluster)
    }

    private var adviceAboutPendingMoves: String? {
        guard !pendingMoves.isEmpty else { return nil }
        let hosts = pendingMoves.map(\.new.host).joinedAsList(with: "and")
        let ownWarning = isOwnMovePending ? " Until then, this machine's peer cannot restart." : ""
        return
            "Nothing has moved to \(hosts) yet. Run the commands below after the move.\(ownWarning)"
    }

    /// Returns the error for a list of machines that mistakes the first of `moves` for a newcomer.
    ///
    /// `otherArguments` are the remaining options of the command. They are `nil` if the moves do not
    /// lead to the listed machines, so that a second update has to follow.
    static func error(
        advising moves: [MachineMove], with otherArguments: [String]?, cluster: String
    )
        -> CommandError
    {
        let command = [moves.updateCommand(for: cluster)] + (otherArguments ?? [])
        return CommandError(
            "\(moves[0].new.host) is not a new machine, but \(moves[0].old.host) under a new name or "
                + "address. To let it keep its id and its data, "
                + "\(otherArguments == nil ? "first " : "")run: \(command.joined(separator: " "))")
    }
}
