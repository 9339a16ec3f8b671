internal import RaftAuthentication
internal import RaftCommandLine
internal import RaftPOSIX
package import Raft
package import RaftConfiguration
internal import RaftServer
internal import RaftStorage
internal import RaftStore

/// One peer on a real machine: opens the disk, the sockets and the guard, and runs the event loop.
///
/// A `RaftServer` makes all decisions.
package struct Daemon: ~Copyable {
    private let id: NodeID
    private let configuration: ClusterConfiguration
    private let options: DaemonOptions
    private let keys: KeySettings?
    private var storage: Storage
    private let signals: SignalPipe

    /// Locks the data directory and reads the peer's state; the peer does not listen yet.
    ///
    /// - Throws: the first problem that keeps the peer from starting.
    init(
        _ id: NodeID, of configuration: ClusterConfiguration, _ options: DaemonOptions
    ) throws(DaemonFailure) {
        // Signals that arrive during the start wait here for the event loop.
        let signals = try DaemonFailure.calling { () throws(SystemError) in
            SignalPipe.ignoreBrokenPipes()
            return try SignalPipe(
                [.terminate, .interrupt, .hangUp, .user1, .user2, .childChanged])
        }
        // No other process may read the keys from this one's memory. And after a crash, systemd
        // lets the guard finish only if there is no core dump.
        if options.keyFile != nil || ServiceManager.isListening {
            try DaemonFailure.calling(ThisProcess.forbidCoreDumps)
        }
        let keys = try Self.readKeys(options.keyFile, configuration.unsigned)
        let owner = Owner(cluster: configuration.cluster, id: id)
        let storage = try Self.open(options.directory, owner, alone: configuration.peers.count == 1)
        self.id = id
        self.configuration = configuration
        self.options = options
        self.keys = keys
        self.storage = storage
        self.signals = signals
    }

    private static func readKeys(
        _ path: String?, _ unsigned: UnsignedPolicy
    ) throws(DaemonFailure) -> KeySettings? {
        guard let path else { return nil }
        do throws(ConfigurationError) {
            return KeySettings(try KeyFile.load(path), unsigned: unsigned)
        } catch {
            throw .keys(error)
        }
    }

    /// Opens the data directory; a peer that is alone has nobody to replace a damaged log.
    private static func open(
        _ directory: String, _ owner: Owner, alone: Bool
    ) throws(DaemonFailure) -> Storage {
        do throws(StorageError) {
            // After a kill, the old guard keeps the lock until the command has ended.
            return try Self.retrying(for: .seconds(2)) { error in
                if case .locked = error { true } else { false }
            } _: { () throws(StorageError) in
                try Storage.open(directory, of: owner, in: LocalFiles(), keepingDamagedLog: !alone)
            }
        } catch {
            throw .storage(error)
        }
    }

    private static func bind(to place: ListeningPlace) throws(DaemonFailure) -> PeerSockets {
        // The wildcard address is bound first and alone, so that the system refuses it if another
        // process has the port at any address.
        let first = place.shown[0]
        return PeerSockets(try bind(to: first), and: place.addresses.filter { $0 != first })
    }

    private static func bind(to address: SocketAddress) throws(DaemonFailure) -> UDPSocket {
        do throws(SystemError) {
            // After a kill, the old guard keeps the address until it has sent the will.
            return try Self.retrying(for: .milliseconds(500)) { error in
                error.number == .addressInUse
            } _: { () throws(SystemError) in
                try UDPSocket(boundTo: address)
            }
        } catch {
            throw .system(error)
        }
    }

    /// Repeats a call that fails because another process still holds the lock or the address.
    private static func retrying<Success: ~Copyable, Failure: Error>(
        for patience: Duration, while isHeld: (Failure) -> Bool,
        _ body: () throws(Failure) -> Success
    ) throws(Failure) -> Success {
        let limit = Instant.now + patience
        while true {
            do throws(Failure) {
                return try body()
            } catch {
                guard isHeld(error), Instant.now < limit else { throw error }
                Poll.pause(for: .milliseconds(5))
            }
        }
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
    ) throws(DaemonFailure) -> CInt {
        var place: ListeningPlace?
        while true {
            do throws(DaemonFailure) {
                return try Daemon(id, of: configuration, options).run(at: place)
            } catch {
                guard case .moved(let addresses) = error else { throw error }
                place = ListeningPlace(addresses)
            }
        }
    }

    /// Runs until the peer is stopped, or has to listen at another address.
    ///
    /// - Parameter place: Where to listen; `nil` to find that out first.
    /// - Returns: The status to exit with.
    /// - Throws: ``DaemonFailure/moved(to:)`` if the peer has to listen at another address; any
    ///   other error means that the disk or a system call failed for good.
    consuming func run(at place: ListeningPlace? = nil) throws(DaemonFailure) -> CInt {
        guard let own = configuration.peer(id) else {
            preconditionFailure("peer \(id) is one of the configured ones")
        }
        guard let found = try findPlace(place) else { return 0 }
        let environment = Environment.forCommands(of: own, in: configuration)
        let sockets = try Self.bind(to: found.place)
        // Clean up after the bind: until this peer has the address, the command of an earlier run
        // may still be running. And before the loop: this peer cannot lead until it is done.
        let cleanup = options.guarding.cleanUp(in: environment, until: signals)
        guard cleanup != .stopped else { return 0 }
        let storeDoor = StoreDoor(
            for: options.guarding, lock: storage.lockDescriptor, in: options.directory)
        let settings = settings()
        var generator = SystemRandomNumberGenerator()
        var loop = EventLoop(
            RaftServer(
                settings, restoring: storage.state, log: storage.log, snapshot: storage.snapshot,
                machine: Store(), reaching: found.place.family, at: .now, using: &generator))
        let shown = ListeningPlace(sockets.addresses).shown
        let startup = Startup(
            at: shown[0], and: Array(shown.dropFirst()), repairs: storage.repairs.map { "\($0)" },
            warnings: options.warnings + found.problems + storeDoor.problems,
            commandProblem: options.commandProblem, cleanupProblem: cleanup.problem)
        let (guarding, number, lock) = (
            options.guarding, sockets.descriptors[0], storage.lockDescriptor
        )
        let announced = storeDoor.announced(in: environment)
        let guardDoor = try DaemonFailure.calling { () throws(SystemError) in
            try GuardDoor(guarding, environment: announced, socket: number, lock: lock)
        }
        var machine = LocalMachine(
            sockets: sockets, signals: signals, disk: try Disk(storage), guardDoor: guardDoor,
            hook: Hook(command: options.onChange, environment: environment),
            lookups: NameLookups(configuration),
            files: SettingsFiles(configuration: configuration, options: options),
            log: LogWriter(
                cluster: configuration.cluster, peer: id,
                level: options.logLevel(under: configuration), format: options.logFormat),
            addresses: AddressWatch(
                id: id, configuration: configuration, listening: options.listening,
                place: found.place),
            storeDoor: storeDoor)
        loop.add(.started(startup))
        return try machine.run(&loop, using: &generator)
    }

    /// Finds out where to listen; `nil` if the peer is asked to stop meanwhile.
    private func findPlace(
        _ known: ListeningPlace?
    ) throws(DaemonFailure) -> AddressSearch.Outcome? {
        if let known { return AddressSearch.Outcome(place: known, problems: []) }
        var search = try DaemonFailure.calling { () throws(SystemError) in
            try AddressSearch(id, of: configuration, listening: options.listening)
        }
        return try search.wait(signals)
    }

    private func settings() -> ServerSettings {
        var settings = ServerSettings(
            cluster: configuration.cluster, id: id,
            peers: configuration.peers.map { peer in
                let address = SocketAddress(host: peer.address.host, port: peer.address.port)
                return ServerSettings.Peer(
                    id: peer.id, address: "\(peer.address)", endpoint: address,
                    priority: peer.priority)
            }, timing: configuration.timing, isPreempting: configuration.isPreempting,
            isDrained: storage.isDrained, keys: keys,
            command: options.command, hasHook: options.onChange != nil, version: options.version)
        settings.memory = storage.memory
        settings.promiseSpan = storage.promiseSpan
        settings.logDamage = storage.damage?.problem
        return settings
    }
}

extension DaemonOptions {
    /// The command as the server needs to know it; `nil` if there is none.
    fileprivate var command: CommandSettings? {
        guarding.command.first.map {
            CommandSettings(name: $0.printable, exitPolicy: exitPolicy, plan: guarding.plan)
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
        // The service manager waits for `raftd`, so the command must not report in its place.
        environment["NOTIFY_SOCKET"] = nil
        return environment
    }
}
