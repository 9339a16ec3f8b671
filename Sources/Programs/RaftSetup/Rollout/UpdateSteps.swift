internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftGuard
internal import RaftResources
internal import RaftVerdict
internal import RaftWire

/// Runs the `RolloutPlan` of an update that this machine has installed, and watches over its steps.
struct UpdateSteps {
    /// A command with the step that it stands for, which is `nil` for the restoration of a unit.
    private typealias Entry = (step: RolloutPlan.Step?, command: RolloutCommand)

    let rollout: Rollout
    let update: ClusterUpdate
    var note: RolloutNote

    /// Whether the cluster has to become ready, which one that is about to be removed need not.
    let awaitsReadiness: Bool

    /// Whether every machine may have the files already, so that it is asked before it is invited.
    let mayBeDone: Bool

    /// The present files with the earlier options, or `nil` if there is nothing to go back to.
    var filesToRestore: SharedClusterFiles? {
        note.earlierFiles.flatMap(update.setup.files.restoringOptions)
    }

    /// Runs the steps, and leaves no peer drained if one fails.
    mutating func run() throws {
        do {
            try runPlan()
        } catch {
            rollout.report(liftDrains())
            throw error
        }
    }

    private mutating func runPlan() throws {
        var instructions = try instructionsOnceSettled(upTo: .seconds(3))
        let plan = instructions.plan
        var catchUps = plan.silentMembers.flatMap {
            instructions.checkTrial + plan.catchUpSteps(for: $0)
        }
        // A restart could cost the majority while a peer is down, so such peers come first. After a
        // move, however, they may be unable to answer before the others have the new addresses.
        if plan.displacedPeers.isEmpty, plan.lostMembers.isEmpty {
            let isOwnPeerDown = plan.view.report(of: plan.ownID) == nil && update.outcome.isListed
            let revivals = (isOwnPeerDown ? [.restart(plan.ownID)] : []) + catchUps
            catchUps = []
            try run(entries(for: revivals, of: instructions))
            if !revivals.isEmpty, !rollout.isDryRun {
                instructions = try instructionsOnceAllAnswer()
            }
        }
        if !note.drainedPeers.isEmpty {
            try run(entries(for: note.drainedPeers.map(RolloutPlan.Step.undrain), of: instructions))
            instructions = try instructionsOnceSettled(upTo: .seconds(3))
        }
        rollout.report(instructions.warnings)
        let steps = instructions.plan.stepsUntilReady(catchingUp: catchUps)
        try run(insertingRestorations(into: entries(for: steps, of: instructions)))
    }

    /// Plans the steps once the peers that stay answer and have a leader, or when the time is up.
    ///
    /// The last step of a rollout that was killed may still be in progress.
    private func instructionsOnceSettled(upTo limit: Duration) throws -> RolloutInstructions {
        let file = update.setup.configuration
        let view = try rollout.awaitView(upTo: limit) { view in
            view.leaderReport != nil
                && view.members.allSatisfy { view.report(of: $0) != nil || file.peer($0) == nil }
        }
        return update.instructions(in: view)
    }

    private func instructionsOnceAllAnswer() throws -> RolloutInstructions {
        let instructions = try instructionsOnceSettled(upTo: .seconds(10))
        let plan = instructions.plan
        guard !plan.silentMembers.isEmpty else { return instructions }
        let names = plan.view.machines.namesJoinedByAnd(plan.silentMembers)
        throw Rollout.Failure(
            reason: "the peer on \(names) does not answer, so a restart could cost the majority; "
                + "check its log and its firewall",
            remaining: plan.steps.map(instructions.command))
    }

    /// Returns the commands of those steps that can and need to be run.
    private func entries(for steps: [RolloutPlan.Step], of instructions: RolloutInstructions)
        -> [Entry]
    {
        steps.map { $0 == .waitUntilReady && !awaitsReadiness ? .waitForLeader : $0 }
            .map { (step: $0, command: instructions.command(for: $0)) }
            .filter { rollout.canReach($0.command.host) }
            .filter { !(mayBeDone && rollout.isNeedlessInvitation($0.command)) }
    }

