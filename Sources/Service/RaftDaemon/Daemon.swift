internal import RaftCommandLine
internal import RaftPOSIX
package import Raft
package import RaftConfiguration
package import RaftHost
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
                [.terminate, .interrupt, .hangUp, .user1, .user2, .childChanged])
        }
        // No other process may read the keys from this one's memory. And after a crash, systemd
        // lets the guard finish only if there is no core dump.
        if options.keyFile != nil || ServiceManager.isListening {
            try HostFailure.calling(ThisProcess.forbidCoreDumps)
        }
        // After a kill, the old guard keeps the lock until the command has ended.
        let files = try PeerFiles(
            id, of: configuration, directory: options.directory, keyFile: options.keyFile,
            patience: .seconds(2))
        self.files = files
        self.options = options
        self.signals = signals
    }

    /// Runs a peer until SIGTERM or SIGINT; a leader hands off first.
    ///
    /// If the machine's address changes, the peer starts again in this process, at the new address.
    ///
    /// - Precondition: the peer is one of those in the configuration.
    /// - Returns: The status to exit with: 0, or the command's under the exit policy `exit`.
    /// - Throws: if the disk or a system call failed for good.
    package static func run(
        _ id: NodeID, of configuration: ClusterConfiguration, _ options: DaemonOptions
    ) throws(HostFailure) -> CInt {
        var (place, configuration) = (ListeningPlace?.none, configuration)
        while true {
            do throws(HostFailure) {
                return try Daemon(id, of: configuration, options).run(at: place)
            } catch {
                guard case .moved(let addresses) = error else { throw error }
                place = ListeningPlace(addresses)
                // The peer may have reloaded its file, and must not go back to the old one.
                let newest = options.configurationPath.flatMap {
                    try? ClusterConfiguration.load($0)
                }
                if let newest, newest.peer(id) != nil,
                    configuration.keysToRestart(id, for: newest).isEmpty
                {
                    configuration = newest
                }
            }
        }
    }

    /// Runs until the peer is stopped, or has to listen at another address.
    ///
    /// - Parameter place: Where to listen; `nil` to find that out first.
    /// - Returns: The status to exit with.
    /// - Throws: ``HostFailure/moved(to:)`` if the peer has to listen at another address; any
    ///   other error means that the disk or a system call failed for good.
    consuming func run(at place: ListeningPlace? = nil) throws(HostFailure) -> CInt {
        let (id, configuration, options) = (files.id, files.configuration, options)
        guard let own = configuration.peer(id) else {
            preconditionFailure("peer \(id) is one of the configured ones")
        }
        // After a kill, the old guard keeps the address until it has sent the will.
        guard
            let binding = try Binding.bind(
                files, listening: options.listening, at: place, patience: .milliseconds(500),
                unless: { signals.asksToStop() })
        else { return 0 }
        let environment = Environment.forCommands(of: own, in: configuration)
        // Clean up after the bind: until this peer has the address, the command of an earlier run
        // may still be running. And before the loop: this peer cannot lead until it is done.
        let cleanup = options.guarding.cleanUp(in: environment, until: signals)
        guard cleanup != .stopped else { return 0 }
        let (number, lock) = (binding.sockets.descriptors[0], files.storage.lockDescriptor)
        let storeDoor = StoreDoor(for: options.guarding, lock: lock, in: options.directory)
        var (settings, generator) = (files.settings, SystemGenerator())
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
        let announced = storeDoor.announced(in: environment)
        let guardDoor = try HostFailure.calling { () throws(SystemError) in
            try GuardDoor(options.guarding, environment: announced, socket: number, lock: lock)
        }
        var machine = LocalMachine(
            doors: try files.open(with: binding), signals: signals, guardDoor: guardDoor,
            hook: Hook(command: options.onChange, environment: environment),
            files: SettingsFiles(id: id, configuration: configuration, options: options),
            log: LogWriter(
                cluster: configuration.cluster, peer: id,
                level: options.logLevel(under: configuration), format: options.logFormat),
            storeDoor: storeDoor)
        if options.watchesConfiguration, let path = options.configurationPath {
            machine.watch = ConfigurationWatch(path, from: configuration)
        }
        return try machine.run(&loop, using: &generator)
    }
}

extension DaemonOptions {
    /// The command as the server needs to know it; `nil` if there is none.
    fileprivate var command: CommandSettings? {
        guarding.command.first.map {
            CommandSettings(
                name: $0.printable, exitPolicy: exitPolicy, plan: guarding.plan,
                isStandby: isStandby)
        }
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
        environment["NOTIFY_SOCKET"] = nil
        return environment
    }
}

extension SignalPipe {
    /// Whether SIGTERM or SIGINT has arrived; the signals stay in the pipe for the event loop.
    func asksToStop() -> Bool { hasCome(.terminate) || hasCome(.interrupt) }
}
