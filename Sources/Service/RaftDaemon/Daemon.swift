internal import RaftCommandLine
internal import RaftPOSIX
package import Raft
package import RaftConfiguration
package import RaftHost
internal import RaftGuard
internal import RaftResources
internal import RaftServer
internal import RaftService
internal import RaftStorage
internal import RaftStore

/// Runs one peer of `raftd` on a real machine, from start-up to exit.
///
/// The daemon makes no decisions of its own. It opens everything that a `ServiceServer` needs, and
/// then runs that server in an event loop. The order of the start-up matters, because processes of
/// an earlier run may still exist:
///
/// 1. Lock the data directory, and read the saved state.
/// 2. Ask whether this machine is a clone, and bind the peer's sockets.
/// 3. Remove any floating addresses and stop any systemd units that this machine has without a
///    lease, and run the `--cleanup` command.
/// 4. Start the guard, a separate process that runs the user's service and stops it before the
///    leader's lease ends, even if `raftd` hangs or dies.
/// 5. Run the event loop, with a `LocalDaemonHost` that performs all I/O.
package struct Daemon: ~Copyable {
    private var files: PeerFiles
    private let options: DaemonOptions
    private let signals: SignalPipe

    /// Locks the data directory and reads the peer's state, without opening any sockets yet.
    ///
    /// - Throws: The first problem that keeps the peer from starting.
    init(
        _ id: NodeID, of configuration: ClusterConfiguration, _ options: DaemonOptions
    ) throws(HostFailure) {
        // Signals that arrive during start-up stay in this pipe until the event loop reads them.
        let signals = try HostFailure.wrappingSystemError { () throws(SystemError) in
            SignalPipe.ignoreBrokenPipes()
            return try SignalPipe(
                [.terminate, .interrupt, .hangUp, .user1, .user2, .childChanged],
                despiteNohup: true, untilExit: true)
        }
        // Core dumps are disabled for two reasons. Other processes must not read the keys from this
        // process's memory, and after a crash systemd lets the guard finish only if no core was
        // dumped.
        if options.keyFile != nil || ServiceManager.isListening {
            try HostFailure.wrappingSystemError(ThisProcess.forbidCoreDumps)
        }
        // If an earlier `raftd` was killed, its guard keeps the lock until the service has ended.
        var files = try PeerFiles(
            id, of: configuration, directory: options.directory,
            keys: PeerFiles.loadKeys(from: options.keyFile),
            lockTimeout: .seconds(2))
        files.floatingHosts = options.floatingHosts
        self.files = files
        self.options = options
        self.signals = signals
    }

    /// Runs a peer until it receives SIGTERM or SIGINT.
    ///
    /// A leader hands over to another peer before it stops.
    ///
    /// - Precondition: The configuration contains a peer with this id.
    /// - Returns: The exit status for `raftd`. It is 0, unless the exit policy is `exit`, which
    ///   passes on the status of the service's command.
    /// - Throws: `HostFailure` if the disk or a system call fails permanently.
    package static func run(
        _ id: NodeID, of configuration: ClusterConfiguration, _ options: DaemonOptions,
        holding resources: LeaderResources = LeaderResources()
    ) throws(HostFailure) -> CInt {
        try Daemon(id, of: configuration, options).run(holding: resources)
    }

    /// Completes the start-up, runs the peer until it is stopped, and returns the exit status.
    ///
    /// - Throws: `HostFailure` if the disk or a system call fails permanently.
    consuming func run(holding resources: LeaderResources = LeaderResources()) throws(HostFailure)
        -> CInt
    {
        let id = files.id
        let configuration = files.configuration
        let options = options
        guard let ownPeer = configuration.peer(id) else {
            preconditionFailure("peer \(id) is one of the configured ones")
        }
        let cloneWatch = try CloneWatch(
            files, listedAt: ownPeer.address, directory: options.directory)
        // If an earlier `raftd` was killed, its guard keeps the port until it has told the other
        // peers about that death.
        guard
            let binding = try BoundSockets.bindSockets(
                files, listening: options.listenAddress, timeout: .milliseconds(500),
                unless: { signals.hasStopSignal() })
        else { return 0 }
        try cloneWatch.checkThatPeerMayVote(in: configuration, at: binding.listenAddresses)
        FailedStartMarker(in: options.directory).remove()
        let environment = Environment.childProcessEnvironment(of: ownPeer, in: configuration)
        // The cleanup must come after the bind, because the service of an earlier run may be
        // running until this peer has the port. It must come before the event loop, because this
        // peer must not lead until the cleanup is done.
        do {
            for watch in resources.containers { try watch.startThread(cleaningUpIn: environment) }
            try resources.releaseAtStartup(
                grace: options.guardOptions.plan.plannedGrace, interruptedBy: signals)
        } catch {
            throw .system(error)
        }
        if resources.units != nil, signals.hasStopSignal() { return 0 }
        let cleanup = options.guardOptions.runStartupCleanup(
            in: environment, interruptedBy: signals)
        guard cleanup != .stopped else { return 0 }
        let socketDescriptor = binding.sockets.descriptors[0]
        let lock = files.storage.lockDescriptor
        let storeDriver = StoreSocketDriver(
            for: options.guardOptions, lock: lock, in: options.directory)
        var settings = files.settings
        var generator = SystemGenerator()
        settings.version = options.version
        settings.newClusterID = FirstStartMarker(cluster: configuration.cluster).take()
        settings.history = HistoryFile(in: options.directory).read()
        var loop = EventLoop(
            ServiceServer(
                settings, command: options.commandSettings, hasHook: options.onChange != nil,
                serviceDigest: options.serviceDigest,
                restoring: files.storage.state, log: files.storage.log,
                snapshot: files.storage.snapshot, machine: Store(),
                reaching: binding.listenAddresses.family,
                at: .now, using: &generator))
        loop.add(.wallClock(since1970: WallClock.date))
        let warnings = options.warnings + storeDriver.problems
        loop.add(.started(files.startupReport(for: binding, warnings: warnings)))
        loop.add([
            .prepared(commandProblem: options.commandProblem, cleanupProblem: cleanup.problem)
        ])
        var network = try HostFailure.wrappingSystemError { () throws(SystemError) in
            try NetworkInterfaceWatch(options.guardOptions.addresses)
        }
        loop.add(network.checkAtStartup())
        let guardEnvironment = storeDriver.guardEnvironment(from: environment)
        let guardDriver = try HostFailure.wrappingSystemError { () throws(SystemError) in
            try GuardDriver(
                options.guardOptions, environment: guardEnvironment, socket: socketDescriptor,
                lock: lock, resources: resources)
        }
        var host = LocalDaemonHost(
            peerIO: try files.makeIO(with: binding), signals: signals, guardDriver: guardDriver,
            hook: LeaderChangeHook(
                command: options.onChange, environment: environment,
                dropsNetworkRights: !options.guardOptions.addresses.isEmpty),
            settingsFiles: SettingsFiles(id: id, configuration: configuration, options: options),
            log: LogWriter(
                cluster: configuration.cluster, peer: id,
                level: options.logLevel(under: configuration), format: options.logFormat,
                copyPath: options.logCopyPath),
            storeDriver: storeDriver, networkWatch: network, cloneWatch: cloneWatch)
        host.serviceWatch = ServiceStartabilityWatch(options, cluster: configuration.cluster)
        if options.watchesConfiguration {
            host.settingsReader = SettingsReader(
                watching: SettingsFiles.Contents(
                    configuration: .usable(configuration.withoutAddedPeers),
                    keys: settings.keys.map { .usable($0.ring) }))
        }
        if let path = options.cutFilePath { host.peerIO.sockets.obeyCutFile(at: path, as: id) }
        host.reloadOutcomeFile = .ofThisUnit
        host.reloadOutcomeFile?.write(.init(readAt: .zero, isAccepted: true))
        host.historyWriter = HistoryWriter(in: options.directory)
        defer { host.historyWriter?.finish(with: loop.server.peer.historyToSave(at: .now)) }
        return try host.runUntilServerStops(&loop, using: &generator)
    }
}

