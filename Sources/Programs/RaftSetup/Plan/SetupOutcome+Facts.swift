internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftPOSIX
internal import RaftResources
internal import RaftVerdict
internal import RaftWire

// The outcome is computed before any change is made, so `--dry-run` reports exactly what a real run
// does.
extension SetupOutcome {
    /// Determines whether the running peer needs a restart to use the files that are installed now.
    ///
    /// `view` supplies the peer's own report of the settings that need a restart. If the operator
    /// has edited the cluster file by hand, only that report reveals them.
    init(of id: NodeID, in file: ClusterConfiguration, on facts: MachineFacts, _ view: ClusterView?)
    {
        self.init(
            paths: facts.paths, id: id, machineName: MachineNames(file).namesJoinedByAnd([id]),
            isListed: file.peer(id) != nil)
        if let address = facts.installedState.address(of: id, in: file) {
            host = address.host.shellQuoted
        }
        guard let peer = facts.peer else { return }
        wasPeerRunning = true
        isServiceOutdated = peer.service != facts.configuredService
        let starting = facts.files[facts.startingConfigurationPath].flatMap {
            try? ClusterConfiguration(json: $0.text.systemBytes, fileName: paths.clusterFile)
        }
        let reported = view?.report(of: id)?.restartKeyList ?? []
        restartKeys = Set(
            (starting?.settingsRequiringRestart(of: id, toApply: file) ?? []) + reported
        )
        .subtracting([StateReport.serviceRestartKey]).sorted()
    }

    /// Predicts the outcome of replacing the `old` files with `setup`.
    ///
    /// `facts` and `view` describe the machine and the cluster before the change.
    init(
        installing setup: ValidatedSetup, over old: SharedClusterFiles?, on facts: MachineFacts,
        _ view: ClusterView?
    ) {
        let present = facts.files[facts.paths.clusterFile]
        let isFileNew = present?.text != setup.files.clusterFileText
        var after = facts
        after.configuredService = facts.effectiveService(afterInstalling: setup)
        if isFileNew, facts.files[facts.startingConfigurationPath] == nil {
            after.files[facts.startingConfigurationPath] = present
        }
        self.init(of: setup.id, in: setup.configuration, on: after, isFileNew ? nil : view)
        blockedUnits = facts.unitsToStopOnWitness(for: setup)
        hasMoved = old.map(setup.files.moves)?.contains { $0.id == setup.id } == true
        differences = old.map(setup.files.differences) ?? []
        differences += facts.accessResets(for: setup).map(\.explanation)
        isChanged = !differences.isEmpty || !facts.hasInstalled(setup)
        isOverridden = after.configuredService != setup.service
        let service = setup.files.service
        if service.kind == .address, service.options.check != nil {
            // After a repeated update, only the running peer still has the units.
            let units = [old?.service, facts.peer?.service].flatMap { $0?.options.units ?? [] }
            strandedUnits = units.map(\.description).distinct
        } else if old?.service.options.units != service.options.units {
            formerGates = facts.obsoleteGateDropInPaths(after: setup)
        }
        preflightWarnings = setup.warnings
    }
}

extension MachineFacts {
    /// Returns whether the files and boot links on this machine already match `setup`.
    fileprivate func hasInstalled(_ setup: ValidatedSetup) -> Bool {
        for case .write(let path, let text, _, _) in SetupPlan.writeFileSteps(for: setup, on: self)
        where files[path]?.text != text {
            return false
        }
        if let keys = setup.files.keyFileText, let path = setup.configuration.keyFile,
            files[path]?.text != keys
        {
            return false
        }
        return !allBootLinks(of: [paths.peerUnit]).isEmpty
            && allBootLinks(of: setup.units.map(\.description)).isEmpty
    }
}