    /// Restores each machine's units as soon as its peer has let go of them.
    ///
    /// That is after the peer's restart if it needs one, and otherwise after the invitations.
    private func insertingRestorations(into planned: [Entry]) -> [Entry] {
        var entries = planned
        for command in note.restorations.reversed() where note.isRestoring {
            let position = entries.lastIndex { entry in
                if case .restart = entry.step { return entry.command.host == command.host }
                return entry.command.invitingCluster != nil
            }
            entries.insert((nil, command), at: position.map { $0 + 1 } ?? 0)
        }
        return entries
    }

    // MARK: Around each step

    private mutating func run(_ entries: [Entry]) throws {
        let rollout = rollout
        try rollout.run(entries.map(\.command)) { index, perform in
            let (step, command) = entries[index]
            if case .recover = step {
                throw Rollout.Failure(
                    reason:
                        "there is no majority, and only you can know that the silent machines are off",
                    output: ["If they are, first run: \(command.line)"])
            }
            guard !rollout.isDryRun, let step else { return try perform() }
            try prepare(for: step)
            do { try perform() } catch var failure as Rollout.Failure {
                if failure.blamesOptions { failure.blamesOptions = try testsOptions(step) }
                throw failure
            }
            try finish(step)
        }
    }

    private mutating func prepare(for step: RolloutPlan.Step) throws {
        switch step {
        case .drain, .restart, .transfer:
            if let problem = try rollout.pauseProblem(in: rollout.context.fetchViewForUpdate()) {
                throw Rollout.Failure(reason: problem)
            }
        default: break
        }
        guard case .drain(let id) = step else { return }
        note.drainedPeers = (note.drainedPeers + [id]).distinct
        try rollout.save(note)
    }

    private mutating func finish(_ step: RolloutPlan.Step) throws {
        if case .undrain(let id) = step {
            note.drainedPeers.removeAll { $0 == id }
            try rollout.save(note)
        }
        if step == .waitUntilReady, filesToRestore != nil { try rejectNewlyFailingChecks() }
    }

    /// Returns whether the failure of a step shows that the new options do not work.
    private func testsOptions(_ step: RolloutPlan.Step) throws -> Bool {
        switch step {
        case .invite, .restart, .drain, .transfer, .waitForLeader: true
        case .waitForMembers, .recover, .undrain, .leave: false
        // With a spare that was broken before, the cluster would not have been ready either.
        case .waitUntilReady:
            try !note.wasWithoutSuccessor
                || rollout.context.fetchViewForUpdate().verdict.leaderServiceStatus != .running
        }
    }

    /// Throws if the new options have broken a spare, which alone does not keep a cluster from being
    /// ready.
    private func rejectNewlyFailingChecks() throws {
        let service = update.setup.files.service
        func peers(whoseCheckIs state: CommandReport.CheckState, in view: ClusterView) -> [NodeID] {
            view.ids { $0.command?.check == state && $0.serviceDigest == service.digest }
                .filter(note.passingPeers.contains)
        }
        _ = try rollout.awaitView(upTo: service.options.checkPlan.longestStart) {
            peers(whoseCheckIs: .pending, in: $0).isEmpty
        }
        // A single failure can be an accident.
        let view = try rollout.awaitView(upTo: .seconds(3)) {
            peers(whoseCheckIs: .failing, in: $0).isEmpty
        }
        let failing = peers(whoseCheckIs: .failing, in: view)
        guard !failing.isEmpty else { return }
        let names = view.machines.namesJoinedByAnd(failing)
        let error = failing.compactMap { view.report(of: $0)?.command?.error }.first
        throw Rollout.Failure(
            reason:
                "the new health check has failed on \(names)\(error.map { ": it \($0)" } ?? "")",
            blamesOptions: true)
    }

    /// Undrains the peers that this rollout has drained, and returns a line for each failure.
    private mutating func liftDrains() -> [String] {
        guard !note.drainedPeers.isEmpty, let view = try? rollout.context.fetchViewForUpdate()
        else { return [] }
        let instructions = update.instructions(in: view)
        let drained = note.drainedPeers.filter { view.report(of: $0)?.isDrained != false }
        let failures = rollout.attempt(drained.map { instructions.command(for: .undrain($0)) })
        if failures.isEmpty {
            note.drainedPeers = []
            try? rollout.save(note)
        }
        return failures
    }
}
