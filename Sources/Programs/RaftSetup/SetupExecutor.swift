internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftControlKit
internal import RaftPOSIX
internal import RaftResources
internal import RaftVerdict

extension Flag {
    static let dryRun = Flag(
        "--dry-run", "make the usual checks, print what would be done, and change nothing")
}

/// Performs the steps of a `SetupPlan`, and runs the plan's undo if a step fails.
///
/// This is the only code with which `raftctl init`, `join`, `update` and `leave` change the
/// machine. That is what makes `--dry-run` reliable: the command runs as usual, and only the
/// executor skips its work.
struct SetupExecutor {
    let installation: Installation
    let context: CommandContext

    /// Detects the signals that interrupt `init`, which then undoes its changes.
    ///
    /// It is `nil` for the other commands.
    var interruptionMonitor: InterruptionMonitor?
    /// The peer's UDP port, which `init` occupies until just before the peer starts.
    ///
    /// It is `nil` for the other commands.
    var reservation: PortReservation?

    /// The cluster's state as the peers have reported it.
    ///
    /// `leave --undo` reads the current members from it. It is `nil` for commands other than
    /// `leave`, or if the peers could not be queried.
    var view: ClusterView?

    /// Whether `leave` has seen that the peer's name or address leads to another machine.
    var mayBeCopy = false

    private var paths: SetupPaths { installation.paths }
    private var console: Console { context.console }

    /// Performs the steps of a plan in order, and runs the plan's undo if a step fails.
    ///
    /// With `--dry-run`, it changes nothing.
    ///
    /// A plan outlives the operator's terminal. For example, `leave --undo` first stops the peer,
    /// which removes the floating address and so ends an ssh connection to that address. If SIGHUP
    /// ended the command there, nobody would start the service again. For the same reason, no step
    /// may fail because it cannot print.
    func run(_ plan: SetupPlan) throws {
        guard !context.isDryRun else {
            for case .refuse(let reason) in plan.steps { throw CommandError(reason) }
            return
        }
        // `init` catches SIGHUP instead, and undoes its changes, except with `--from-keepalived`.
        if interruptionMonitor == nil { console.signals?.ignoreHangUp() }
        var undo = plan.undo
        var restoreErrors: [String] = []
        for step in plan.steps {
            do {
                if step == .commit { undo = .nothing }
                try perform(step)
            } catch {
                // `leave --undo` and the undo of `init` restore the standalone service, and remove
                // the cluster. Once there is no way back, they must remove its files even if such a
                // step fails, so that error is reported at the end.
                guard step.restoresStandaloneService, undo == .nothing else {
                    throw try self.performUndo(undo, keeping: plan.newGates, after: error)
                }
                restoreErrors.append("\(error)")
            }
        }
        if !restoreErrors.isEmpty {
            throw CommandError(
                "\(paths.name) is removed, but: \(restoreErrors.joined(separator: "; "))")
        }
    }

    /// Runs a plan and then prints `lines`, or in a dry run only prints the plan.
    func run(_ plan: SetupPlan, thenPrint lines: @autoclosure () -> [String]) throws -> ExitStatus {
        try run(plan)
        if context.isDryRun { return try context.reportDryRun(plan, paths) }
        try console.write(lines: lines())
        return .done
    }

    /// Undoes a plan after a step has failed with `error`, and returns the error to report to the
    /// operator.
    private func performUndo(
        _ undo: SetupPlan.UndoStrategy, keeping gates: [UnitGate], after error: any Error
    ) throws -> any Error {
        switch undo {
        case .nothing:
            explainRemainingGates(gates, areFilesRestored: false)
            return error
        case .restoreFiles(let steps):
            do {
                for step in steps { try perform(step) }
                console.printNotice("the earlier files are restored")
                explainRemainingGates(gates, areFilesRestored: true)
            } catch let undoError {
                console.printNotice(
                    "cannot restore the earlier files: \(undoError); run the command again")
                explainRemainingGates(gates, areFilesRestored: false)
            }
            return error
        case .revert(let steps, let outcome):
            console.printNotice("\(error)")
            var problems: [String] = []
            for step in steps {
                do { try perform(step) } catch { problems.append("\(error)") }
            }
            let failure = "cannot undo the changes: \(problems.joined(separator: "; "))"
            return CommandError(problems.isEmpty ? outcome : failure, status: ExitStatus(error))
        case .undoInit(let kept):
            guard installation.installedState.hasUnfinishedInit else { return error }
            console.printNotice("\(error)")
            let facts = try installation.readMachineFacts(cluster: paths.name)
            let waits = facts.configuredService?.kind != .address
            console.printNotice("undoing init\(waits ? ", which waits for the service" : "")")
            try run(.undoingInit(on: facts, data: .delete(keeping: kept)))
            return CommandError(
                "this machine is as it was; you can run init again", status: ExitStatus(error))
        }
    }

