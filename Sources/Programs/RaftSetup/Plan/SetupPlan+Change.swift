internal import RaftConfiguration
internal import RaftControlKit
internal import RaftResources

// The plans of `join` and `update`.
extension SetupPlan {
    /// Returns the plan of `raftctl join`, which installs an invitation and then reloads the peer,
    /// or starts it if it is not running.
    static func joining(
        _ invitation: Invitation, _ setup: ValidatedSetup, over old: SharedClusterFiles? = nil,
        on facts: MachineFacts
    ) -> SetupPlan {
        var note = SetupProgressNote(accepting: invitation)
        note.knownDigests = facts.installedState.note?.knownDigests ?? []
        note.remember([old, setup.files])
        note.digest = setup.files.digest
        note.serviceArguments = setup.files.service.raftdArguments
        var steps = installationSteps(for: setup, note, on: facts)
        if facts.peer == nil { steps += startPeerSteps(on: facts) }
        note.unfinishedCommand = nil
        return planWithFileRollback(
            steps: steps + [.commit, .writeNote(note)], setup.units, on: facts)
    }

    /// Returns the plan of `raftctl update`, which installs the changed files and reloads the peer
    /// if it is running.
    static func updating(
        to setup: ValidatedSetup, over old: SharedClusterFiles? = nil, on facts: MachineFacts
    ) -> SetupPlan {
        var note = facts.installedState.note ?? SetupProgressNote()
        note.remember([old, setup.files])
        note.serviceArguments = setup.files.service.raftdArguments
        return planWithFileRollback(
            steps: installationSteps(for: setup, note, on: facts), setup.units, on: facts)
    }

    /// Returns the plan that replaces outdated gate drop-ins with `gates`.
    ///
    /// A gate keeps a systemd unit from starting without the leader's lease. `raftctl update` uses
    /// this plan when it is run without options.
    static func rewritingGateDropIns(_ gates: [ValidatedSetup.GateDropIn], on facts: MachineFacts)
        -> SetupPlan
    {
        guard !gates.isEmpty else { return SetupPlan(steps: []) }
        let writes = gates.map { SetupStep.write(facts.gateDropInPath(of: $0.unit), text: $0.text) }
        return planWithFileRollback(steps: writes + [.reloadSystemd], gates.map(\.unit), on: facts)
    }

    /// Returns the steps that write the new files, enable the peer's unit, and reload the peer if
    /// it is running.
    ///
    /// Both `raftctl join` and `update` use these steps.
    private static func installationSteps(
        for setup: ValidatedSetup, _ note: SetupProgressNote, on facts: MachineFacts
    )
        -> [SetupStep]
    {
        var steps: [SetupStep] = []
        if facts.peer != nil, facts.files[facts.startingConfigurationPath] == nil,
            let old = facts.files[facts.paths.clusterFile], old.text != setup.files.clusterFileText
        {
            steps.append(.write(facts.startingConfigurationPath, text: old.text))
        }
        steps.append(.writeNote(note))
        steps += facts.accessResets(for: setup).map(SetupStep.resetAccess)
        if let step = keyFileStep(for: setup, on: facts) { steps.append(step) }
        if let peer = facts.peer, let running = peer.service,
            running.needsRoot != setup.service.needsRoot
        {
            steps.append(stepToKeepOldUserUntilRestart(peer.user, facts.paths))
        }
        steps += writeFileSteps(for: setup, on: facts)
        // A new peer has no earlier files to go back to. Once its unit is enabled it can start, and
        // if an undo then removed its drop-in, it would lead without running the service.
        if facts.peer == nil, !facts.installedState.hasDropIn { steps.append(.commit) }
        steps += enablePeerSteps(for: setup, on: facts)
        steps += facts.unitsToStopOnWitness(for: setup).map(SetupStep.stop)
        guard facts.peer != nil else { return steps }
        let mark = facts.restartMarkPath
        if facts.peer?.service != facts.effectiveService(afterInstalling: setup) {
            steps.append(.write(mark, text: ""))
        } else if facts.files[mark] != nil {
            steps.append(.remove(mark))
        }
        return steps + [.reloadPeer]
    }

    /// Returns the step that writes the key file, or `nil` if the cluster has no key.
    static func keyFileStep(for setup: ValidatedSetup, on facts: MachineFacts) -> SetupStep? {
        guard let keys = setup.files.keyFileText, let path = setup.configuration.keyFile else {
            return nil
        }
        let isPeerRoot = facts.peer == nil || facts.peer?.service?.needsRoot == true
        return keyFileStep(keys: keys, path: path, isForRoot: setup.service.needsRoot && isPeerRoot)
    }

    /// Returns a step that keeps the `User=` of the peer's systemd unit unchanged until the peer
    /// stops.
    ///
    /// A new service may need a different user than the running peer has. systemd would give the
    /// peer's directories to the new user as soon as it runs `ExecStop=`. The stopping peer could
    /// then no longer save a vote, or block the service's units from starting.
    ///
    /// The step therefore writes a temporary drop-in with the old user. The drop-in removes itself
    /// after the stop. Until then it makes every start fail, so the new service never starts as the
    /// old user.
    private static func stepToKeepOldUserUntilRestart(_ user: String, _ paths: SetupPaths)
        -> SetupStep
    {
        let text = """
            [Service]
            User=\(user)
            ExecStartPre=/bin/false
            ExecStopPost=+/bin/sh -c 'rm -f \(paths.dropInUntilRestart); systemctl daemon-reload'

            """
        return .write(paths.dropInUntilRestart, text: text)
    }

    /// Returns a plan that runs `steps`, and restores the changed files in reverse order if a step
    /// fails.
    ///
    /// The rollback must not let the service start here, because it may be running on another
    /// machine. So it keeps any new drop-ins that block `units` from starting, and does not enable
    /// those units at boot again. See `SetupPlan.UndoStrategy` for an example.
    private static func planWithFileRollback(
        steps: [SetupStep], _ units: [UnitName], on facts: MachineFacts
    )
        -> SetupPlan
    {
        let newGates = units.map { UnitGate($0, cluster: facts.cluster) }
            .filter { facts.files[$0.dropInPath] == nil }
        var undo: [SetupStep] = []
        for step in steps.prefix(while: { $0 != .commit }) {
            switch step {
            case .writeNote:
                undo.append(.restore(facts.paths.note, facts.files[facts.paths.note]))
            case .write(let path, _, _, _) where !newGates.map(\.dropInPath).contains(path):
                undo.append(.restore(path, facts.files[path]))
            case .remove(let path) where facts.files[path] != nil:
                undo.append(.restore(path, facts.files[path]))
            default: break
            }
        }
        return SetupPlan(
            steps: steps, undo: .restoreFiles(undo.reversed() + [.reloadSystemd]),
            newGates: newGates)
    }
}

extension MachineFacts {
    /// Returns the service that the peer's unit will run once `setup` is installed.
    ///
    /// If another drop-in overrides `ExecStart=`, the service stays as it is. The result is `nil`
    /// if that service cannot be read.
    func effectiveService(afterInstalling setup: ValidatedSetup) -> ServiceDefinition? {
        overridingDropIn == nil ? setup.service : configuredService
    }

    /// Returns the service's systemd units that must be stopped if this machine is a witness.
    ///
    /// A witness only votes, so its peer neither starts nor stops units. A copy of the service that
    /// is already running here would otherwise keep running.
    func unitsToStopOnWitness(for setup: ValidatedSetup) -> [String] {
        guard !setup.service.needsRoot, peer?.service?.needsRoot != true else { return [] }
        return setup.units.map(\.description)
    }
}
