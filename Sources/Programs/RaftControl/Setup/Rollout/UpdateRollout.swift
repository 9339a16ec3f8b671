internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftPOSIX
internal import RaftResources
internal import RaftVerdict
internal import RaftWire

/// Runs the `RolloutPlan` of an update, and restores the earlier options if the service fails.
final class UpdateRollout {
    private let rollout: Rollout
    private(set) var update: ClusterUpdate
    private var note: RolloutNote

    /// Whether the cluster has to become ready, which one that is about to be removed need not.
    private let awaitsReadiness: Bool

    /// Whether every machine may have the files already, so that it is asked before it is invited.
    private var mayBeDone = false
    private var isRestoring = false

    private var context: CommandContext { rollout.context }

    /// Checks the update that `context` describes and the access to the machines, and then changes
    /// this machine.
    ///
    /// `leave` passes the note of the rollout that this one is a part of.
    init(_ rollout: Rollout, _ context: CommandContext, within outerNote: RolloutNote? = nil) throws
    {
        let installation = try Installation(rollout.name, for: "update", isDryRun: rollout.isDryRun)
        let old = try installation.readSharedFiles()
        let view = try context.fetchViewForUpdate()
        try rollout.rejectPause(in: view)
        self.rollout = rollout
        update = try context.checkUpdate(of: old, on: installation, view)
        note = outerNote ?? RolloutNote(goal: update.setup.files.digest)
        awaitsReadiness = outerNote == nil
        try rejectUpdateThatNeedsPerson()

        let unfinished = outerNote ?? rollout.savedNote.flatMap { isContinued($0) ? $0 : nil }
        mayBeDone = unfinished == nil && !update.outcome.isChanged
        note = unfinished ?? note
        try connect(view)
        if unfinished == nil { try recordWayBack(view) }
        try rollout.save(note)
        try SetupExecutor(installation: installation, context: context).run(update.plan)
        guard outerNote == nil || rollout.isDryRun else { return }
        rollout.report(
            update.summaryLines(for: update.instructions(in: view).plan, isDryRun: rollout.isDryRun)
        )
    }

    /// Runs the steps on all machines.
    func run() throws {
        do {
            try carryOut()
        } catch var failure as Rollout.Failure {
            failure.output += liftDrains()
            guard failure.isConclusive, let files = filesToRestore, rollout.areAllMachinesUp,
                try context.fetchViewForUpdate().leaderReport?.isPaused != true
            else { throw failure.error }
            try restore(files, after: failure)
        }
    }

    // MARK: Before the first change

    private func rejectUpdateThatNeedsPerson() throws {
        if !update.outcome.strandedUnits.isEmpty, awaitsReadiness {
            throw CommandError(
                "nothing has changed, because only you can know whether "
                    + "\(update.outcome.strandedUnits.joinedAsList(with: "and")) may run on all "
                    + "machines at once; follow \(RolloutInstructions.wayBackToAddress)")
        }
        if let move = update.addressUpdate?.pendingMoves.first {
            throw CommandError(
                "nothing has moved to \(move.new.host) yet; run this command after the move")
        }
    }

    /// Returns whether this update repeats the rollout of a note, with no other change in between.
    private func isContinued(_ saved: RolloutNote) -> Bool {
        var installed = update.old
        installed.keyFileText = nil
        return saved.goal == note.goal
            && (!update.outcome.isChanged || saved.earlierFiles?.service == installed.service)
    }

    private func connect(_ view: ClusterView) throws {
        let instructions = update.instructions(in: view)
        let file = update.setup.configuration
        let staying = file.peers.map(\.id).compactMap(instructions.remoteHost)
        let removed = (view.members + update.oldConfiguration.peers.map(\.id))
            .filter { file.peer($0) == nil }.compactMap(instructions.remoteHost)
        note.removedHosts = (note.removedHosts + removed).distinct
        try rollout.connect(to: staying, optionally: note.removedHosts)
        // The members change only once the leader and a majority have the new file.
        let answering = view.members.filter { view.report(of: $0) != nil }
        let missing = answering.filter { !rollout.canReach(instructions.remoteHost(of: $0)) }
        if answering.count - missing.count < view.quorum
            || missing.contains(where: { $0 == view.activeLeader })
        {
            try rollout.require(missing.compactMap(instructions.remoteHost))
        }
    }