extension DaemonOptions {
    /// The server's settings for the service that runs on the leader.
    ///
    /// The value is `nil` if the peer has no service.
    fileprivate var commandSettings: CommandSettings? {
        guard guardOptions.hasService else { return nil }
        let addresses = guardOptions.addresses.map(\.host)
        let names = guardOptions.units.isEmpty ? addresses : guardOptions.units.map { "\($0.name)" }
        var command = CommandSettings(
            name: guardOptions.command.first?.printable ?? names.joined(separator: " + "),
            exitPolicy: exitPolicy, plan: guardOptions.plan, isStandby: isStandby)
        if guardOptions.units.count == 1 { command.unit = guardOptions.units[0].name.stem }
        command.mayEscape = !guardOptions.command.isEmpty && ThisProcess.mayStartUnkillableChildren
        command.addresses = addresses
        command.ipv6AddressCount = guardOptions.addresses.count { $0.address.family == .ipv6 }
        command.checkScope = checkScope
        return command
    }

    /// This peer's processes as the health check sees them, or `nil` if there is no check.
    var processesSeenByCheck: PeerProcesses? {
        guardOptions.check.map {
            PeerProcesses(
                check: $0, user: ProcessID.isRoot ? "root" : Environment.inherited["USER"] ?? "",
                daemon: ThisProcess.commandLine, guard: [GuardProcess.name] + guardOptions.arguments
            )
        }
    }

    /// The check, the hook and the cleanup, or `nil` if none of them runs as root.
    var rootScripts: RootScripts? {
        let commands = [guardOptions.check, onChange, guardOptions.cleanup].compactMap(\.self)
        guard ProcessID.isRoot, !commands.isEmpty else { return nil }
        return RootScripts(
            commands, directory: FileUtilities.realPath("."),
            environment: Environment.inherited.entries)
    }

    /// The reason why the service's command cannot be started, such as a missing executable.
    ///
    /// The value is `nil` if there is no command, or if no problem can be found without starting
    /// it.
    fileprivate var commandProblem: String? {
        guardOptions.command.first.flatMap { LaunchConfiguration.launchProblem(ofProgram: $0) }
    }
}

extension Environment {
    /// Returns the environment for all commands that the peer starts, with variables that identify
    /// the peer and its cluster.
    fileprivate static func childProcessEnvironment(
        of peer: ClusterConfiguration.Peer, in configuration: ClusterConfiguration
    ) -> Environment {
        var environment = inherited
        environment["RAFT_CLUSTER"] = configuration.cluster
        environment["RAFT_ID"] = "\(peer.id)"
        environment["RAFT_LEADER_ADDRESS"] = "\(peer.address)"
        // If another `raftd` started this process, the inherited variables refer to that `raftd`.
        environment["RAFT_SOCKET"] = nil
        environment["RAFT_STANDBY"] = nil
        // systemd expects notifications from `raftd`, so a command must not send them in its place.
        for name in ["NOTIFY_SOCKET", "WATCHDOG_PID", "WATCHDOG_USEC"] { environment[name] = nil }
        return environment
    }
}

extension SignalPipe {
    /// Returns whether SIGTERM or SIGINT has arrived.
    ///
    /// The signals stay in the pipe, so the event loop still receives them.
    func hasStopSignal() -> Bool { isPending(.terminate) || isPending(.interrupt) }
}
