internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftResources
internal import RaftVerdict
internal import RaftWire

/// A change of the shared files: what it does to this machine, and what the others need afterwards.
struct ClusterUpdate {
    let old: SharedClusterFiles
    let oldConfiguration: ClusterConfiguration
    let setup: ValidatedSetup

    /// This machine before the change.
    let facts: MachineFacts
    let outcome: SetupOutcome

    /// The peer's state before the change, in which an earlier update may still await a restart.
    let earlierOutcome: SetupOutcome

    var addressUpdate: AddressUpdate?
    var isCheckWaived = false

    /// What the trial of a new health check has shown.
    var healthCheckLines: [String] = []

    init(
        from old: SharedClusterFiles, to setup: ValidatedSetup, on installation: Installation,
        _ view: ClusterView
    ) throws {
        self.old = old
        self.setup = setup
        oldConfiguration = try old.configuration(at: installation.paths)
        facts = try installation.readMachineFacts(for: setup)
        outcome = SetupOutcome(installing: setup, over: old, on: facts, view)
        let formerID = try installation.ownID(
            in: oldConfiguration, owner: facts.installedState.owner)
        earlierOutcome = SetupOutcome(of: formerID, in: oldConfiguration, on: facts, view)
    }

    /// The steps that install the files on this machine, and reload its peer.
    var plan: SetupPlan { .updating(to: setup, over: old, on: facts) }

    /// The settings to which the way back leads.
    var runningFiles: SharedClusterFiles { old.withRunningService(on: facts) }

    private var isServiceNew: Bool {
        setup.files.service != old.service.resolvingUnitAliases || earlierOutcome.isServiceOutdated
    }

    /// Returns the commands that carry the change to the other machines of a cluster in this state.
    func instructions(in view: ClusterView) -> RolloutInstructions {
        let service = setup.files.service
        let oldCleanup = runningFiles.service.options.cleanup
        let plan = RolloutPlan(
            ownID: outcome.id, verdict: view.verdict, file: setup.configuration,
            peersNeedingRestart: peersToRestart(in: view),
            hasService: !service.raftdArguments.isEmpty,
            replacesCleanup: oldCleanup != nil && oldCleanup != service.options.cleanup,
            displacedPeers: addressUpdate?.displacedPeers ?? [])
        return RolloutInstructions(
            name: facts.paths.name, plan: plan, isCheckWaived: isCheckWaived,
            hasCheck: service.options.check != nil, isServiceNew: isServiceNew,
            revertingArguments: setup.files.argumentsToRevert(to: runningFiles),
            takesOverServer: runningFiles.service.kind == .address && !service.options.units.isEmpty
        )
    }

    /// Returns the lines that say what changes on this machine, which begin with `unchanged` if nothing
    /// does.
    func summaryLines(unchanged: [String], isDryRun: Bool) -> [String] {
        let differences = outcome.isChanged ? outcome.differences : unchanged
        let warnings = isDryRun ? outcome.validationWarnings : outcome.warnings
        let notes = addressUpdate?.notes(cluster: facts.paths.name) ?? []
        return (differences + healthCheckLines + warnings + notes).map(\.printable)
            + (isDryRun ? plan.dryRunLines(facts.paths) : [])
    }

    /// Returns the peers for which a reload is not enough to apply this setup.
    ///
    /// `outcome` decides for this machine's peer. The other peers are judged by their reports in
    /// `view`.
    private func peersToRestart(in view: ClusterView) -> [NodeID] {
        setup.configuration.peers.filter { peer in
            guard peer.id != outcome.id else { return outcome.needsRestart }
            let report = view.report(of: peer.id)
            let willBeWitness = peer.priority == 0
            let isWitnessNow = report?.priority == 0
            let getsNewService =
                !willBeWitness
                && RolloutPlan.needsService(
                    setup.files.service.digest, report, isServiceNew: isServiceNew,
                    isRepeated: !outcome.isChanged)
            let changesWitnessRole = willBeWitness != isWitnessNow
            let awaitsRestart = report?.restartKeys != nil
            let changesAddress = oldConfiguration.peer(peer.id)?.address != peer.address
            return getsNewService || changesWitnessRole || awaitsRestart || changesAddress
        }.map(\.id)
    }
}