    /// Tells the operator which units a failed `join` or `update` leaves unable to start.
    ///
    /// Removing a gate is suggested only if the earlier files are restored. Otherwise the peer's
    /// drop-in may already name the unit, and the peer needs the gate.
    private func explainRemainingGates(_ gates: [UnitGate], areFilesRestored: Bool) {
        for gate in gates where FileUtilities.exists(gate.dropInPath) {
            console.printNotice(
                "\(gate.unit) keeps its new gate, so that it cannot run on two machines. Only the "
                    + "cluster can start it here now. Fix the error below, and run this command again"
            )
            guard areFilesRestored else { continue }
            console.printNotice(
                "to use \(gate.unit) without the cluster instead, make sure that the cluster does "
                    + "not run it on another machine, and run: rm \(gate.dropInPath.shellQuoted) "
                    + "&& systemctl daemon-reload")
        }
    }

    private func perform(_ step: SetupStep) throws {
        switch step {
        case .write(let path, let text, let permissions, let group):
            try Installation.writeFile(text, to: path, permissions: permissions, group: group)
        case .resetAccess(let reset):
            try Installation.writeFile(
                reset.old.text, to: reset.path, permissions: reset.permissions, group: reset.group,
                keepsAccess: false)
        case .remove(let path): try FileUtilities.uninstallFile(at: path)
        case .restore(let path, let file): try restore(file, at: path)
        case .removeDropIn(let path):
            try FileUtilities.remove(path)
            FileUtilities.removeIfEmpty(path.parentDirectory)
        case .removeGateUnlessNeeded(let gate): try removeUnlessNeeded(gate)
        case .writeNote(let note): try installation.write(note)
        case .writeNoteIfPossible(let note):
            do { try installation.write(note) } catch {
                console.printNotice(
                    "warning: a later leave --undo may not know the service's units: \(error)")
            }
        case .finishInit(let service):
            try installation.write(
                SetupProgressNote(
                    clusterIDs: installation.installedState.clusterIDs, serviceArguments: service))
        case .enablePeer: try runSystemctl("enable", "--no-reload", paths.peerUnit)
        case .disablePeer:
            try runSystemctl("disable", "--now", paths.peerUnit)
            _ = try? runSystemctl("reset-failed", paths.peerUnit)
        case .stopPeer: try runSystemctl("stop", paths.peerUnit)
        case .markFirstStart: markFirstStart()
        case .restartPeer: try restartPeer()
        case .reloadPeer: try reloadPeer()
        case .reloadSystemd: try runSystemctl("daemon-reload")
        case .stop(let unit): try runSystemctl("stop", unit)
        case .start(let unit): try runInShell(SetupPlan.startCommand(for: unit), errorPrefix: "")
        case .tryToStart(let unit): try? perform(.start(unit))
        case .enable(let unit): try runSystemctl("enable", unit)
        case .disable(let unit): try runSystemctl("disable", unit)
        case .link(let path, let unit):
            try FileUtilities.installLink(to: path, at: "/etc/systemd/system/\(unit)")
        case .announceStop(let units):
            console.printNotice("waiting for \(units.joinedAsList(with: "and")) to stop")
        case .runUndoCommand(let command): try runInShell(command, errorPrefix: "")
        case .bootstrap(let configuration, let id, let raftd):
            try bootstrap(with: configuration, as: id, by: raftd)
        case .setDataAside:
            // The markers of an earlier `leave` say nothing about this cluster.
            try? FileUtilities.remove(paths.keepalivedMarker)
            try? FileUtilities.remove(paths.everywhereMarker)
            try moveDataToBackupDirectory()
        case .deleteData(let kept):
            for path in installation.dataPaths where !kept.contains(path) {
                try FileUtilities.removeTree(path)
            }
        case .releasePort:
            reservation?.release()
            try interruptionMonitor?.throwIfInterrupted()
        case .awaitService(let service, let units, let id):
            try context.awaitService(
                service, units: units, of: id, installation, interruptionMonitor)
            for unit in try units.map(InstalledUnit.init) {
                var containers = UnitContainers(of: unit, cleanup: service.options.cleanup)
                if let danger = containers.awaitContainerAndFindReasonToRefuse() {
                    throw CommandError(danger)
                }
            }
        case .confirmKeepalivedHasEnded: try keepalived.confirmHasEnded()
        case .awaitClusterAddresses(let addresses): try awaitClusterAddresses(addresses)
        case .awaitKeepalivedReadiness(let addresses, let mustBeMaster):
            try keepalived.awaitReadiness(
                for: addresses, mustBeMaster: mustBeMaster, console.signals)
        case .awaitKeepalivedAddresses(let addresses, let mayBeSlow):
            try keepalived.awaitAddresses(addresses, mayBeSlow: mayBeSlow)
        case .confirmUndoIsAllowed:
            try context.checkUndoIsAllowed(on: installation, view, mayBeCopy: mayBeCopy)
        case .commit: break
        case .announce(let sentence): console.printNotice(sentence)
        case .refuse(let reason): throw CommandError(reason)
        }
    }

