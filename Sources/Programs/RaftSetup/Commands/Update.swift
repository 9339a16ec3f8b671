internal import RaftClient
package import RaftCommandLine
internal import RaftConfiguration
package import RaftControlKit
internal import RaftPOSIX
internal import RaftResources

extension Flag {
    /// The flag with which `raftctl update` removes a setting, as in `--without check-command`.
    package static let without = Flag(
        "--without", .required("FLAG"),
        "remove an option, such as check-command or prefer; --without command removes the "
            + "service's command; may be repeated")
}

extension Command {
    /// The `raftctl update` command, which changes the machines, the timing or the service in this
    /// machine's files.
    ///
    /// With `--everywhere`, a `Rollout` then carries the change to the other machines. Otherwise,
    /// the command prints how to do that, and continues even if no peer replies, because a change of
    /// one machine's files needs no majority. See `SetupPlan` for a walk through its stages, most of
    /// which run in `CommandContext.checkUpdate(of:on:_:)`.
    ///
    /// If no option asks for a change, `CommandContext.rewriteOutdatedGateDropIns(on:_:_:)` runs
    /// instead.
    package static let update = Command(
        syntax: CommandSyntax(
            "update", "change the machines, the timing or the service of a cluster",
            explanation: """
                Changes the settings of a cluster. Run it as root on one machine. It accepts the
                same options as init, and options that you leave out keep their values. If you list
                machines, list all of them. A machine keeps its id, even if you remove it and add it
                again later. A command after -- replaces --unit, and --unit replaces a command.

                A new name in the list is a new machine. If a machine has only a new name or
                address, use --move instead of a list, before or after the machine has moved. update
                refuses a move to a clone whose original still answers. It cannot see an original
                that is off or cut off, so never use --move for a restored backup; see recover.

                update changes only this machine, so it works without a majority. It writes the
                files, enables raftd@NAME, and reloads the peer if it is running. It removes the
                links that start the service's units at boot, because the cluster starts those
                units. On a witness, which never runs the service, it also stops them.

                It restarts nothing. Instead, it prints the commands that invite the other machines
                again and restart the peers that need it, and how to go back. Unless the timing
                changes, those commands try a new service on another machine before they restart the
                leader. If you repeat an update, it prints the steps that are left. With --json, it
                prints the fields changed and needsRestart.

                With --everywhere, update runs those commands itself, and exits with 0 only if every
                machine has the change and the cluster is ready. It first confirms that ssh, or the
                command in RAFT_SSH, can run raftctl on the other machines, as root or with sudo -n.
                If the service does not work with the new options, it restores the old ones, but
                never the old machines. It refuses while the leader is paused or another rollout
                runs. It outlives its terminal, and Ctrl-C stops it after the current step. To finish
                an interrupted rollout, repeat the command. Without other options, it sends this
                machine's files to the others.

                A new floating address must be unused, and a new health check must pass if the
                service runs here. update refuses to run on a machine that has missed the last
                change of the others. After a refusal, the machine is as it was.

                With NAME alone, update prints the current options. All that it changes then is an
                outdated gate, the drop-in that keeps a unit from starting on any machine but the
                leader.
                """,
            flags: ClusterFileEditor.flags
                + [.everywhere, .move, .without, .untriedCheck, .dryRun] + ServiceOptions.flags,
            operands: [.init("NAME"), .init("MACHINE", isOptional: true, isRepeated: true)],
            trailingArguments: .init(
                "COMMAND ARG...", "the command to run on the leader, as the user raft"),
            excluding: Flag.excludedFromJoinAndUpdate,
            examples: [
                "raftctl update web db1 db2 db3 db4 db5 --everywhere",
                "raftctl update web --move 10.0.1.13=10.0.1.23",
                "raftctl update web --floating-ip 10.0.1.98/24 --without check-command",
            ])
    ) { baseContext in
        let arguments = baseContext.arguments
        try arguments.validateRemovedSettings()
        try arguments.rejectSecondCheck()
        // Report a malformed `--move` before anything that needs root or the peers.
        _ = try arguments.parseMoves()
        if arguments.has(.everywhere) { return try baseContext.updateEverywhere() }
        let installation = try Installation(
            arguments.instanceName(), for: "update", isDryRun: baseContext.isDryRun)
        let oldFiles = try installation.readSharedFiles()

        var context = baseContext
        context.configurationPath = installation.paths.clusterFile
        let view = try context.fetchViewForUpdate()

        if arguments.operands.count > 1 || arguments.has(.move)
            || !arguments.changedSettings.isEmpty
        {
            let update = try context.checkUpdate(of: oldFiles, on: installation, view)
            return try context.apply(update, on: installation, view)
        }
        let currentSettings = ["raftctl update", installation.paths.name] + oldFiles.shellArguments
        return try context.rewriteOutdatedGateDropIns(
            on: installation, view, currentSettings.joined(separator: " "))
    }
}

extension CommandContext {
    fileprivate func updateEverywhere() throws -> ExitStatus {
        try Rollout.run("update", in: self) { rollout in
            if try rollout.context.hasRemovedThisMachine(rollout.paths) {
                return rollout.report(["This machine has left \(rollout.name) already."])
            }
            var outcome = try rollout.update()
            // No restart is left to do.
            if !isDryRun { outcome.wasPeerRunning = false }
            _ = try rollout.context.printSetupResult(outcome, rollout.closingLines())
        }
    }

