internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftGuard
internal import RaftPOSIX
internal import RaftResources
internal import RaftWire

extension Flag {
    /// The flag with which `raftctl update` removes a setting, as in `--without check-command`.
    static let without = Flag(
        "--without", .required("FLAG"),
        "remove a flag, such as check-command or prefer, or the command; may be repeated")

    /// A hidden `--force` that has no effect, so that a script can pass `update` the same arguments
    /// as `init`.
    fileprivate static let ignoredForce = Flag("--force", .none, "", isHidden: true)
}

extension Command {
    /// The `raftctl update` command, which changes the machines, the timing or the service in this
    /// machine's files.
    ///
    /// The command changes only the machine that it runs on, and prints the commands that carry the
    /// change to the other machines. For example, `raftctl update web --floating-ip 10.0.1.98/24`
    /// goes through these steps:
    ///
    /// 1. `Raftctl.runCommand(_:on:)` parses the command line, and calls the closure below.
    /// 2. `Installation` locks out other setup commands, and reads the current cluster file, key
    ///    file and service into `SharedClusterFiles`.
    /// 3. The closure queries the peers for their state. It continues even if none replies, because
    ///    an update needs no majority.
    /// 4. `CommandContext.applyUpdate(to:on:_:)` applies the options to the files in memory,
    ///    validates the result, and reads the state of the machine into `MachineFacts`.
    /// 5. `SetupPlan.updating(to:on:)` turns these into a list of steps, and `SetupExecutor`
    ///    carries them out.
    /// 6. `Rollout` works out which commands the operator must run next.
    ///
    /// If no option asks for a change, `CommandContext.rewriteOutdatedGateDropIns(on:_:_:)` runs
    /// instead of steps 4 to 6.
    static let update = Command(
        syntax: CommandSyntax(
            "update", "change the machines, the timing or the service of a cluster",
            explanation: """
                Type this as root on one machine, with the words of init that are to change; the rest
                stays. With NAME alone, it prints the present words, and only renews a unit's gate that is
                out of date. MACHINEs are the whole list, and a machine keeps its id, even if it returns. A
                command replaces --unit, and the reverse.

                A new address must be free, and a new health check must pass if the service runs here.
                After a mistake, nothing has changed. It needs no majority.

                It writes this machine's files, reloads the peer, and prints whom to invite and what to
                restart. It restarts nothing. With --json, it prints changed and needsRestart.
                """,
            flags: ClusterFileEditor.flags + [.without, .untriedCheck, .dryRun, .ignoredForce]
                + ServiceOptions.flags,
            operands: [.init("NAME"), .init("MACHINE", isOptional: true, isRepeated: true)],
            trailingArguments: .init("COMMAND ARG...", "run on the leader, as the user raft"),
            excluding: Flag.excludedFromJoinAndUpdate,
            examples: [
                "raftctl update web db1 db2 db3 db4 db5",
                "raftctl update web --floating-ip 10.0.1.98/24 --without check-command",
            ])
    ) { baseContext in
        let arguments = baseContext.arguments
        try arguments.validateRemovedSettings()
        let machine = try Installation(
            arguments.instanceName(), for: "update", isDryRun: baseContext.isDryRun)
        let oldFiles = try machine.readSharedFiles()

        var context = baseContext
        context.configurationPath = machine.paths.clusterFile
        let client = try context.makeClient()
        try client.followLocalRedirects()
        let view = try client.view(
            until: context.withDefaultTimeout(.seconds(1)).withFreshDeadline.deadline)

        let changingFlags = ClusterFileEditor.flags + [.without] + ServiceOptions.flags
        let listsMachines = arguments.operands.count > 1
        let givesCommand = arguments.trailingArguments != nil
        if listsMachines || givesCommand || changingFlags.contains(where: arguments.has) {
            return try context.applyUpdate(to: oldFiles, on: machine, view)
        }
        let currentSettings = ["raftctl update", machine.paths.name] + oldFiles.shellArguments
        return try context.rewriteOutdatedGateDropIns(
            on: machine, view, currentSettings.joined(separator: " "))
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
        if !isJSON {
            for gate in outdated where !isDryRun {
                console.printNotice("renewed the gate of \(gate.unit)")
            }
            for warning in units.compactMap(\.rootWarning) {
                console.printNotice(warning.printable)
            }
        }
        var outcome = SetupOutcome(of: id, in: file, on: facts, view)
        outcome.isChanged = !outdated.isEmpty
        let preview = isDryRun ? plan.preview(facts.paths) + [Self.endOfDryRun] : []
        return try printSetupResult(outcome, [settingsLine] + preview)
    }

