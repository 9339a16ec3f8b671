internal import RaftPOSIX
internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftService
internal import RaftStore
internal import RaftStoreHTTP

/// Manages the Unix socket through which the user's service accesses the replicated key-value
/// store.
///
/// Each term in which this peer leads gets its own socket, so a process from an earlier term cannot
/// change the store. The socket is created before the service starts, and is closed when the peer
/// stops leading. The service finds the path in `RAFT_SOCKET`.
///
/// A standby is a command that starts without the lease in order to warm up. It has no term yet, so
/// each run of a standby gets its own socket instead. That socket is closed when the run ends or
/// the peer stops leading.
///
/// This type decides when a socket has to exist, and recreates it if its file is deleted.
/// `StoreSocket` serves the clients.
struct StoreSocketDriver {
    /// The period for which a store socket exists: one term as leader, or one run of a standby
    /// command.
    enum SocketLifetime: Hashable {
        case leadership(Term)
        case standby(run: UInt64)

        /// The file name of the socket, such as `7` for term 7 or `s2` for the second standby run.
        var name: String {
            switch self {
            case .leadership(let term): "\(term)"
            case .standby(let run): "s\(run)"
            }
        }

        fileprivate var httpHandler: StoreHTTPHandler {
            switch self {
            case .leadership(let term): StoreHTTPHandler(in: term)
            case .standby(let run): StoreHTTPHandler(standby: run)
            }
        }
    }

    /// The directory in which the sockets are created.
    ///
    /// The value is `nil` if no command needs a socket, or if no suitable directory was found.
    private let directory: SocketDirectory?

    /// The warnings to log about the store's socket.
    ///
    /// There is one if no directory for the socket could be found, and none otherwise.
    let problems: [String]

    private var socket: StoreSocket?

    /// The socket that should currently exist, and the time of the next check for its file.
    ///
    /// The value is `nil` if no socket is needed.
    private var neededSocket: (lifetime: SocketLifetime, nextCheck: Instant)?

    /// Whether the most recent attempt to create the socket failed.
    private var hasFailed = false

    /// How often to check that the socket's file still exists, since cleanup jobs delete old files
    /// from `/tmp`.
    ///
    /// The event loop does not wake up for this check, because a leader wakes up for every
    /// heartbeat anyway.
    private static let checkInterval = Duration.milliseconds(200)

    /// Chooses a directory for the sockets, if the service has a command or a health check that
    /// could use them.
    ///
    /// The data directory is the last resort, because its path may be too long for a socket address
    /// and other users cannot traverse it.
    ///
    /// - Parameters:
    ///   - options: The description of the service.
    ///   - lock: An open descriptor of the data directory, from which a unique directory name is
    ///     derived.
    ///   - dataDirectory: The path of the data directory.
    init(for options: GuardOptions, lock: CInt, in dataDirectory: String) {
        let hasHealthCheck = options.hasService && options.check != nil
        guard !options.command.isEmpty || hasHealthCheck else {
            directory = nil
            problems = []
            return
        }
        // systemd separates the directories of a service with colons.
        let runtimeDirectory = Environment.inherited["RUNTIME_DIRECTORY"]?.split(separator: ":")
            .first
        directory = SocketDirectory(
            named: SocketDirectory.uniqueName(for: lock, program: "raftd"),
            in: (runtimeDirectory.map { [String($0)] } ?? []) + ["/run", "/tmp", dataDirectory])
        let problem = "cannot create a socket in /run or /tmp, so the command has no RAFT_SOCKET"
        problems = directory == nil ? [problem] : []
    }

    /// Returns the environment for the guard process, in which `RAFT_SOCKET` names the directory of
    /// the sockets.
    ///
    /// The guard appends the name of the current socket before it starts the service's command.
    func guardEnvironment(from environment: Environment) -> Environment {
        var environment = environment
        environment["RAFT_SOCKET"] = directory?.path
        // This lets `raftctl` notice if the service has pointed `RAFT_CONFIG` at another cluster.
        environment["RAFT_SOCKET_CONFIG"] = environment["RAFT_CONFIG"] ?? ""
        // A service with its own `RuntimeDirectory=` does not expect that of `raftd` in the list
        // too.
        let serviceDirectories = environment["RUNTIME_DIRECTORY"]?.split(separator: ":")
            .filter { !$0.hasPrefix("/run/raft/") }
        if let serviceDirectories, !serviceDirectories.isEmpty {
            environment["RUNTIME_DIRECTORY"] = serviceDirectories.joined(separator: ":")
        }
        return environment
    }