    /// Notes what `restore(_:after:)` needs, unless the service is failing already.
    private func recordWayBack(_ view: ClusterView) throws {
        guard view.verdict.leaderServiceStatus != .failing else { return }
        var earlier = update.runningFiles
        earlier.keyFileText = nil
        note.earlierFiles = earlier
        note.passingPeers = view.ids { $0.command?.check == .passing }
        let file = update.setup.configuration
        let instructions = update.instructions(in: view)
        let earlierUnits = earlier.service.resolvingUnitAliases.options.units
        for unit in update.setup.files.service.options.units where !earlierUnits.contains(unit) {
            let gate = UnitGate(unit, cluster: file.cluster).dropInPath.shellQuoted
            for host in file.peers.map({ instructions.remoteHost(of: $0.id) })
            where try !rollout.test("test -e \(gate)", on: host) {
                let freeing = RolloutCommand(
                    host: host, text: "rm -f \(gate) && systemctl daemon-reload")
                note.restorations += try [freeing] + rollout.commandsToRestore("\(unit)", on: host)
            }
        }
    }

    // MARK: The steps

    private func carryOut() throws {
        var instructions = update.instructions(in: try fetchSettledView(upTo: .seconds(3)))
        let plan = instructions.plan
        // A restart could cost the majority while a peer is down, so those peers come first. After
        // a move, they may be unable to answer before the other machines have the new addresses.
        let isOwnPeerDown = plan.view.report(of: plan.ownID) == nil
        let catchUps = plan.silentMembers.flatMap {
            instructions.checkTrial + plan.catchUpSteps(for: $0)
        }
        let catchesUpFirst = plan.displacedPeers.isEmpty && plan.lostMembers.isEmpty
        if catchesUpFirst, isOwnPeerDown || !catchUps.isEmpty {
            try run((isOwnPeerDown ? [.restart(plan.ownID)] : []) + catchUps, of: instructions)
            guard !rollout.isDryRun else { return try run(plan.steps, of: instructions) }
            instructions = try instructionsOnceAllAnswer()
        }
        if !note.drainedPeers.isEmpty {
            try run(note.drainedPeers.map(RolloutPlan.Step.undrain), of: instructions)
            instructions = update.instructions(in: try fetchSettledView(upTo: .seconds(3)))
        }
        rollout.report(instructions.warnings)
        var steps = instructions.plan.steps + (catchesUpFirst ? [] : catchUps)
        if steps.last(where: { $0 == .waitForLeader || $0 == .waitUntilReady }) != .waitUntilReady
            || !catchesUpFirst && !catchUps.isEmpty
        {
            steps.append(.waitUntilReady)
        }
        try run(steps, of: instructions)
    }

    /// Returns the view once the peers that stay answer and have a leader, or when the time is up.
    ///
    /// The last step of a rollout that was killed may still be in progress.
    private func fetchSettledView(upTo limit: Duration) throws -> ClusterView {
        var view = try context.fetchViewForUpdate()
        let deadline = Instant.now + limit
        func isSettled() -> Bool {
            view.leaderReport != nil
                && view.members.allSatisfy {
                    view.report(of: $0) != nil || update.setup.configuration.peer($0) == nil
                }
        }
        while !isSettled(), .now < deadline {
            Poll.sleep(for: .milliseconds(100))
            view = try context.fetchViewForUpdate()
        }
        return view
    }

    private func instructionsOnceAllAnswer() throws -> RolloutInstructions {
        let instructions = update.instructions(in: try fetchSettledView(upTo: .seconds(10)))
        let plan = instructions.plan
        guard !plan.silentMembers.isEmpty else { return instructions }
        throw Rollout.Failure(
            reason:
                "the peer on \(plan.view.machines.namesJoinedByAnd(plan.silentMembers)) does not "
                + "answer, so a restart could cost the majority; check its log and its firewall",
            remaining: plan.steps.map(instructions.command))
    }

    /// Runs those of the steps that can and need to be run, together with the restorations that are due.
    private func run(_ steps: [RolloutPlan.Step], of instructions: RolloutInstructions) throws {
        var entries: [(step: RolloutPlan.Step?, command: RolloutCommand)] = []
        for planned in steps {
            let step = planned == .waitUntilReady && !awaitsReadiness ? .waitForLeader : planned
            let command = instructions.command(for: step)
            guard rollout.canReach(command.host),
                !(mayBeDone && rollout.isNeedlessInvitation(command))
            else { continue }
            // The caller removes every former machine, also those whose peers are silent.
            if case .leave(let id) = step, id != instructions.plan.ownID { continue }
            entries.append((step, command))
        }
        if isRestoring, steps.contains(.waitUntilReady) { insertRestorations(into: &entries) }
        try rollout.run(entries.map(\.command)) { index in
            try prepare(for: entries[index].step, entries[index].command)
        } after: { index in
            try finish(entries[index].step)
        }
    }

    /// Restores each machine's units as soon as its peer has let go of them.
    ///
    /// That is after the peer's restart if it needs one, and otherwise after the invitations.
    private func insertRestorations(
        into entries: inout [(step: RolloutPlan.Step?, command: RolloutCommand)]
    ) {
        for command in note.restorations.reversed() {
            let position = entries.lastIndex { entry in
                if case .restart = entry.step { return entry.command.host == command.host }
                return entry.command.invitingCluster != nil
            }
            entries.insert((nil, command), at: position.map { $0 + 1 } ?? 0)
        }
    }

