internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftPOSIX
internal import RaftResources

extension Flag {
    static let dryRun = Flag(
        "--dry-run", "make the usual checks, print what would be done, and change nothing")
}

/// Carries out a ``SetupPlan``.
///
/// No other code of `init`, `join`, `update` or `leave` changes the machine.
struct SetupExecutor {
    let machine: Installation
    let context: CommandContext

    /// For `init`, which undoes itself when it is interrupted.
    var interruptions: Interruptions?
    var reservation: PortReservation?

    /// For `leave --undo`: what the other peers have said about the members.
    var view: ClusterView?

    private var paths: SetupPaths { machine.paths }
    private var console: Console { context.console }

    /// Runs the steps, and the plan's undo if one fails.
    ///
    /// With `--dry-run`, it changes nothing.
    func run(_ plan: SetupPlan) throws {
        guard !context.isDryRun else {
            for case .refuse(let reason) in plan.steps { throw CommandError(reason) }
            return
        }
        var undo = plan.undo
        var failedStart: (any Error)?
        for step in plan.steps {
            do {
                if step == .commit { undo = .nothing }
                try perform(step)
            } catch {
                // A unit that does not come back must not keep the cluster's files in place.
                guard step.bringsBackPlainService else { throw try self.undo(undo, after: error) }
                failedStart = failedStart ?? error
            }
        }
        if let failedStart { throw CommandError("\(paths.name) is removed, but: \(failedStart)") }
    }

    /// Returns the error to report.
    private func undo(_ undo: SetupPlan.Undo, after error: any Error) throws -> any Error {
        switch undo {
        case .nothing:
            return error
        case .restoreFiles(let steps):
            do {
                for step in steps { try perform(step) }
                console.note("the earlier files are restored; a unit that got a gate keeps it")
            } catch let second {
                console.note("cannot restore the earlier files: \(second); type the command again")
            }
            return error
        case .undoInit(let kept):
            guard machine.traces.isFounding else { return error }
            console.note("\(error)")
            console.note("undoing init, which waits for the service")
            let facts = try machine.facts(cluster: paths.name)
            try run(.undoingInit(on: facts, data: .delete(keeping: kept)))
            return CommandError(
                "this machine is as it was; you can type init again", status: ExitStatus(error))
        }
    }

    private func perform(_ step: SetupStep) throws {
        switch step {
        case .write(let path, let text, let permissions, let group):
            try machine.write(text, to: path, permissions: permissions, group: group)
        case .remove(let path): try WholeFile.remove(path)
        case .restore(let path, let file): try restore(file, at: path)
        case .removeDropIn(let path):
            try WholeFile.remove(path)
            WholeFile.removeIfEmpty(path.directory)
        case .writeNote(let note): try machine.write(note)
        case .writeNoteIfPossible(let note): try? machine.write(note)
        case .finishInit(let service):
            try machine.write(SetupNote(histories: machine.traces.histories, service: service))
        case .enablePeer: try systemctl("enable", "--no-reload", paths.unit)
        case .disablePeer:
            try systemctl("disable", "--now", paths.unit)
            _ = try? systemctl("reset-failed", paths.unit)
        case .stopPeer: try systemctl("stop", paths.unit)
        case .restartPeer: try restartPeer()
        // If the peer has just ended, systemd starts it again with the new files.
        case .reloadPeer: _ = try? machine.process()?.send(.hangUp)
        case .reloadSystemd: try systemctl("daemon-reload")
        case .stop(let unit): try systemctl("stop", unit)
        case .start(let unit): try runUndoCommand(SetupPlan.startCommand(for: unit))
        case .enable(let unit): try systemctl("enable", unit)
        case .disable(let unit): try systemctl("disable", unit)
        case .link(let path): _ = try? systemctl("link", path)
        case .awaitStop(let units): console.note("waiting for \(units.listed(with: "and")) to stop")
        case .runUndoCommand(let command): try runUndoCommand(command)
        case .bootstrap(let configuration, let id, let raftd):
            try bootstrap(with: configuration, as: id, by: raftd)
        case .setDataAside: try setDataAside()
        case .deleteData(let kept):
            for path in machine.dataPaths where !kept.contains(path) {
                try shell("rm -rf \(path.inShell)")
            }
        case .releasePort:
            reservation?.release()
            try interruptions?.expectNone()
        case .awaitService(let service, let units, let id):
            try context.awaitService(service, units: units, of: id, machine, interruptions)
        case .confirmUndoIsAllowed: try context.expectUndoable(machine.traces, view)
        case .commit: break
        case .announce(let sentence): console.note(sentence)
        case .refuse(let reason): throw CommandError(reason)
        }
    }

    /// Leaves an unchanged file alone, because it may be the very one that cannot be written.
    private func restore(_ file: MachineFacts.File?, at path: String) throws {
        guard try machine.file(at: path) != file else { return }
        guard let file else { return try WholeFile.remove(path) }
        try machine.write(file.text, to: path, permissions: file.permissions)
        try shell("chown \(file.owner) \(path.inShell)")
    }

    private func runUndoCommand(_ command: String) throws {
        let run = try SystemProgram("sh", ["-c", command])
        guard run.hasSucceeded else { throw CommandError(run.summary) }
    }

    private func restartPeer() throws {
        guard try !SystemProgram("systemctl", ["restart", paths.unit]).hasSucceeded else { return }
        throw CommandError(
            "the peer does not start; see journalctl -u \(paths.unit), and then type this again")
    }

    /// Creates a cluster of one in the data directory, with a peer that has no service and no network.
    ///
    /// So no file in `/etc/raft` ever allows a bootstrap, however `init` is interrupted.
    private func bootstrap(with configuration: String, as id: NodeID, by raftd: String) throws {
        let file = "\(Installation.drafts)/founder"
        defer { try? WholeFile.remove(file) }
        try machine.write(configuration, to: file)
        try WholeFile.makeReadableDirectory(paths.data.directory)
        let arguments =
            ["--config", file, "--data-dir", paths.data, "--id", "\(id)"]
            + ["--listen", "127.0.0.1:0", "--log-level", "error"]
        var founder = try ChildProcess(SystemProgram.launch(raftd, arguments))
        let deadline = Instant.now + .seconds(60)
        while machine.traces.record == nil {
            guard try founder.reap() == nil, .now < deadline else {
                throw CommandError("raftd has founded no cluster in \(paths.data)")
            }
            Poll.pause(for: .milliseconds(10))
        }
        founder.send(.terminate)
        _ = try founder.wait()
    }

    /// Moves the content of the data directory, which can be a mount point, and says where to.
    private func setDataAside() throws {
        guard WholeFile.exists(paths.data) else { return }
        let target = "\(paths.data).undone/\(WallClock.millisecondsSince1970)"
        try shell(
            "mkdir -p -m 700 \(target) && find \(paths.data)/ -mindepth 1 -maxdepth 1 -exec mv -t \(target) {} +"
        )
        WholeFile.removeIfEmpty(paths.data)
        try console.write(lines: ["The former data of \(paths.name) is in \(target)."])
    }
}

extension SetupStep {
    fileprivate var bringsBackPlainService: Bool {
        switch self {
        case .start, .enable, .runUndoCommand: true
        default: false
        }
    }
}

extension CommandContext {
    var isDryRun: Bool { arguments.has(.dryRun) }

    /// The last line of a dry run.
    static let endOfDryRun = "This was a dry run, so nothing has changed."

    func reportDryRun(_ plan: SetupPlan, _ paths: SetupPaths) throws -> ExitStatus {
        try console.write(lines: plan.preview(paths) + [Self.endOfDryRun])
        return .done
    }
}
