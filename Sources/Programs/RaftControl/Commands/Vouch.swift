internal import RaftCommandLine
package import RaftControlKit
internal import RaftPOSIX
internal import RaftWire

extension Flag {
    fileprivate static let neverRan = Flag(
        "--never-ran",
        "confirm that no process has ever run under this id, and that no disk was replaced or "
            + "emptied")
    fileprivate static let currentFile = Flag(
        "--current-file",
        "confirm that this peer's cluster.json is current, although it lists different peers "
            + "than the peer last knew")
}

extension Command {
    /// The `raftctl vouch` command, which allows a peer to vote again.
    ///
    /// A peer refuses to vote if it may have forgotten an earlier vote, for example because its
    /// disk is empty. With this command, the operator guarantees that the peer has forgotten
    /// nothing.
    package static let vouch = Command(
        syntax: CommandSyntax(
            "vouch", "let a peer vote that is holding back its vote for safety",
            explanation: """
                Gets a cluster to elect a leader when a peer refuses to vote because it cannot tell
                whether voting is safe. With vouch, you confirm what the peer cannot find out for
                itself. You need it only in a cluster that raftctl members calls "fixed", or to
                rescue the store from a copy of a data directory.

                Use --never-ran for a brand-new peer. A peer with an empty disk may have forgotten a
                vote, so it does not vote until all other peers have answered it. If one of them is
                down, the cluster may have no leader although a majority is up. The option confirms
                that no process has ever run under this id, so there was no vote to forget. Never
                use it for a peer whose disk was replaced or wiped, or two leaders may be elected in
                one term.

                Use --current-file if the peer's cluster.json differs by more than one id from the
                peers that it last knew, and you cannot start all the peers in that file. Such a
                peer does not vote, because its file may be an old one. The option confirms that the
                file is current.

                In a cluster that is not fixed and has lost its majority, --current-file has the
                same effect as raftctl recover, unless the file has "bootstrap": false.

                This command needs the key file. If the cluster has no keys, run it on the peer's
                own machine.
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
