internal import RaftControlKit
internal import RaftResources

// After a failed `leave`, the operator runs the command again, so these plans have no undo.
// Only `leavingToKeepalived` adds one.
extension SetupPlan {
    /// What happens to the gates of the service's units when the peer is uninstalled.
    enum GateDisposal {
        case keep
        /// Removes a gate unless another unit would still start the disabled unit.
        case removeUnused
        case remove
    }

    /// Returns the plan of `raftctl leave`, which stops and disables the peer and the service but
    /// keeps the cluster file, the key and the data.
    ///
    /// Unless this machine is the only member, the units also keep their gates. Otherwise a script
    /// that restarts a unit on every machine would start a second copy here.
    static func leaving(isOnlyMember: Bool, on facts: MachineFacts) -> SetupPlan {
        var steps = stepsToSaveServiceArguments(on: facts)
        if !facts.gatedUnits.isEmpty { steps.append(.announce("waiting for the service to stop")) }
        steps += uninstallSteps(on: facts, keeping: [], gates: isOnlyMember ? .removeUnused : .keep)
        return SetupPlan(steps: steps)
    }

    /// Returns the plan of `raftctl leave --undo`, which removes the cluster from this machine and
    /// starts `units` as ordinary systemd services.
    ///
    /// Only the cluster's last member starts the units, and removes every gate. On another machine,
    /// the service would then run both here and on the cluster's leader.
    ///
    /// The steps in `afterStop` run when the peer has stopped, and nothing is removed yet.
    static func leavingAndRestoringUnits(
        _ units: [UnitName], isLastMember: Bool, afterStop: [SetupStep] = [], on facts: MachineFacts
    ) -> SetupPlan {
        let units = isLastMember ? units : []
        var steps = stepsToSaveServiceArguments(on: facts)
        if !units.isEmpty {
            steps.append(.announce("waiting for the service to stop and to start"))
        }
        steps += [.stopPeer, .confirmUndoIsAllowed] + afterStop
        steps += uninstallSteps(
            on: facts, keeping: units, gates: isLastMember ? .remove : .removeUnused)
        if !units.isEmpty {
            let names = units.map(\.description)
            steps += units.filter { facts.unitFileKinds[$0] != .generated }.map { .enable("\($0)") }
            steps += (names + facts.runningUnits.filter { !names.contains($0) }).map { .start($0) }
        }
        // Without the cluster file, the server would fail at its next start.
        steps += facts.serverUnits.flatMap { [.stop($0), .disable($0)] }
        steps.append(.remove(facts.paths.clusterFile))
        if !facts.isKeyShared { steps.append(.remove(facts.paths.defaultKeyFile)) }
        return SetupPlan(steps: steps + [.setDataAside, .remove(facts.paths.note)])
    }

    /// Returns the steps that stop and disable the peer and the service's units, and remove their
    /// drop-ins.
    ///
    /// For the units in `kept`, the steps only remove the drop-ins.
    static func uninstallSteps(
        on facts: MachineFacts, keeping kept: [UnitName], gates: GateDisposal
    )
        -> [SetupStep]
    {
        var steps: [SetupStep] = [.disablePeer]
        // All units are disabled first, because one of them may pull in another.
        for unit in facts.gatedUnits where !kept.contains(unit) {
            steps += disableSteps(for: "\(unit)", kind: facts.unitFileKinds[unit] ?? .ordinary)
        }
        for gate in facts.gatedUnits.map({ UnitGate($0, cluster: facts.cluster) }) {
            switch gates {
            case .keep: break
            case .removeUnused: steps.append(.removeGateUnlessNeeded(gate))
            case .remove: steps.append(.removeDropIn(gate.dropInPath))
            }
        }
        return steps + [.removeDropIn(facts.paths.dropIn), .reloadSystemd]
    }

    /// Returns the steps that stop a systemd unit and, if possible, disable it.
    ///
    /// If the unit file is a symbolic link, that link is preserved.
    static func disableSteps(for name: String, kind: MachineFacts.UnitFileKind) -> [SetupStep] {
        switch kind {
        case .ordinary: [.stop(name), .disable(name)]
        case .linked(let path):
            [.stop(name), .disable(name), .link(path, as: name), .reloadSystemd]
        case .generated: [.stop(name)]
        case .unavailable: []
        }
    }

    /// Returns a step that saves the service's arguments for a later `leave --undo`, or no step if
    /// there is no service.
    ///
    /// They are saved in the `SetupProgressNote`, because nothing else records the service once the
    /// drop-ins are gone.
    private static func stepsToSaveServiceArguments(on facts: MachineFacts) -> [SetupStep] {
        guard let service = facts.configuredService, !service.raftdArguments.isEmpty else {
            return []
        }
        var note = facts.installedState.note ?? SetupProgressNote()
        note.serviceArguments = service.raftdArguments
        return [.writeNoteIfPossible(note)]
    }
}
