internal import RaftPOSIX
internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftService
internal import RaftStore
internal import RaftStoreHTTP

/// The guarded command's access to the store: one socket for each leadership, which exists before
/// the command starts and is closed when the leadership ends.
///
/// A standby has a socket of its own, which is also closed when its run ends.
struct StoreDoor {
    /// What a socket belongs to.
    enum Owner: Hashable {
        case leadership(Term)
        case standby(run: UInt64)

        /// The name of the socket in its directory.
        var name: String {
            switch self {
            case .leadership(let term): "\(term)"
            case .standby(let run): "s\(run)"
            }
        }

        fileprivate var service: StoreService {
            switch self {
            case .leadership(let term): StoreService(in: term)
            case .standby(let run): StoreService(standby: run)
            }
        }
    }

    /// The directory of the sockets; `nil` if there is no command, or no suitable directory.
    private let directory: SocketDirectory?

    /// Why there is no socket, in a sentence for the log.
    let problems: [String]

    private var socket: StoreSocket?

    /// What needs a socket, and when to look next whether its path still exists.
    private var wanted: (owner: Owner, nextLook: Instant)?

    /// Whether the last attempt to make the socket has failed.
    private var hasFailed = false

    /// How often to look for the socket, because cleaning jobs remove old files from `/tmp`.
    ///
    /// The loop does not wake up for this: a leader acts in every heartbeat anyway.
    private static let lookInterval = Duration.milliseconds(200)

    /// Chooses the directory of the sockets, if there is a command or a check.
    ///
    /// The data directory is the last resort. Its path may be too long for the address of a socket,
    /// and other users cannot pass through it.
    ///
    /// - Parameters:
    ///   - options: The guard's duties.
    ///   - lock: The descriptor of the data directory.
    ///   - data: The path of the data directory.
    init(for options: GuardOptions, lock: CInt, in data: String) {
        guard !options.command.isEmpty || options.hasService && options.check != nil else {
            directory = nil
            problems = []
            return
        }
        // systemd separates the directories of a service with colons.
        let given = Environment.inherited["RUNTIME_DIRECTORY"]?.split(separator: ":").first
        directory = SocketDirectory(
            named: SocketDirectory.name(for: lock, of: "raftd"),
            in: (given.map { [String($0)] } ?? []) + ["/run", "/tmp", data])
        let problem = "cannot create a socket in /run or /tmp, so the command has no RAFT_SOCKET"
        problems = directory == nil ? [problem] : []
    }

    /// The guard's environment: `RAFT_SOCKET` is the directory, from which the guard makes the path
    /// of the command's socket.
    func announced(in environment: Environment) -> Environment {
        var environment = environment
        environment["RAFT_SOCKET"] = directory?.path
        // With this, `raftctl` notices that the command has named another cluster.
        environment["RAFT_SOCKET_CONFIG"] = environment["RAFT_CONFIG"] ?? ""
        // A service with a `RuntimeDirectory=` of its own does not expect the unit's beside it.
        let own = environment["RUNTIME_DIRECTORY"]?.split(separator: ":")
            .filter { !$0.hasPrefix("/run/raft/") }
        if let own, !own.isEmpty { environment["RUNTIME_DIRECTORY"] = own.joined(separator: ":") }
        return environment
    }

    /// The descriptor to wait on; `nil` if there is no socket.
    var descriptor: CInt? { socket?.descriptor }

    /// When to call ``receive(from:isCommand:)``, if nothing comes in before.
    var deadline: Instant? { socket?.deadline }

    /// Opens a socket if its command is about to start, or if it has vanished.
    ///
    /// - Returns: The news for the server.
    mutating func open(for orders: [GuardOrder], at now: Instant) -> [ServiceInput] {
        for owner in orders.compactMap(\.socketOwner) {
            if wanted?.owner != owner { closeSocket() }
            wanted = (owner, now)
        }
        guard let directory, let (owner, nextLook) = wanted, now >= nextLook else { return [] }
        wanted = (owner, now + Self.lookInterval)
        let path = "\(directory.path)/\(owner.name)"
        let isRestored =
            hasFailed || !directory.isIntact || socket != nil && !WholeFile.exists(path)
        guard socket == nil || isRestored else { return [] }
        do throws(SystemError) {
            try directory.restore()
            try socket?.listenAgain()
            if socket == nil { socket = try StoreSocket(at: path, owner.service) }
            hasFailed = false
            return isRestored ? [.socketRestored] : []
        } catch {
            defer { hasFailed = true }
            return hasFailed ? [] : [.socketFailed("\(error)")]
        }
    }

    /// Reads the requests of the clients that are admitted, as inputs for the server.
    func receive(
        from isAdmitted: (LocalClient) -> Bool, isCommand: (LocalClient) -> Bool = { _ in false }
    ) -> [ServiceInput] {
        // After an error of the system, the next turn tries again; a client that waits too long
        // gets an error.
        (try? socket?.receive(from: isAdmitted, isCommand: isCommand, at: .now)) ?? []
    }

    /// Answers clients, and closes the socket if the leadership is over.
    ///
    /// - Returns: The requests for listings that follow from the answers.
    mutating func serve(_ actions: ServiceActions, by server: ServiceServer<Store>)
        -> [ServiceInput]
    {
        guard let owner = wanted?.owner else { return [] }
        var term = socket?.term
        var isRunOver = false
        switch owner {
        case .leadership(let own): term = own
        case .standby(let run): isRunOver = run != server.run
        }
        let isDeposed = term.map {
            !server.peer.node.isLeader || server.peer.node.durable.term != $0
        }
        defer { if isRunOver || isDeposed == true { closeSocket() } }
        guard let store = server.peer.machine, let socket else { return [] }
        let now = Instant.now
        return socket.take(
            actions.answers, actions.listings, from: store,
            lead: isRunOver ? .fenced : server.leadAnswer(at: now), at: now)
    }

    private mutating func closeSocket() {
        socket.take()?.end(at: .now)
        wanted = nil
    }

    /// Closes the socket, and removes the directory.
    mutating func close() {
        closeSocket()
        directory?.remove()
    }
}

extension GuardOrder {
    /// What needs a socket before the guard obeys this order, if anything.
    fileprivate var socketOwner: StoreDoor.Owner? {
        switch self {
        case .start(let term, _): .leadership(term)
        case .standBy(let run): .standby(run: run)
        case .lead, .extend, .stop, .cleanUp, .will, .quit, .checkMachine, .pause, .releaseAddress,
            .announceAddress, .keepGrace:
            nil
        }
    }
}