    private func prepare(for step: RolloutPlan.Step?, _ command: RolloutCommand) throws {
        switch step {
        case .recover:
            throw Rollout.Failure(
                reason:
                    "there is no majority, and only you can know that the silent machines are off",
                output: ["If they are, run: \(command.line)"], remaining: [])
        case .drain(let id):
            try stopIfPaused()
            note.drainedPeers = (note.drainedPeers + [id]).distinct
            try rollout.save(note)
        case .restart, .transfer: try stopIfPaused()
        default: break
        }
    }

    private func stopIfPaused() throws {
        do { try rollout.rejectPause(in: context.fetchViewForUpdate()) } catch let pause
            as CommandError
        {
            throw Rollout.Failure(reason: pause.description, remaining: [])
        }
    }

    private func finish(_ step: RolloutPlan.Step?) throws {
        switch step {
        case .undrain(let id):
            note.drainedPeers.removeAll { $0 == id }
            try rollout.save(note)
        case .waitUntilReady where !isRestoring && filesToRestore != nil:
            try rejectNewlyFailingChecks()
        default: break
        }
    }

    /// Throws if the new options have broken a spare, which alone does not keep a cluster from being
    /// ready.
    private func rejectNewlyFailingChecks() throws {
        var failing: [NodeID] = []
        var view = try context.fetchViewForUpdate()
        let hasRecovered = try Poll.wait(upTo: .seconds(3)) {
            view = try context.fetchViewForUpdate()
            failing = note.passingPeers.filter { id in
                view.report(of: id)?.command?.check == .failing
                    && view.report(of: id)?.serviceDigest == update.setup.files.service.digest
            }
            return failing.isEmpty
        }
        guard !hasRecovered else { return }
        throw Rollout.Failure(
            reason: "the health check now fails on \(view.machines.namesJoinedByAnd(failing))",
            remaining: [], isConclusive: true)
    }

    /// Runs `leave` on the machines that the update has removed, and ends the rollout.
    func removeFormerMachines() throws {
        let hosts = try note.removedHosts.filter(rollout.canReach).filter {
            try rollout.test("test -e \(rollout.paths.dropIn.shellQuoted)", on: $0)
        }
        let leave = "raftctl leave \(rollout.name)"
        do {
            try rollout.run(hosts.map { RolloutCommand(host: $0, text: leave) })
        } catch let failure as Rollout.Failure {
            throw failure.error
        }
        try rollout.save(
            RolloutNote(goal: note.goal, removedHosts: rollout.unreachable.map(\.host)))
        try rollout.rejectUnreachableMachines(needing: leave)
        try rollout.removeNote()
    }

    // MARK: After a failure

    /// Undrains the peers that this rollout has drained, and returns a line for each failure.
    private func liftDrains() -> [String] {
        guard let view = try? context.fetchViewForUpdate() else { return [] }
        let instructions = update.instructions(in: view)
        let drained = note.drainedPeers.filter { view.report(of: $0)?.isDrained != false }
        let failures = rollout.attempt(drained.map { instructions.command(for: .undrain($0)) })
        if failures.isEmpty {
            note.drainedPeers = []
            try? rollout.save(note)
        }
        return failures
    }

    /// The present files with the earlier options, or `nil` if there is nothing to go back to.
    private var filesToRestore: SharedClusterFiles? {
        note.earlierFiles.flatMap(update.setup.files.restoringOptions)
    }

    /// Rolls out the earlier options, and throws the error with which the command ends.
    private func restore(_ files: SharedClusterFiles, after failure: Rollout.Failure) throws {
        let cause = [failure.reason] + failure.output
        rollout.report(cause + ["The new options do not work, so the old ones are being restored."])
        do {
            try installOnThisMachine(files)
            try carryOut()
        } catch {
            let details =
                (error as? Rollout.Failure).map { [$0.reason] + $0.output } ?? ["\(error)"]
            throw CommandError(
                "the new options do not work, and the old ones are not restored everywhere",
                details: details + liftDrains()
                    + ["To finish, run: raftctl update \(rollout.name) --everywhere"]
                    + note.restorations.map { "and then: \($0.line)" })
        }
        try rollout.removeNote()
        throw CommandError(
            "the new options do not work, so every machine has the old ones again", details: cause)
    }

    /// Skips the refusals of a new change, because the cluster has run with these files.
    private func installOnThisMachine(_ files: SharedClusterFiles) throws {
        let installation = try Installation(rollout.name, for: "update")
        update = try ClusterUpdate(
            from: installation.readSharedFiles(), to: installation.validateSetup(files),
            on: installation, context.fetchViewForUpdate())
        update.isCheckWaived = true
        isRestoring = true
        mayBeDone = false
        try SetupExecutor(installation: installation, context: context).run(update.plan)
    }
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
