internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftGuard
internal import RaftPOSIX
internal import RaftResources
internal import RaftWire

extension CommandContext {
    /// Returns the state of the cluster, even if no peer replies.
    func fetchViewForUpdate() throws -> ClusterView {
        let client = try makeClient()
        try client.followLocalRedirects()
        return try client.fetchClusterView(
            until: withDefaultTimeout(.seconds(1)).withFreshDeadline.deadline)
    }

    /// Returns the update that the arguments ask for, if this machine and the cluster can use it.
    ///
    /// Nothing is changed, so an error in the options leaves the machine as it was. `view` is the
    /// state of the cluster before the update.
    func checkUpdate(of old: SharedClusterFiles, on installation: Installation, _ view: ClusterView)
        throws -> ClusterUpdate
    {
        let installedState = installation.installedState
        let oldConfiguration = try loadConfiguration()
        var editor = ClusterFileEditor(old.clusterFileText)
        let moves = try editor.requestedMoves(
            arguments, installedState.record,
            members: installedState.voters + (view.newestMembershipReport?.members ?? []))
        editor.isSameMachine = { !$0.comparableAddresses.isDisjoint(with: $1.comparableAddresses) }
        var files = old
        files.clusterFileText =
            try editor.editedText(applying: arguments, installedState.record, moves: moves)
            ?? old.clusterFileText
        files.service = try old.service.applying(arguments)
        if arguments.has(.floatingAddress) { try files.service.rejectTooManyAddresses() }

        let (addressUpdate, checkableFiles) = try installation.checkAddressChange(
            from: old, to: files, moves: moves, otherArguments: arguments.changedSettings, view)
        let setup = try installation.validateSetup(files, checking: checkableFiles)
        var update = try ClusterUpdate(from: old, to: setup, on: installation, view)
        update.addressUpdate = addressUpdate
        update.isCheckWaived = arguments.has(.untriedCheck)
        try setup.checkServiceIsNotOverridden(on: update.facts)
        let formerID = update.earlierOutcome.id
        try MissedChangeCheck(
            files: old, newFiles: setup.files, installedState: installedState, ownID: formerID,
            view: viewDespiteOtherKeys(view, of: oldConfiguration, ownID: formerID)
        ).run(naming: oldConfiguration)
        try setup.checkMembershipChange(from: oldConfiguration, installedState)
        try installation.checkNewPort(
            in: setup.configuration, replacing: oldConfiguration, update.earlierOutcome)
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
        update.healthCheckLines = try tryNewHealthCheck(
            of: setup, replacing: old.service, on: installation, view)
        return update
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
            lines = ["The new health check has passed on this machine."]
        }
        return lines + [service.healthCheckScopeNotice].compactMap(\.self)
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
