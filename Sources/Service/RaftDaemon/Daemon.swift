internal import RaftAuthentication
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

/// One peer on a real machine: opens the disk, the sockets and the guard, and runs the event loop.
///
/// A `ServiceServer` makes all decisions.
package struct Daemon: ~Copyable {
    private var files: PeerFiles
    private let options: DaemonOptions
    private let signals: SignalPipe

    /// Locks the data directory and reads the peer's state; the peer does not listen yet.
    ///
    /// - Throws: the first problem that keeps the peer from starting.
    init(
        _ id: NodeID, of configuration: ClusterConfiguration, _ options: DaemonOptions
    ) throws(HostFailure) {
        // Signals that arrive during the start wait here for the event loop.
        let signals = try HostFailure.calling { () throws(SystemError) in
            SignalPipe.ignoreBrokenPipes()
            return try SignalPipe(
                [.terminate, .interrupt, .hangUp, .user1, .user2, .childChanged], despiteNohup: true
            )
        }
        // No other process may read the keys from this one's memory. And after a crash, systemd
        // lets the guard finish only if there is no core dump.
        if options.keyFile != nil || ServiceManager.isListening {
            try HostFailure.calling(ThisProcess.forbidCoreDumps)
        }
        // After a kill, the old guard keeps the lock until the command has ended.
        let files = try PeerFiles(
            id, of: configuration, directory: options.directory,
            keys: PeerFiles.keys(in: options.keyFile),
            patience: .seconds(2))
        self.files = files
        self.options = options
        self.signals = signals
    }

    /// Runs a peer until SIGTERM or SIGINT; a leader hands off first.
    ///
    /// - Precondition: the peer is one of those in the configuration.
    /// - Returns: The status to exit with: 0, or the command's under the exit policy `exit`.
    /// - Throws: if the disk or a system call failed for good.
    package static func run(
        _ id: NodeID, of configuration: ClusterConfiguration, _ options: DaemonOptions,
        holding resources: HeldResources = HeldResources()
    ) throws(HostFailure) -> CInt {
        try Daemon(id, of: configuration, options).run(holding: resources)
    }

    /// Runs until the peer is stopped, and returns the status to exit with.
    ///
    /// - Throws: if the disk or a system call failed for good.
    consuming func run(holding resources: HeldResources = HeldResources()) throws(HostFailure)
        -> CInt
    {
        let id = files.id
        let configuration = files.configuration
        let options = options
        guard let own = configuration.peer(id) else {
            preconditionFailure("peer \(id) is one of the configured ones")
        }
        // After a kill, the old guard keeps the address until it has sent the will.
        guard
            let binding = try Binding.bind(
                files, listening: options.listening, patience: .milliseconds(500),
                unless: { signals.asksToStop() })
        else { return 0 }
        let environment = Environment.forCommands(of: own, in: configuration)
        // Clean up after the bind: until this peer has the address, the command of an earlier run
        // may still be running. And before the loop: this peer cannot lead until it is done.
        do {
            try resources.clear(grace: options.guarding.plan.plannedGrace, until: signals)
        } catch {
            throw .system(error)
        }
        if resources.units != nil, signals.asksToStop() { return 0 }
        let cleanup = options.guarding.cleanUp(in: environment, until: signals)
        guard cleanup != .stopped else { return 0 }
        let number = binding.sockets.descriptors[0]
        let lock = files.storage.lockDescriptor
        let storeDoor = StoreDoor(for: options.guarding, lock: lock, in: options.directory)
        var settings = files.settings
        var generator = SystemGenerator()
        settings.version = options.version
        var loop = EventLoop(
            ServiceServer(
                settings, command: options.command, hasHook: options.onChange != nil,
                restoring: files.storage.state, log: files.storage.log,
                snapshot: files.storage.snapshot, machine: Store(), reaching: binding.place.family,
                at: .now, using: &generator))
        loop.add(
            .started(files.startup(at: binding, warnings: options.warnings + storeDoor.problems)))
        loop.add([
            .prepared(commandProblem: options.commandProblem, cleanupProblem: cleanup.problem)
        ])
        var network = try HostFailure.calling { () throws(SystemError) in
            try NetworkWatch(options.guarding.addresses)
        }
        loop.add(network.look())
        let announced = storeDoor.announced(in: environment)
        let guardDoor = try HostFailure.calling { () throws(SystemError) in
            try GuardDoor(
                options.guarding, environment: announced, socket: number, lock: lock,
                resources: resources)
        }
        var machine = LocalMachine(
            doors: try files.open(with: binding), signals: signals, guardDoor: guardDoor,
            hook: Hook(
                command: options.onChange, environment: environment,
                dropsNetworkRights: !options.guarding.addresses.isEmpty),
            files: SettingsFiles(id: id, configuration: configuration, options: options),
            log: LogWriter(
                cluster: configuration.cluster, peer: id,
                level: options.logLevel(under: configuration), format: options.logFormat),
            storeDoor: storeDoor, network: network)
        machine.service = ServiceWatch(
            program: options.guarding.command.first, units: options.guarding.units.map(\.name),
            cluster: configuration.cluster)
        if options.watchesConfiguration {
            machine.reader = SettingsReader(
                watching: SettingsFiles.Contents(
                    configuration: .usable(configuration.asListed),
                    keys: settings.keys.map { .usable($0.ring) }))
        }
        return try machine.run(&loop, using: &generator)
    }
}

extension DaemonOptions {
    /// The command as the server needs to know it; `nil` if there is none.
    fileprivate var command: CommandSettings? {
        guard guarding.hasService else { return nil }
        let addresses = guarding.addresses.map(\.host)
        let names = guarding.units.isEmpty ? addresses : guarding.units.map { "\($0.name)" }
        var command = CommandSettings(
            name: guarding.command.first?.printable ?? names.joined(separator: " + "),
            exitPolicy: exitPolicy, plan: guarding.plan, isStandby: isStandby)
        if guarding.units.count == 1 { command.unit = guarding.units[0].name.stem }
        command.mayEscape = !guarding.command.isEmpty && ThisProcess.mayStartUnkillable
        command.addresses = addresses
        command.checkScope = checkScope
        return command
    }

    /// Why the command cannot be started, as far as this can be checked without starting it.
    fileprivate var commandProblem: String? {
        guarding.command.first.flatMap { Launch.problem(ofProgram: $0) }
    }
}

extension Environment {
    /// The environment of every command that this peer starts.
    fileprivate static func forCommands(
        of peer: ClusterConfiguration.Peer, in configuration: ClusterConfiguration
    ) -> Environment {
        var environment = inherited
        environment["RAFT_CLUSTER"] = configuration.cluster
        environment["RAFT_ID"] = "\(peer.id)"
        environment["RAFT_LEADER_ADDRESS"] = "\(peer.address)"
        // If another `raftd` has started this one, the variable names the other's socket.
        environment["RAFT_SOCKET"] = nil
        environment["RAFT_STANDBY"] = nil
        // The service manager waits for `raftd`, so the command must not report in its place.
        for name in ["NOTIFY_SOCKET", "WATCHDOG_PID", "WATCHDOG_USEC"] { environment[name] = nil }
        return environment
    }
}

extension SignalPipe {
    /// Whether SIGTERM or SIGINT has arrived; the signals stay in the pipe for the event loop.
    func asksToStop() -> Bool { hasCome(.terminate) || hasCome(.interrupt) }
}
