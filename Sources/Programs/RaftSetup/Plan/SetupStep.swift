internal import Raft
internal import RaftCommandLine
internal import RaftControlKit
internal import RaftResources
internal import RaftVerdict

/// One action in the plan of a setup command, which `SetupExecutor` performs or `--dry-run` prints.
enum SetupStep: Equatable {
    // Files.

    /// Writes a file, which gets the permissions and the group only if it is new.
    case write(String, text: String, permissions: UInt32 = 0o644, group: String? = nil)
    case resetAccess(AccessReset)
    case remove(String)

    /// Restores the file at a path to its earlier content, permissions and owner.
    ///
    /// A `nil` snapshot means that the file did not exist before, so it is removed.
    case restore(String, MachineFacts.FileSnapshot?)

    /// Removes a systemd drop-in, and also its directory if that becomes empty.
    case removeDropIn(String)

    /// Removes the gate of a disabled unit, unless another unit would still start that unit.
    case removeGateUnlessNeeded(UnitGate)
    case writeNote(SetupProgressNote)

    /// Saves the `SetupProgressNote` like `writeNote`, but only warns after a failure.
    ///
    /// This lets a machine with a full disk leave the cluster.
    case writeNoteIfPossible(SetupProgressNote)

    /// Records that `init` has finished, and saves the service's arguments and the new cluster's id
    /// in the `SetupProgressNote`.
    case finishInit(service: [String])

    // The peer.
    case enablePeer, disablePeer, stopPeer, restartPeer, reloadPeer

    /// Writes the `FirstStartMarker`, with which the next start of the peer waits for nobody.
    case markFirstStart

    // The service's units.
    case reloadSystemd
    case stop(String), start(String), enable(String), disable(String), link(String, as: String)

    /// Starts a unit, and goes on if that fails.
    case tryToStart(String)

    /// Tells the operator that starting the peer will stop these running units.
    case announceStop(of: [String])

    /// Runs a shell command that reverts one of the changes made by `init`.
    ///
    /// `init` saves these commands in the `SetupProgressNote`.
    case runUndoCommand(String)

    // The data directory.

    /// Creates a cluster of one, by briefly running `raftd` with the given cluster file.
    case bootstrap(configuration: String, id: NodeID, raftd: String)
    /// Moves the content of the data directory to a backup directory next to it.
    case setDataAside

    /// Deletes the data directory and its content, except for the given paths.
    ///
    /// The content is listed only when the step runs, after the peer has stopped.
    case deleteData(keeping: [String])

    // The hand-over from and to keepalived. These steps fail if their condition is not met.
    case confirmKeepalivedHasEnded
    case awaitClusterAddresses([FloatingAddress])
    case awaitKeepalivedReadiness([FloatingAddress], mustBeMaster: Bool)
    case awaitKeepalivedAddresses([FloatingAddress], mayBeSlow: Bool)

    // Control.

    /// Frees the UDP port that `init` has reserved, so that the peer can bind it.
    ///
    /// The step then fails if a signal has interrupted `init`.
    case releasePort
    /// Waits until the service runs on this machine and has passed its health check.
    case awaitService(ServiceDefinition, units: [UnitName], id: NodeID)

    /// Fails if another machine has joined the cluster since `leave --undo` was planned.
    case confirmUndoIsAllowed

    /// Marks the point of no return, after which a failure no longer triggers the plan's undo.
    case commit
    /// Prints a progress message for the operator.
    case announce(String)
    /// Fails with the given error message, even in a dry run.
    case refuse(String)

    /// Returns the line with which `--dry-run` describes this step, or `nil` if the step changes
    /// nothing.
    ///
    /// The line never includes the content of a file, because the file could be the key file.
    func dryRunLine(_ paths: SetupPaths) -> String? {
        let action: String? =
            switch self {
            case .write(let path, _, _, _): "write \(path)"
            case .remove(let path), .removeDropIn(let path): "remove \(path)"
            case .removeGateUnlessNeeded(let gate):
                "remove \(gate.dropInPath), unless another unit still starts \(gate.unit)"
            case .resetAccess(let reset): "reset the owner and the mode of \(reset.path)"
            case .restore(let path, _): "restore \(path)"
            case .writeNote, .writeNoteIfPossible, .finishInit: "write \(paths.note)"
            case .enablePeer: "enable \(paths.peerUnit)"
            case .disablePeer: "stop and disable \(paths.peerUnit)"
            case .stopPeer: "stop \(paths.peerUnit)"
            case .restartPeer: "start \(paths.peerUnit)"
            case .reloadPeer: "reload \(paths.peerUnit)"
            case .reloadSystemd: "reload systemd"
            case .stop(let unit): "stop \(unit)"
            case .start(let unit), .tryToStart(let unit): "start \(unit)"
            case .enable(let unit): "enable \(unit)"
            case .disable(let unit): "disable \(unit)"
            case .link(let path, _): "link \(path) again"
            case .runUndoCommand: "restore what init has replaced, disabled or stopped"
            case .bootstrap: "create the cluster in \(paths.dataDirectory)"
            case .setDataAside:
                "move the data in \(paths.dataDirectory) to \(paths.dataDirectory).undone"
            case .deleteData: "delete the new data in \(paths.dataDirectory)"
            case .awaitService(let service, _, _):
                service.raftdArguments.isEmpty
                    ? nil : "\(service.kind.take): \(service.shellArguments.joined(separator: " "))"
            case .announceStop(let units):
                "stop \(units.joinedAsList(with: "and")) as the peer starts"
            case .confirmKeepalivedHasEnded, .awaitClusterAddresses, .awaitKeepalivedReadiness,
                .awaitKeepalivedAddresses:
                nil
            case .markFirstStart, .releasePort, .confirmUndoIsAllowed, .commit, .announce, .refuse:
                nil
            }
        return action.map { "Would \($0)".printable }
    }
}
