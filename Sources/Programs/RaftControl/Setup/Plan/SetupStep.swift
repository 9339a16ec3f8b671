internal import Raft
internal import RaftCommandLine
internal import RaftResources

/// One action of a ``SetupPlan``.
enum SetupStep: Equatable {
    // Files.
    case write(String, text: String, permissions: UInt32 = 0o644, group: String? = nil)
    case remove(String)

    /// Brings a file back to what it was; `nil` removes it.
    case restore(String, MachineFacts.File?)

    /// Removes a drop-in, and its directory if that is then empty.
    case removeDropIn(String)
    case writeNote(SetupNote)

    /// Like `writeNote`, but a failure is ignored, so that a machine with a full disk can leave.
    case writeNoteIfPossible(SetupNote)

    /// Writes the note of a finished `init`, with the history that the new cluster has drawn.
    case finishInit(service: [String])

    // The peer.
    case enablePeer, disablePeer, stopPeer, restartPeer, reloadPeer

    // The service's units.
    case reloadSystemd
    case stop(String), start(String), enable(String), disable(String), link(String)

    /// Tells the operator that the peer, when it starts, first stops these running units.
    case awaitStop(of: [String])

    /// Runs one of the shell commands that `init` has saved in the note for its undo.
    case runUndoCommand(String)

    // The data directory.
    case bootstrap(configuration: String, id: NodeID, raftd: String)
    case setDataAside

    /// Deletes what the data directory holds once the peer has stopped, except for these paths.
    case deleteData(keeping: [String])

    // Control.
    case releasePort
    case awaitService(Service, units: [UnitName], id: NodeID)

    /// Fails if another machine has joined since the plan was made.
    case confirmUndoIsAllowed

    /// From here on, a failure is no longer undone.
    case commit
    case announce(String)
    case refuse(String)

    /// The line for `--dry-run`; `nil` if the step changes nothing.
    ///
    /// It never has the text of a file, because that could be the key.
    func preview(_ paths: SetupPaths) -> String? {
        let action: String? =
            switch self {
            case .write(let path, _, _, _): "write \(path)"
            case .remove(let path), .removeDropIn(let path): "remove \(path)"
            case .restore(let path, _): "restore \(path)"
            case .writeNote, .writeNoteIfPossible, .finishInit: "write \(paths.note)"
            case .enablePeer: "enable \(paths.unit)"
            case .disablePeer: "stop and disable \(paths.unit)"
            case .stopPeer: "stop \(paths.unit)"
            case .restartPeer: "start \(paths.unit)"
            case .reloadPeer: "reload \(paths.unit)"
            case .reloadSystemd: "reload systemd"
            case .stop(let unit): "stop \(unit)"
            case .start(let unit): "start \(unit)"
            case .enable(let unit): "enable \(unit)"
            case .disable(let unit): "disable \(unit)"
            case .link(let path): "link \(path) again"
            case .runUndoCommand: "restore what init has replaced, disabled or stopped"
            case .bootstrap: "create the cluster in \(paths.data)"
            case .setDataAside: "move the data in \(paths.data) to \(paths.data).undone"
            case .deleteData: "delete the new data in \(paths.data)"
            case .awaitService(let service, _, _):
                service.words.isEmpty
                    ? nil : "start the service: \(service.phrases.joined(separator: " "))"
            case .awaitStop(let units): "stop \(units.listed(with: "and")) as the peer starts"
            case .releasePort, .confirmUndoIsAllowed, .commit, .announce, .refuse: nil
            }
        return action.map { "Would \($0)".printable }
    }
}
