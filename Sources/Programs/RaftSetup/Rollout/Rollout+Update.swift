internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftResources
internal import RaftVerdict
internal import RaftWire

extension Rollout {
    /// Runs `update --everywhere`, and restores the earlier options if the service fails.
    ///
    /// - Returns: What the update has done to this machine.
    func update() throws -> SetupOutcome {
        try finishInterruptedRestoration()
        var steps = try beginUpdate(context)
        do {
            try steps.run()
        } catch let failure as Failure {
            guard failure.blamesOptions, let files = steps.filesToRestore, areAllMachinesUp,
                try context.fetchViewForUpdate().leaderReport?.isPaused != true
            else { throw failure }
            report(
                failure.output + [
                    "The new options do not work, so the old ones are being restored."
                ])
            try restore(files, steps.note)
            let kept =
                files.clusterFileText == steps.note.earlierFiles?.clusterFileText
                ? [] : ["The new machines stay, with the rest of the new cluster file."]
            throw CommandError(
                "the new options do not work, so every machine has the old ones again",
                details: [failure.reason] + failure.output.suffix(1) + kept
                    + linesAboutUnreachableMachines + ["Fix the cause, and repeat the command."])
        }
        try removeFormerMachines(after: steps)
        try finish(steps.note, needing: "raftctl leave \(name)")
        return steps.update.outcome
    }

    /// Checks the update that `context` describes and the access to the machines, and then changes
    /// this machine.
    ///
    /// `leave` passes the note of the rollout that this update is a part of.
    func beginUpdate(_ context: CommandContext, within outerNote: RolloutNote? = nil) throws
        -> UpdateSteps
    {
        let installation = try Installation(name, for: "update", isDryRun: isDryRun)
        let old = try installation.readSharedFiles()
        let view = try context.fetchViewForUpdate()
        try rejectPause(in: view)
        var update = try context.checkUpdate(of: old, on: installation, view)
        // There is no time to act on this guess. If it is right, `join` refuses and names `--move`.
        update.addressUpdate?.guessedMoves = []
        let plan = update.instructions(in: view).plan
        let saved = savedNote(of: update.facts.installedState)
        let unfinished = outerNote ?? saved.flatMap { $0.isContinued(by: update, plan) ? $0 : nil }
        var note =
            unfinished ?? RolloutNote(goal: update.setup.files.digest, update.facts.installedState)
        // Whichever rollout has left a peer drained, the operator has not.
        note.drainedPeers = (note.drainedPeers + (saved?.lastingDrains(plan) ?? [])).distinct
        if outerNote == nil { try rejectUpdateThatNeedsPerson(update, plan, note) }
        try connect(for: update, view, &note)
        if unfinished == nil { try recordWayBack(from: update, view, in: &note) }
        try save(note)
        try SetupExecutor(installation: installation, context: context).run(update.plan)
        if outerNote == nil || isDryRun {
            report(update.summaryLines(unchanged: [], isDryRun: isDryRun))
        }
        return UpdateSteps(
            rollout: self, update: update, note: note, awaitsReadiness: outerNote == nil,
            mayBeDone: unfinished == nil && !update.outcome.isChanged)
    }

    private func rejectUpdateThatNeedsPerson(
        _ update: ClusterUpdate, _ plan: RolloutPlan, _ note: RolloutNote
    ) throws {
        if !update.outcome.strandedUnits.isEmpty {
            throw CommandError(
                "nothing has changed, because only you can know whether "
                    + "\(update.outcome.strandedUnits.joinedAsList(with: "and")) may run on all "
                    + "machines at once; follow \(RolloutInstructions.wayBackToAddress)")
        }
        if let move = update.addressUpdate?.pendingMoves.first {
            throw CommandError(
                "nothing has moved to \(move.new.host) yet; run this command after the move")
        }
        if let finding = plan.verdict.worstFinding(among: [.successorsDrained]),
            note.drainedPeers.isEmpty,
            Set(plan.file.peers.map(\.id)) == Set(plan.view.members)
        {
            throw CommandError(
                "nothing has changed, because the cluster could not become ready: "
                    + plan.verdict.text(of: finding))
        }
    }

    private func connect(for update: ClusterUpdate, _ view: ClusterView, _ note: inout RolloutNote)
        throws
    {
        let host = update.instructions(in: view).remoteHost
        let file = update.setup.configuration
        let staying = file.peers.map(\.id).compactMap(host)
        let removed = (view.members + update.oldConfiguration.peers.map(\.id))
            .filter { file.peer($0) == nil }.compactMap(host)
        note.removedHosts = (note.removedHosts + removed).distinct
        try connect(to: staying, optionally: note.removedHosts)
        try rejectOtherClusters(
            on: file.peers.map(\.id).filter { !view.members.contains($0) }.compactMap(host),
            than: note.clusterIDs)
        // The members change only once the leader and a majority have the new file.
        let answering = view.members.filter { view.report(of: $0) != nil }
        let missing = answering.filter { !canReach(host($0)) }
        if answering.count - missing.count < view.quorum
            || missing.contains(where: { $0 == view.activeLeader })
        {
            try require(missing.compactMap(host))
        }
    }