    private func removeUnlessNeeded(_ gate: UnitGate) throws {
        let causes = try StartCauses.units(starting: gate.unit)
        guard !causes.isEmpty else { return try perform(.removeDropIn(gate.dropInPath)) }
        try? console.write(lines: [
            "\(gate.unit) keeps its gate and cannot start here, because "
                + "\(causes.joinedAsList(with: "and")) would start a second copy. To remove the "
                + "gate, first mask the unit or remove that dependency, and then run:",
            "  rm \(gate.dropInPath.shellQuoted) && systemctl daemon-reload",
        ])
    }

    /// Restores a file to its earlier state, or removes it if `file` is `nil`.
    ///
    /// An unchanged file is left alone, because it may be the very file that the failed step could
    /// not write.
    private func restore(_ file: MachineFacts.FileSnapshot?, at path: String) throws {
        let present = try installation.readFile(at: path)
        guard present != file else { return }
        guard let file else { return try FileUtilities.remove(path) }
        let hasSameAccess = present?.owner == file.owner && present?.permissions == file.permissions
        try Installation.writeFile(
            file.text, to: path, permissions: file.permissions, keepsAccess: hasSameAccess)
        try FileUtilities.setOwner(of: path, user: file.user, group: file.group)
    }

    private func reloadPeer() throws {
        guard let process = try installation.peerProcessID() else { return }
        do throws(SystemError) {
            try process.send(.hangUp)
        } catch {
            // If the peer has just exited, systemd restarts it with the new files.
            if error.number != .noSuchProcess { throw error }
        }
    }

    /// Ignores a failure, because a peer without the marker only starts its service later.
    private func markFirstStart() {
        guard let record = installation.installedState.record else { return }
        try? FirstStartMarker(cluster: paths.name).write(clusterID: record.clusterID)
    }

    private func restartPeer() throws {
        // A marker is meant for this start alone, even if the peer does not get as far as reading it.
        defer { FirstStartMarker(cluster: paths.name).take() }
        guard try !CompletedProgram(running: "systemctl", ["restart", paths.peerUnit]).hasSucceeded
        else {
            return
        }
        throw CommandError(
            "the peer does not start; see journalctl -u \(paths.peerUnit), and then run this again"
        )
    }

    /// Creates a cluster of one in the data directory, by briefly running `raftd`.
    ///
    /// That process runs no service and listens only on the loopback interface. It gets a temporary
    /// cluster file that allows bootstrapping. The files in `/etc/raft` therefore never have to
    /// allow it, and an interrupted `init` cannot leave such a file behind.
    private func bootstrap(with configuration: String, as id: NodeID, by raftd: String) throws {
        let file = "\(Installation.scratchDirectory)/founder"
        defer { try? FileUtilities.remove(file) }
        try Installation.writeFile(configuration, to: file)
        try FileUtilities.makeReadableDirectory(paths.dataDirectory.parentDirectory)
        let arguments =
            ["--config", file, "--data-dir", paths.dataDirectory, "--id", "\(id)"]
            + ["--listen", "127.0.0.1:0", "--log-level", "error"]
        var peer = try ChildProcess(CompletedProgram.launchSettings(raftd, arguments))
        let deadline = Instant.now + .seconds(60)
        while installation.installedState.record == nil {
            guard try peer.reap() == nil, .now < deadline else {
                throw CommandError("raftd did not create a cluster in \(paths.dataDirectory)")
            }
            Poll.sleep(for: .milliseconds(10))
        }
        peer.send(.terminate)
        _ = try peer.wait()
    }

    /// Moves the content of the data directory to a backup directory, and prints the new location.
    ///
    /// The directory itself is not moved, because it can be a mount point. In that case
    /// `rename` fails, and `mv` copies the files.
    private func moveDataToBackupDirectory() throws {
        guard FileUtilities.exists(paths.dataDirectory) else { return }
        let target = "\(paths.dataDirectory).undone/\(WallClock.millisecondsSince1970)"
        try runInShell(
            "mkdir -p -m 700 \(target) && find \(paths.dataDirectory)/ -mindepth 1 -maxdepth 1 -exec mv -t \(target) {} +"
        )
        FileUtilities.removeIfEmpty(paths.dataDirectory)
        try? console.write(lines: ["The former data of \(paths.name) is in \(target)."])
    }
}

extension SetupStep {
    /// Whether this step helps to run the service without the cluster again, as an ordinary systemd
    /// service.
    ///
    /// The executor continues with the plan if such a step fails.
    fileprivate var restoresStandaloneService: Bool {
        switch self {
        case .start, .enable, .runUndoCommand: true
        default: false
        }
    }
}

extension CommandContext {
    var isDryRun: Bool { arguments.has(.dryRun) }

    /// The last line that a setup command prints with `--dry-run`.
    static let endOfDryRun = "This was a dry run, so nothing has changed."

    /// Prints the steps that a plan would perform, followed by the notice that nothing has changed.
    func reportDryRun(_ plan: SetupPlan, _ paths: SetupPaths) throws -> ExitStatus {
        let ending = arguments.has(.everywhere) ? [] : [Self.endOfDryRun]
        try console.write(lines: plan.dryRunLines(paths) + ending)
        return .done
    }
}