    /// Tries out a new health check, and returns the lines to print about the result.
    ///
    /// The trial is skipped if it cannot work here, for example because the service does not run on
    /// this machine.
    ///
    /// - Throws: `CommandError` if the health check runs and fails.
    private func tryNewHealthCheck(
        of setup: ValidatedSetup, replacing oldService: ServiceDefinition, on machine: Installation,
        _ view: ClusterView
    ) throws -> [String] {
        let service = setup.files.service
        let report = view.report(of: setup.id)
        var trial = try machine.healthCheckTrial(of: service, report, arguments)
        trial.knownChecks = [oldService.options.check].compactMap(\.self)
        let hasPeer =
            try report?.command != nil && machine.peerProcess(running: service.options) != nil
        trial.hasPeerEnvironment = hasPeer
        // With `--check-on all`, every machine runs the health check, so a follower can test it
        // too.
        let canTestHere = trial.isServiceRunning || service.options.checkScope == .all
        trial.isServiceRunning = hasPeer && canTestHere
        var lines: [String]
        switch trial.decision {
        case .notNew: return []
        case .skip(let reason):
            lines = ["The new health check is untried, because \(reason)."]
            if !trial.isWaived, !trial.isServiceRunning {
                lines.append(
                    HealthCheckTrial.adviceForDeferredTrial(
                        cluster: machine.paths.name, oldCheck: oldService.options.check))
            }
        case .run:
            if let failure = try machine.runHealthCheck(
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
    )
        throws -> ExitStatus
    {
        let installedState = installation.installedState
        let oldFile = try loadConfiguration()

        // Apply the options to a copy of the files in memory.
        var files = old
        var layout = ClusterFileEditor(old.configuration)
        layout.isSameMachine = { !$0.comparableAddresses.isDisjoint(with: $1.comparableAddresses) }
        files.configuration =
            try layout.text(applying: arguments, installedState.record) ?? old.configuration
        files.service = try old.service.applying(arguments)

        // Check that this machine and the cluster can use the new files.
        let setup = try installation.validate(files)
        let file = setup.configuration
        let service = setup.files.service
        let facts = try installation.readMachineFacts(for: setup)
        let formerID = try installation.ownID(in: oldFile, owner: installedState.owner)
        // An earlier update may still be waiting for a restart of the peer.
        let pending = SetupOutcome(of: formerID, in: oldFile, on: facts, view)
        if file.peers != oldFile.peers,
            let problem = file.file.validationError(against: installedState.record)
        {
            throw CommandError(problem)
        }
        if let path = facts.overridingDropIn,
            try ServiceDefinition(setup.execStart).resolvingUnitAliases != setup.service
        {
            throw CommandError(
                "\(path) overrides the service; rename it to 10-local.conf, and type this again")
        }
        // The validation above assumes that a busy port belongs to the running peer, so a new port
        // needs its own check.
        if let port = file.peer(pending.id)?.address.port,
            let oldPort = oldFile.peer(pending.id)?.address.port,
            port != oldPort, !pending.restartKeys.contains("peers")
        {
            try installation.checkPortIsUsable(port)
        }
        try setup.requireSuitableUnits(except: old.service.resolvingUnitAliases.options.units)
        try setup.checkAddressesAreFree(except: old.service, view)
        let healthCheckLines = try tryNewHealthCheck(
            of: setup, replacing: old.service, on: installation, view)

        // Install the files and reload the peer. In a dry run, the executor changes nothing.
        let outcome = SetupOutcome(installing: setup, over: old, on: facts, view)
        let plan = SetupPlan.updating(to: setup, on: facts)
        try SetupExecutor(installation: installation, context: self).run(plan)

        // Work out the commands that carry the change to the other machines.
        let isServiceNew = service != old.service.resolvingUnitAliases || pending.isServiceOutdated
        let peersToRestart = file.peers.filter { peer in
            guard peer.id != outcome.id else { return outcome.needsRestart }
            let report = view.report(of: peer.id)
            let willRunService = peer.priority != 0
            let runsServiceNow = report?.priority != 0
            let getsNewService = willRunService && isServiceNew
            let changesWitnessRole = willRunService != runsServiceNow
            let awaitsRestart = report?.restartKeys != nil
            let changesAddress = oldFile.peer(peer.id)?.address != peer.address
            return getsNewService || changesWitnessRole || awaitsRestart || changesAddress
        }
        let rollout = Rollout(
            name: installation.paths.name, ownID: outcome.id, view: view, file: file,
            peersNeedingRestart: peersToRestart.map(\.id),
            isCheckWaived: arguments.has(.untriedCheck))

        // Print what has changed, and what is left to do.
        let differences = outcome.isChanged ? outcome.differences : ["Nothing differs."]
        let warnings = isDryRun ? outcome.validationWarnings : outcome.warnings
        var lines = (differences + healthCheckLines + warnings).map(\.printable)
        if isDryRun { lines += plan.preview(installation.paths) }
        if !outcome.wasPeerRunning {
            lines.append("The peer is stopped here; type systemctl start raftd@\(rollout.name)")
        }
        lines += rollout.silentHosts.map {
            "\($0) does not answer, so a restart can cost the majority. When it is back, invite it."
        }
        if !rollout.lostMembers.isEmpty {
            lines.append(
                "There is no majority. Recover only if the silent machines are off, or the service runs twice."
            )
        }
        if outcome.isChanged || outcome.needsRestart || view.membersDifferFromFile {
            lines += [isDryRun ? "You would then type:" : "Next, type:", ""]
            lines += rollout.commands.map { "  \($0)" }
        }
        if isDryRun { lines.append(Self.endOfDryRun) }
        return try printSetupResult(outcome, lines)
    }
}

extension ValidatedSetup {
    /// Throws if a new floating address is already in use, on this machine or on another one.
    ///
    /// Addresses that the cluster itself uses are not checked. These are the addresses in `old`,
    /// and those that the peers report in `view`. The two can differ, because a peer keeps a
    /// removed address until it is restarted.
    fileprivate func checkAddressesAreFree(except old: ServiceDefinition, _ view: ClusterView)
        throws
    {
        let clusterAddresses =
            old.options.addresses.map(\.host)
            + view.reports.compactMap(\.command?.addresses).flatMap {
                $0.split(separator: " ").map(String.init)
            }
        let runsService = service == files.service
        // A witness votes but never runs the service. It may be on another network, where it cannot
        // test the address.
        for address in files.service.options.addresses
        where !clusterAddresses.contains(address.host) {
            guard runsService || address.problem == nil else { continue }
            guard
                let holder = address.isAssignedLocally
                    ? "this machine"
                    : try address.probeForAddressConflict().map({ "another machine (\($0))" })
            else { continue }
            throw CommandError("\(holder) has \(address.host) already")
        }
    }
}

extension Installation {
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
