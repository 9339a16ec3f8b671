internal import RaftCommandLine
internal import RaftPOSIX
internal import RaftWire

extension Flag {
    fileprivate static let neverRan = Flag(
        "--never-ran",
        "confirms that no process has ever run under this id, and that no disk was replaced or "
            + "emptied")
    fileprivate static let currentFile = Flag(
        "--current-file",
        "confirms that the cluster.json of this peer is the current one, though the peer last knew "
            + "other peers")
}

extension Command {
    /// The `raftctl vouch` command, which allows a peer to vote again.
    ///
    /// A peer refuses to vote if it may have forgotten an earlier vote, for example because its
    /// disk is empty. With this command, the operator guarantees that the peer has forgotten
    /// nothing.
    static let vouch = Command(
        syntax: CommandSyntax(
            "vouch", "confirm that a peer has forgotten no vote, so that it may vote",
            explanation: """
                A peer with an empty disk may have forgotten a vote, so it does not vote before all others
                have answered it. If one of them is gone, it waits, and the cluster may have no leader
                although a majority is up. If no process has ever run under its id, it has forgotten
                nothing: say so with --never-ran, and it votes.

                A peer also does not vote if its cluster.json differs by more than one id from the peers that
                it last knew, because the file may be an old one. If the file is the current one and not
                all of its peers can be started, say so with --current-file.

                Both are for a cluster that is still fixed (see raftctl members). In any other cluster,
                --current-file does what raftctl recover does, if the majority is gone, unless the file
                has "bootstrap": false.

                Never use --never-ran for a peer whose disk was replaced or emptied: two leaders may be
                elected in one term. This needs the key file. If the cluster has no keys, run it on the
                peer's own machine.
                """,
            flags: [.neverRan, .currentFile], operands: [.init("ID")],
            examples: ["raftctl vouch 4 --never-ran", "raftctl vouch 1 --current-file"])
    ) { context in
        let isForFile = context.arguments.has(.currentFile)
        guard context.arguments.has(.neverRan) != isForFile else {
            throw context.arguments.usageError(
                "vouch needs --never-ran (no process has ever run under this peer's id) or "
                    + "--current-file (its cluster.json is the current one)")
        }
        let client = try context.makeClient()
        let id = try context.peerID(named: context.arguments.operands[0], client)
        _ = try context.sendAndThrowIfRefused(isForFile ? .vouchForFile : .vouch, to: id, client)
        try context.console.write("peer \(id) may vote\n")
        return .done
    }
}