    /// Returns whether this update has already been rolled out up to its last step, in which this
    /// machine leaves.
    private func hasRemovedThisMachine(_ paths: SetupPaths) throws -> Bool {
        guard paths.hasLeft, arguments.operands.count > 1,
            let owner = try Installation(paths.name, for: "update", isDryRun: true).installedState
                .owner
        else { return false }
        let editor = ClusterFileEditor(try FileUtilities.text(of: paths.clusterFile))
        return try loadConfiguration().peer(owner) == nil
            && editor.editedText(applying: arguments) == nil
    }

    /// Handles a `raftctl update` that has no options, by refreshing the systemd drop-ins and
    /// printing the current settings.
    ///
    /// Each unit of the service has a drop-in called its gate. The gate keeps the unit from
    /// starting unless this machine holds the leader's lease. Only outdated gates are rewritten.
    ///
    /// `settingsLine` shows the current settings in the form of a `raftctl update` command line.
    fileprivate func rewriteOutdatedGateDropIns(
        on installation: Installation, _ view: ClusterView, _ settingsLine: String
    ) throws -> ExitStatus {
        let file = try loadConfiguration()
        let facts = try installation.readMachineFacts(cluster: file.cluster)
        let id = try installation.ownID(in: file, owner: facts.installedState.owner)
        let units = try facts.gatedUnits.map { try GatedUnit($0, cluster: file.cluster) }
        let outdated = units.filter(\.hasOutdatedGate).map {
            ValidatedSetup.GateDropIn(unit: $0.gate.unit, text: $0.dropIn)
        }
        let plan = SetupPlan.rewritingGateDropIns(outdated, on: facts)
        try SetupExecutor(installation: installation, context: self).run(plan)
        let renewals = isDryRun ? [] : outdated.map { "renewed the gate of \($0.unit)" }
        let notices = renewals + units.compactMap(\.rootWarning).map(\.printable)
        for notice in notices where !isJSON { console.printNotice(notice) }
        var outcome = SetupOutcome(of: id, in: file, on: facts, view)
        outcome.isChanged = !outdated.isEmpty
        let preview = isDryRun ? plan.dryRunLines(facts.paths) + [Self.endOfDryRun] : []
        return try printSetupResult(outcome, [settingsLine] + (isJSON ? notices : []) + preview)
    }

    /// Applies an update to this machine, and prints what the operator must do next.
    fileprivate func apply(
        _ update: ClusterUpdate, on installation: Installation, _ view: ClusterView
    ) throws -> ExitStatus {
        try SetupExecutor(installation: installation, context: self).run(update.plan)
        let rollout = update.instructions(in: view)
        let hasStepsLeft = update.outcome.needsRestart || rollout.plan.hasStepsLeft
        let unchanged =
            hasStepsLeft ? "This machine has these settings already." : "Nothing differs."
        var lines = update.summaryLines(unchanged: [unchanged], isDryRun: isDryRun)
        lines += remainingWorkLines(after: update.outcome, rollout)
        if isDryRun { lines.append(Self.endOfDryRun) }
        return try printSetupResult(update.outcome, lines)
    }

    /// Returns the lines that tell the operator what to do after an update, including warnings
    /// about peers that are down.
    private func remainingWorkLines(after outcome: SetupOutcome, _ rollout: RolloutInstructions)
        -> [String]
    {
        var lines: [String] = []
        if !outcome.wasPeerRunning, !rollout.plan.displacedPeers.contains(outcome.id) {
            lines.append("The peer is stopped here; run systemctl start raftd@\(rollout.name)")
        }
        lines += rollout.warnings
        // The rollout would stop these units everywhere. Their warning names the procedure.
        guard outcome.strandedUnits.isEmpty else { return lines + rollout.revertingAdvice }
        if outcome.isChanged || outcome.needsRestart || rollout.plan.hasStepsLeft {
            lines += [isDryRun ? "You would then run:" : "Next, run:", ""]
            lines += rollout.lines
        }
        return lines
    }
}

extension ParsedArguments {
    /// The options of `update` that change settings other than the machines, quoted for a shell.
    var changedSettings: [String] {
        let flags = ClusterFileEditor.flags + [.without] + ServiceOptions.flags
        return commandLine(with: flags).map(\.quotedForPasting)
    }

    /// The names that were given to `--without`, with any leading dashes removed.
    var removedSettingNames: [String] { values(.without).map { String($0.drop { $0 == "-" }) } }

    /// Returns whether `--without` names the given flag.
    func removesSetting(_ flag: Flag) -> Bool {
        removedSettingNames.contains { "--\($0)" == flag.name }
    }

    /// Throws if `--without` names an unknown setting, or one that the same command line also sets.
    ///
    /// Only witnesses may be both removed and set. `--witness` adds to the current witnesses, so
    /// replacing them takes `--without witness` as well.
    func validateRemovedSettings() throws(UsageError) {
        for name in removedSettingNames where name != "witness" {
            let flag = (ClusterFileEditor.flags + ServiceOptions.flags).first {
                $0.name == "--\(name)"
            }
            guard flag != nil || name == "command" else {
                throw invalidValueError(
                    for: .without,
                    expected: "a flag of init, such as check-command, or the word command",
                    found: name)
            }
            let isAlsoGiven = flag.map(has) ?? (trailingArguments != nil)
            if isAlsoGiven { throw usageError("\(name) is both given and removed") }
        }
    }
}