    /// The descriptor that becomes readable when a client needs attention, or `nil` if no socket is
    /// open.
    var descriptor: CInt? { socket?.descriptor }

    /// The latest time at which `receiveRequests(from:isCommand:)` must be called, even if no
    /// client sends anything.
    var deadline: Instant? { socket?.deadline }

    /// Opens the store's socket if `orders` tell the guard process to start the service.
    ///
    /// This method also recreates the current socket if its file was deleted.
    ///
    /// - Returns: An input that tells the server if the socket has been restored or could not be
    ///   created. Repeated failures are reported only once.
    mutating func openIfNeeded(for orders: [GuardOrder], at now: Instant) -> [ServiceInput] {
        for lifetime in orders.compactMap(\.neededSocketLifetime) {
            if neededSocket?.lifetime != lifetime { closeSocket() }
            neededSocket = (lifetime, now)
        }
        guard let directory, let (lifetime, nextCheck) = neededSocket, now >= nextCheck else {
            return []
        }
        neededSocket = (lifetime, now + Self.checkInterval)
        let path = "\(directory.path)/\(lifetime.name)"
        var isSocketFileMissing: Bool { socket != nil && !FileUtilities.exists(path) }
        let needsRestoring = hasFailed || !directory.isIntact || isSocketFileMissing
        guard socket == nil || needsRestoring else { return [] }
        do throws(SystemError) {
            try directory.recreateIfMissing()
            try socket?.recreateSocketFile()
            if socket == nil { socket = try StoreSocket(at: path, lifetime.httpHandler) }
            hasFailed = false
            return needsRestoring ? [.socketRestored] : []
        } catch {
            defer { hasFailed = true }
            return hasFailed ? [] : [.socketFailed("\(error)")]
        }
    }

    /// Reads requests from the clients that are allowed to connect, and returns them as inputs for
    /// the server.
    func receiveRequests(
        from isAdmitted: (UnixSocketClient) -> Bool,
        isCommand: (UnixSocketClient) -> Bool = { _ in false }
    ) -> [ServiceInput] {
        // After a system error, the next iteration tries again. A client that waits too long gets
        // an error response.
        (try? socket?.receiveRequests(from: isAdmitted, isCommand: isCommand, at: .now)) ?? []
    }

    /// Sends the server's responses to the socket's clients, and closes the socket if its term or
    /// standby run is over.
    ///
    /// - Returns: Inputs that ask the server to build the lists of keys that clients are waiting
    ///   for.
    mutating func respondToClients(_ actions: ServiceActions, of server: ServiceServer<Store>)
        -> [ServiceInput]
    {
        guard let lifetime = neededSocket?.lifetime else { return [] }
        var term = socket?.term
        var isRunOver = false
        switch lifetime {
        case .leadership(let socketTerm): term = socketTerm
        case .standby(let runNumber): isRunOver = runNumber != server.runNumber
        }
        let isDeposed = term.map {
            !server.peer.node.isLeader || server.peer.node.durable.term != $0
        }
        defer { if isRunOver || isDeposed == true { closeSocket() } }
        guard let store = server.peer.stateMachine, let socket else { return [] }
        let now = Instant.now
        return socket.respondToClients(
            with: actions.responses, listings: actions.listings, from: store,
            lead: isRunOver ? .fenced : server.permissionToLead(at: now), at: now)
    }

    private mutating func closeSocket() {
        socket.take()?.endAllRequests(at: .now)
        neededSocket = nil
    }

    /// Closes the current socket, and removes the directory of the sockets.
    mutating func closeSocketAndRemoveDirectory() {
        closeSocket()
        directory?.remove()
    }
}

extension GuardOrder {
    /// Identifies the store socket that must be opened before the guard carries out this order.
    ///
    /// The value is `nil` if the order needs no new socket.
    fileprivate var neededSocketLifetime: StoreSocketDriver.SocketLifetime? {
        switch self {
        case .start(let term, _): .leadership(term)
        case .standBy(let run): .standby(run: run)
        case .lead, .extend, .stop, .cleanUp, .lastWill, .quit, .checkMachine, .pause,
            .releaseAddress,
            .announceAddress, .keepFullGracePeriod:
            nil
        }
    }
}
