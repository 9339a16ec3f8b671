internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftGuard
internal import RaftPOSIX
internal import RaftResources
internal import RaftWire

extension Flag {
    /// The flag with which `raftctl update` removes a setting, as in `--without check-command`.
    static let without = Flag(
        "--without", .required("FLAG"),
        "remove an option, such as check-command or prefer; --without command removes the "
            + "service's command; may be repeated")
}

extension Command {
    /// The `raftctl update` command, which changes the machines, the timing or the service in this
    /// machine's files.
    ///
    /// The command changes only the machine that it runs on, and prints the commands that carry the
    /// change to the other machines. It continues even if no peer replies, because an update needs
    /// no majority. See `SetupPlan` for a walk through its stages, most of which run in
    /// `CommandContext.applyUpdate(to:on:_:)`.
    ///
    /// If no option asks for a change, `CommandContext.rewriteOutdatedGateDropIns(on:_:_:)` runs
    /// instead.
    static let update = Command(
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

                A new floating address must be unused, and a new health check must pass if the
                service runs here. update refuses to run on a machine that has missed the last
                change of the others. After a refusal, the machine is as it was.

                With NAME alone, update prints the current options. All that it changes then is an
                outdated gate, the drop-in that keeps a unit from starting on any machine but the
                leader.
                """,
            flags: ClusterFileEditor.flags
                + [.move, .without, .untriedCheck, .dryRun] + ServiceOptions.flags,
            operands: [.init("NAME"), .init("MACHINE", isOptional: true, isRepeated: true)],
            trailingArguments: .init(
                "COMMAND ARG...", "the command to run on the leader, as the user raft"),
            excluding: Flag.excludedFromJoinAndUpdate,
            examples: [
                "raftctl update web db1 db2 db3 db4 db5",
                "raftctl update web --move 10.0.1.13=10.0.1.23",
                "raftctl update web --floating-ip 10.0.1.98/24 --without check-command",
            ])
    ) { baseContext in
        let arguments = baseContext.arguments
        try arguments.validateRemovedSettings()
        try arguments.rejectSecondCheck()
        // Report a malformed `--move` before anything that needs root or the peers.
        _ = try arguments.parseMoves()
        let installation = try Installation(
            arguments.instanceName(), for: "update", isDryRun: baseContext.isDryRun)
        let oldFiles = try installation.readSharedFiles()

        var context = baseContext
        context.configurationPath = installation.paths.clusterFile
        let client = try context.makeClient()
        try client.followLocalRedirects()
        let view = try client.fetchClusterView(
            until: context.withDefaultTimeout(.seconds(1)).withFreshDeadline.deadline)

        if arguments.operands.count > 1 || arguments.has(.move)
            || !arguments.changedSettings.isEmpty
        {
            return try context.applyUpdate(to: oldFiles, on: installation, view)
        }
        let currentSettings = ["raftctl update", installation.paths.name] + oldFiles.shellArguments
        return try context.rewriteOutdatedGateDropIns(
            on: installation, view, currentSettings.joined(separator: " "))
    }
}

extension CommandContext {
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

    /// Tries out a new health check, and returns the lines to print about the result.
    ///
    /// The trial is skipped if it cannot work here, for example because the service does not run on
    /// this machine.
    ///
    /// - Throws: `CommandError` if the health check runs and fails.
    private func tryNewHealthCheck(
        of setup: ValidatedSetup, replacing oldService: ServiceDefinition,
        on installation: Installation,
        _ view: ClusterView
    ) throws -> [String] {
        let service = setup.files.service
        let report = view.report(of: setup.id)
        var trial = try installation.gatherTrialInputs(for: service, report, arguments)
        trial.knownChecks = [oldService.options.check].compactMap(\.self)
        let hasMatchingPeer =
            try report?.command != nil && installation.peerProcess(running: service.options) != nil
        trial.hasPeerEnvironment = hasMatchingPeer
        // With `--check-on all`, every machine runs the health check, so a follower can test it
        // too.
        let canTestHere = trial.canCheckPassHere || service.options.checkScope == .all
        trial.canCheckPassHere = hasMatchingPeer && canTestHere
        var lines: [String]
        switch trial.decision {
        case .notNew: return []
        case .skip(let reason):
            lines = ["The new health check is untried, because \(reason)."]
            if !trial.isWaived, !trial.canCheckPassHere {
                lines.append(HealthCheckTrial.adviceForDeferredTrial)
            }
        case .run:
            if let failure = try installation.runHealthCheck(
                of: service, id: setup.id, in: loadConfiguration(), report)
            {
                throw HealthCheckTrial.failedTrialError(failure, remedy: "Correct --check-command")
            }
            lines = ["The new health check has passed."]
        }
        return lines + [service.healthCheckScopeNotice].compactMap(\.self)
    }

    /// Applies the options of `raftctl update` to this machine's files, and prints what the
    /// operator must do next.
    ///
    /// All checks come before the first change, so an error in the options leaves the machine as it
    /// was. `view` is the state of the cluster before the update.
    fileprivate func applyUpdate(
        to old: SharedClusterFiles, on installation: Installation, _ view: ClusterView
    ) throws -> ExitStatus {
        let installedState = installation.installedState
        let oldConfiguration = try loadConfiguration()
        let moves = try ClusterFileEditor(old.clusterFileText).requestedMoves(
            arguments, installedState.record,
            members: installedState.voters + (view.newestMembershipReport?.members ?? []))
        let files = try filesWithOptionsApplied(to: old, moves, installedState)
        if arguments.has(.floatingAddress) { try files.service.rejectTooManyAddresses() }

        // Check that this machine and the cluster can use the new files.
        let (addressUpdate, checkableFiles) = try installation.checkAddressChange(
            from: old, to: files, moves: moves, otherArguments: arguments.changedSettings, view)
        let setup = try installation.validateSetup(files, checking: checkableFiles)
        let facts = try installation.readMachineFacts(for: setup)
        let formerID = try installation.ownID(in: oldConfiguration, owner: installedState.owner)
        // An earlier update may still be waiting for a restart of the peer.
        let earlierOutcome = SetupOutcome(of: formerID, in: oldConfiguration, on: facts, view)
        try setup.checkServiceIsNotOverridden(on: facts)
        try MissedChangeCheck(
            files: old, newFiles: setup.files, installedState: installedState, ownID: formerID,
            view: viewDespiteOtherKeys(view, of: oldConfiguration, ownID: formerID)
        ).run(naming: oldConfiguration)
        try setup.checkMembershipChange(from: oldConfiguration, installedState)
        try installation.checkNewPort(
            in: setup.configuration, replacing: oldConfiguration, earlierOutcome)
        try setup.rejectUnsupportedUnits(except: old.service.resolvingUnitAliases.options.units)
        if arguments.has(.checkCommand) { try setup.rejectCheckThatFindsPeer(installation.paths) }
        let addsUnit = !Set(setup.files.service.options.units)
            .isSubset(of: old.service.resolvingUnitAliases.options.units)
        try installation.rejectScriptsThatExposeRoot(in: setup.files.service) {
            addsUnit || arguments.has($0)
        }
        try setup.checkThatNoNameIsMulticast(
            except: old.service.options.addresses.isEmpty
                ? [] : oldConfiguration.peers.map(\.address))
        try setup.checkFloatingIPsAreUnused(
            exceptThoseOf: old.service, view,
            isOnFinalNetwork: !addressUpdate.pendingMoves.contains { $0.id == setup.id })
        let healthCheckLines = try tryNewHealthCheck(
            of: setup, replacing: old.service, on: installation, view)

        // Install the files and reload the peer. In a dry run, the executor changes nothing.
        let outcome = SetupOutcome(installing: setup, over: old, on: facts, view)
        let plan = SetupPlan.updating(to: setup, over: old, on: facts)
        try SetupExecutor(installation: installation, context: self).run(plan)

        // Work out the commands that carry the change to the other machines.
        let isServiceNew =
            setup.files.service != old.service.resolvingUnitAliases
            || earlierOutcome.isServiceOutdated
        let peersToRestart = setup.peersToRestart(
            replacing: oldConfiguration, isServiceNew: isServiceNew, outcome, view)
        let running = old.withRunningService(on: facts)
        let oldCleanup = running.service.options.cleanup
        let rolloutPlan = RolloutPlan(
            ownID: outcome.id, view: view, file: setup.configuration,
            peersNeedingRestart: peersToRestart, hasService: !files.service.raftdArguments.isEmpty,
            replacesCleanup: oldCleanup != nil && oldCleanup != files.service.options.cleanup,
            displacedPeers: addressUpdate.displacedPeers)
        let rollout = RolloutInstructions(
            name: installation.paths.name, plan: rolloutPlan,
            isCheckWaived: arguments.has(.untriedCheck),
            hasCheck: files.service.options.check != nil, isServiceNew: isServiceNew,
            revertingArguments: setup.files.argumentsToRevert(to: running),
            takesOverServer: running.service.kind == .address
                && !files.service.options.units.isEmpty)

        // Print what has changed, and what is left to do.
        let hasStepsLeft = outcome.needsRestart || rolloutPlan.hasStepsLeft
        let unchanged =
            hasStepsLeft ? "This machine has these settings already." : "Nothing differs."
        let differences = outcome.isChanged ? outcome.differences : [unchanged]
        let warnings = isDryRun ? outcome.validationWarnings : outcome.warnings
        let notes = addressUpdate.notes(cluster: installation.paths.name)
        var lines = (differences + healthCheckLines + warnings + notes).map(\.printable)
        if isDryRun { lines += plan.dryRunLines(installation.paths) }
        lines += remainingWorkLines(after: outcome, rollout)
        if isDryRun { lines.append(Self.endOfDryRun) }
        return try printSetupResult(outcome, lines)
    }

    /// Returns `view`, or asks again without a key if no other peer has answered.
    ///
    /// The peers ignore the signed requests of a machine that has missed the rotation of the key.
    private func viewDespiteOtherKeys(
        _ view: ClusterView, of file: ClusterConfiguration, ownID: NodeID
    ) throws -> ClusterView {
        guard file.keyFile != nil, view.reports.allSatisfy({ $0.id == ownID }) else { return view }
        return try ClusterClient(file).fetchClusterView(until: .now + .milliseconds(500))
    }

    /// Returns a copy of the files with the options of `raftctl update` applied, without writing
    /// anything.
    private func filesWithOptionsApplied(
        to old: SharedClusterFiles, _ moves: [MachineMove], _ installedState: InstalledClusterState
    )
        throws -> SharedClusterFiles
    {
        var files = old
        var editor = ClusterFileEditor(old.clusterFileText)
        editor.isSameMachine = { !$0.comparableAddresses.isDisjoint(with: $1.comparableAddresses) }
        files.clusterFileText =
            try editor.editedText(applying: arguments, installedState.record, moves: moves)
            ?? old.clusterFileText
        files.service = try old.service.applying(arguments)
        return files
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

extension ValidatedSetup {
    /// Throws if the list of peers has changed, and the new peers can never become the cluster's
    /// members.
    fileprivate func checkMembershipChange(
        from oldConfiguration: ClusterConfiguration, _ installedState: InstalledClusterState
    ) throws {
        if configuration.peers != oldConfiguration.peers,
            let problem = configuration.file.validationError(against: installedState.record)
        {
            throw CommandError(problem)
        }
    }

    /// Throws if another systemd drop-in would make the peer run a different service than the one
    /// in this setup.
    fileprivate func checkServiceIsNotOverridden(on facts: MachineFacts) throws {
        if let path = facts.overridingDropIn,
            try ServiceDefinition(execStart).resolvingUnitAliases != service
        {
            throw CommandError(
                "\(path) overrides the service; rename it to 10-local.conf, and run this again")
        }
    }

    /// Returns the peers for which a reload is not enough to apply this setup.
    ///
    /// `outcome` decides for this machine's peer. The other peers are judged by their reports in
    /// `view`.
    fileprivate func peersToRestart(
        replacing oldConfiguration: ClusterConfiguration, isServiceNew: Bool,
        _ outcome: SetupOutcome, _ view: ClusterView
    ) -> [NodeID] {
        configuration.peers.filter { peer in
            guard peer.id != outcome.id else { return outcome.needsRestart }
            let report = view.report(of: peer.id)
            let willBeWitness = peer.priority == 0
            let isWitnessNow = report?.priority == 0
            let getsNewService =
                !willBeWitness
                && RolloutPlan.needsService(
                    files.service.digest, report, isServiceNew: isServiceNew,
                    isRepeated: !outcome.isChanged)
            let changesWitnessRole = willBeWitness != isWitnessNow
            let awaitsRestart = report?.restartKeys != nil
            let changesAddress = oldConfiguration.peer(peer.id)?.address != peer.address
            return getsNewService || changesWitnessRole || awaitsRestart || changesAddress
        }.map(\.id)
    }
}

extension Installation {
    /// Throws if the update moves this machine's peer to a port that the peer cannot use.
    ///
    /// `validateSetup(_:)` assumes that a busy port belongs to the running peer, so a new port
    /// needs its own check. `earlierOutcome` describes the peer before this update.
    fileprivate func checkNewPort(
        in configuration: ClusterConfiguration, replacing oldConfiguration: ClusterConfiguration,
        _ earlierOutcome: SetupOutcome
    ) throws {
        if let port = configuration.peer(earlierOutcome.id)?.address.port,
            let oldPort = oldConfiguration.peer(earlierOutcome.id)?.address.port,
            port != oldPort, !earlierOutcome.restartKeys.contains("peers")
        {
            try checkPortIsUsable(port)
        }
    }

    /// Throws if the peer could not bind the UDP port, because the port is in use or requires root
    /// privileges.
    fileprivate func checkPortIsUsable(_ port: UInt16) throws {
        do throws(SystemError) {
            _ = try UDPSocket(boundTo: .wildcard(.ipv4, port: port))
        } catch {
            guard error.number == .addressInUse else { throw error }
            throw CommandError("\(error); choose another port with --port")
        }
        let setting = try readText(of: "/proc/sys/net/ipv4/ip_unprivileged_port_start")
        let firstUnprivilegedPort = UInt16(setting.dropLast()) ?? 1_024
        let capabilities = try unitProperty("CapabilityBoundingSet").split(separator: " ")
        guard port < firstUnprivilegedPort, !capabilities.contains("cap_net_bind_service") else {
            return
        }
        throw CommandError(
            "the peer may not use a port below \(firstUnprivilegedPort)", status: .badConfiguration)
    }
}

extension PeerAddress {
    /// The host's IP addresses, normalized for testing whether two hosts are the same machine.
    ///
    /// Every local address is replaced by the empty string, so that they all compare as equal. This
    /// matters because the machine's own host name may resolve to 127.0.1.1 rather than to its
    /// network address.
    fileprivate var comparableAddresses: Set<String> {
        let own = (try? SocketAddress.ownAddresses()) ?? []
        return Set(
            ((try? resolve(host: host, port: port)) ?? []).map {
                $0.isLocal(among: own) ? "" : $0.hostText
            })
    }
}

extension ParsedArguments {
    /// The options of `update` that change settings other than the machines, quoted for a shell.
    fileprivate var changedSettings: [String] {
        let flags = ClusterFileEditor.flags + [.without] + ServiceOptions.flags
        let command = trailingArguments.map { ["--"] + $0 } ?? []
        return (reconstructedArguments(for: flags) + command).map(\.quotedForPasting)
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
