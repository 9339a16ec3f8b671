internal import RaftCommandLine
internal import RaftControlKit
internal import RaftPOSIX
internal import RaftResources

extension SetupPlan {
    /// What happens to the data directory when `init` is undone.
    enum DataDirectoryDisposal {
        /// Moves the data to a backup directory instead of deleting it.
        ///
        /// This is for data that an earlier, interrupted `init` has left behind. A peer may have
        /// used that data since.
        case setAside

        /// Deletes the data that the failed `init` has just created.
        ///
        /// The paths in `keeping` existed before `init`, and are not deleted.
        case delete(keeping: [String])
    }

    /// Returns the plan of `raftctl init`, which bootstraps a cluster of one and starts the
    /// service.
    ///
    /// The first step saves the undo commands in the `SetupProgressNote`, so that `init` can be
    /// undone even after a power cut.
    static func initializingCluster(
        _ request: InitRequest, _ setup: ValidatedSetup, on facts: MachineFacts
    )
        -> SetupPlan
    {
        let service = setup.service
        let note = SetupProgressNote(
            unfinishedCommand: .founding, serviceArguments: service.raftdArguments,
            undoCommands: undoCommands(before: setup, on: facts))
        var steps: [SetupStep] = [
            .writeNote(note),
            keyFileStep(
                keys: setup.files.keyFileText ?? "", path: facts.paths.defaultKeyFile,
                isForRoot: service.needsRoot),
            .bootstrap(
                configuration: request.bootstrapFileText(for: setup.id), id: setup.id,
                raftd: setup.execStart.program),
        ]
        steps += writeFileSteps(for: setup, on: facts)
        steps += enablePeerSteps(for: setup, on: facts)
        steps += stepsToStopKeepalivedEarly(for: service, on: facts)
        steps.append(.releasePort)
        if !request.isForced { steps.append(.markFirstStart) }
        steps += startPeerSteps(on: facts)
        steps.append(.awaitService(service, units: setup.units, id: setup.id))
        steps += stepsToRetireKeepalived(for: service, on: facts)
        steps.append(.finishInit(service: service.raftdArguments))
        return SetupPlan(steps: steps, undo: .undoInit(keepingData: facts.dataPaths))
    }

    /// Returns the plan that undoes an unfinished `init`.
    ///
    /// If other machines have already joined the cluster, the plan keeps the cluster and fails with
    /// an error instead.
    static func undoingInit(on facts: MachineFacts, data: DataDirectoryDisposal) -> SetupPlan {
        guard var note = facts.installedState.note, note.unfinishedCommand == .founding else {
            return SetupPlan(steps: [])
        }
        let paths = facts.paths
        guard facts.installedState.voters.count <= 1 else {
            note.unfinishedCommand = nil
            note.undoCommands = nil
            let reason = "other machines have joined \(paths.name), so it stays; see raftctl update"
            return SetupPlan(steps: [.writeNote(note), .refuse(reason)])
        }
        var steps = uninstallSteps(on: facts, keeping: facts.gatedUnits, gates: .remove)
        if let commands = note.undoCommands {
            steps += commands.map(SetupStep.runUndoCommand)
        } else {
            // Version 0.3.0 saved no undo commands, but it left the units enabled.
            let enabled = facts.gatedUnits.map(\.description).filter {
                !facts.allBootLinks(of: [$0]).isEmpty
            }
            steps += (enabled + facts.runningUnits).map(SetupStep.start)
        }
        steps += [.remove(paths.clusterFile), .remove(paths.defaultKeyFile)]
        switch data {
        case .setAside: steps.append(.setDataAside)
        case .delete(let kept): steps.append(.deleteData(keeping: kept))
        }
        return SetupPlan(steps: steps + [.remove(paths.note)])
    }

    /// Returns a shell command that starts a systemd unit, even if the unit has hit its start rate
    /// limit.
    ///
    /// The peer's attempts to start the unit may have used up that limit.
    static func startCommand(for unit: String) -> String {
        "systemctl reset-failed \(unit.shellQuoted) 2>/dev/null; systemctl start \(unit.shellQuoted)"
    }

    /// Returns the shell commands that would undo `init` on this machine.
    ///
    /// They are computed before `init` changes anything. They bring back the drop-ins, enabled
    /// units, floating addresses and running units that `facts` records.
    private static func undoCommands(before setup: ValidatedSetup, on facts: MachineFacts)
        -> [String]
    {
        let gates = (setup.units + facts.gatedUnits).map(facts.gateDropInPath)
        let files = ([facts.paths.dropIn] + gates).filter { facts.files[$0] != nil }
        let links = facts.allBootLinks(of: [facts.paths.peerUnit] + setup.units.map(\.description))
        var commands = (files + links.map(\.path)).map {
            "mkdir -p -m 755 \($0.parentDirectory.shellQuoted)"
        }
        for path in files {
            guard let file = facts.files[path] else { continue }
            let name = path.shellQuoted
            commands.append(
                "umask 77; printf %s \(file.text.shellQuoted) >\(name) && chown \(file.owner) \(name) "
                    + "&& chmod \(String(file.permissions, radix: 8)) \(name)")
        }
        commands += links.map { "ln -sfn \($0.target.shellQuoted) \($0.path.shellQuoted)" }
        commands += commandsToRestoreKeepalived(on: facts)
        // An address that keepalived has not added would stay when another machine becomes MASTER.
        let ownAddresses = facts.keepalived?.isRunning == true ? [] : facts.addresses
        commands += ownAddresses.map {
            "ip address replace \($0.cidr.shellQuoted) dev \($0.interface.shellQuoted)"
        }
        return commands + ["systemctl daemon-reload"] + facts.runningUnits.map(startCommand)
    }
}