    /// Runs `leave` on the machines that the update has removed, and on this one last.
    private func removeFormerMachines(after steps: UpdateSteps) throws {
        var hosts: [String?] = try steps.note.removedHosts.filter { host in
            try canReach(host) && hasCluster(steps.note.clusterIDs, on: host)
                && test("test -e \(paths.dropIn.shellQuoted)", on: host)
        }
        if !steps.update.outcome.isListed { hosts.append(nil) }
        try run(hosts.map { RolloutCommand(host: $0, text: "raftctl leave \(name)") })
    }

    // MARK: The way back

    /// Notes what `restore(_:_:)` needs, unless the service is failing already.
    private func recordWayBack(
        from update: ClusterUpdate, _ view: ClusterView, in note: inout RolloutNote
    ) throws {
        let verdict = view.verdict
        guard verdict.leaderServiceStatus != .failing else { return }
        let earlier = update.runningFiles
        note.earlierFiles = SharedClusterFiles(
            clusterFileText: earlier.clusterFileText, service: earlier.service)
        note.passingPeers = view.ids { $0.command?.check == .passing }
        note.wasWithoutSuccessor = verdict.lacksSuccessor
        let file = update.setup.configuration
        let hosts = file.peers.map(\.id).map(update.instructions(in: view).remoteHost)
        let earlierUnits = earlier.service.resolvingUnitAliases.options.units
        for unit in update.setup.files.service.options.units where !earlierUnits.contains(unit) {
            let gate = UnitGate(unit, cluster: file.cluster).dropInPath.shellQuoted
            for host in hosts where try !test("test -e \(gate)", on: host) {
                let freeing = "rm -f \(gate) && systemctl daemon-reload"
                note.restorations.append(RolloutCommand(host: host, text: freeing))
                note.restorations += try commandsToRestore("\(unit)", on: host)
            }
        }
    }

    /// Rolls out the earlier options.
    private func restore(_ files: SharedClusterFiles, _ unfinished: RolloutNote) throws {
        var note = unfinished
        note.isRestoring = true
        passesOnWarnings = false
        defer { passesOnWarnings = true }
        var steps = UpdateSteps(
            rollout: self, update: try installWithoutRefusals(files, note), note: note,
            awaitsReadiness: !note.wasWithoutSuccessor, mayBeDone: false)
        do {
            try steps.run()
            try removeFormerMachines(after: steps)
        } catch var failure as Failure {
            failure.output.insert(failure.reason, at: 0)
            failure.reason =
                "the new options do not work, and the old ones are not yet restored everywhere"
            throw failure
        }
        try removeNote()
    }

    /// Changes this machine back to files with which the cluster has already run.
    private func installWithoutRefusals(_ files: SharedClusterFiles, _ note: RolloutNote) throws
        -> ClusterUpdate
    {
        let installation = try Installation(name, for: "update")
        let view = try context.fetchViewForUpdate()
        var update = try ClusterUpdate(
            from: installation.readSharedFiles(), to: installation.validateSetup(files),
            on: installation, view)
        update.isCheckWaived = true
        var note = note
        try connect(for: update, view, &note)
        try save(note)
        try SetupExecutor(installation: installation, context: context).run(update.plan)
        return update
    }

    /// Completes a restoration that has been interrupted, unless this machine has been changed since.
    private func finishInterruptedRestoration() throws {
        guard !isDryRun, let note = savedNote, note.isRestoring, let earlier = note.earlierFiles
        else { return }
        let installed = try Installation(name, for: "update").readSharedFiles()
        guard installed.restoringOptions(of: earlier) == nil else { return }
        try rejectPause(in: context.fetchViewForUpdate())
        report([
            "An earlier rollout has not finished restoring the old options, so that comes first."
        ])
        try restore(installed, note)
    }
}

extension RolloutNote {
    /// Returns whether an update repeats this note's rollout, with no other change in between.
    ///
    /// The operator may have finished the rollout by hand, weeks ago.
    fileprivate func isContinued(by update: ClusterUpdate, _ plan: RolloutPlan) -> Bool {
        goal == update.setup.files.digest && !isRestoring
            && (!update.outcome.isChanged || earlierFiles?.service == update.old.service)
            && (isRecent || plan.hasStepsLeft || earlierFiles == nil)
    }

    /// Returns the drains that are still those of this note's rollout, and not later ones of the
    /// operator.
    fileprivate func lastingDrains(_ plan: RolloutPlan) -> [NodeID] {
        let awaitsRestart = plan.view.reports.contains { $0.restartKeys != nil }
        return isRecent || awaitsRestart ? drainedPeers : []
    }
}

extension Verdict {
    /// Whether no other machine could take the service over, which keeps the cluster from being ready.
    var lacksSuccessor: Bool { worstFinding(among: [.noSuccessor, .successorsDrained]) != nil }
}

extension SharedClusterFiles {
    /// Returns these files with the options of `earlier`, or `nil` if that would change nothing.
    ///
    /// A change of the machines or their addresses stays, and with it the whole cluster file.
    func restoringOptions(of earlier: SharedClusterFiles) -> SharedClusterFiles? {
        func addresses(_ files: SharedClusterFiles) -> Set<PeerAddress?> {
            Set(ClusterFileEditor(files.clusterFileText).peers.map(\.address))
        }
        var files = self
        files.service = earlier.service
        if addresses(self) == addresses(earlier) { files.clusterFileText = earlier.clusterFileText }
        return files == self ? nil : files
    }
}
