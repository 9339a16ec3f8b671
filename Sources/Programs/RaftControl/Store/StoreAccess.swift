internal import RaftAuthentication
internal import RaftCommandLine
internal import RaftControlKit
internal import RaftJSON
internal import RaftPOSIX
internal import Raft
internal import RaftConfiguration
internal import RaftStore

/// A way for `raftctl` to read and change the cluster's key-value store.
///
/// `SocketStore` is used inside the service, which has a Unix socket to its `raftd`.
/// `DatagramStore` is used everywhere else. `CommandContext.openStore` chooses between them.
protocol StoreAccess {
    /// Sends a read-only request to the store, and returns the response.
    func read(_ request: StoreRequest) throws -> StoreResponse

    /// Applies all changes atomically if all conditions are met, and returns the store's revision.
    func change(if conditions: [StoreCondition], _ changes: [StoreChange]) throws -> LogIndex

    /// Deletes one or more batches from the start of `keys`, and returns how many keys they held.
    func deleteFirst(of keys: ArraySlice<StoreKey>) throws -> Int
}

extension StoreAccess {
    func deleteFirst(of keys: ArraySlice<StoreKey>) throws -> Int {
        let batch = keys.prefix(StoreLimits.requestParts)
        _ = try change(if: [], batch.map { .delete($0) })
        return batch.count
    }
}

extension Flag {
    /// The flag that fences a change to the store, so that it takes effect only in the given term.
    static let term = Flag(
        "--term", .required("T"),
        "make the change only in this term (default: RAFT_TERM, if RAFT_CLUSTER is this cluster)")
    /// The flag that lets a change to the store take effect in any term.
    static let unfenced = Flag(
        "--unfenced", "make the change in any term, even if RAFT_TERM is set")
}

extension CommandContext {
    /// How long to wait for the store.
    ///
    /// The default of 5 s is long enough for a new leader to take over.
    var storeTimeout: Duration { arguments.has(.timeout) ? timeout : .seconds(5) }

    /// Opens the store, either through the local `raftd`'s Unix socket or through datagrams to the
    /// peers.
    ///
    /// The socket is used inside the service, where `RAFT_SOCKET` is set. Even there, datagrams are
    /// used if the user names a cluster, or passes `--term` or `--unfenced`.
    ///
    /// A request ends after `timeout`, which is `storeTimeout` by default, or at the
    /// `interruption`.
    func openStore(
        in environment: Environment = .inherited, timeout: Duration? = nil,
        interruption: Interruption? = nil
    ) throws -> any StoreAccess {
        let requestTimeout = timeout ?? storeTimeout
        guard !arguments.has(.term) || !arguments.has(.unfenced) else {
            throw arguments.usageError("--term and --unfenced exclude each other")
        }
        let bypassesSocket =
            [Flag.configuration, .cluster, .term, .unfenced].contains { arguments.has($0) }
            || environment.namesOtherConfiguration
        if let path = environment["RAFT_SOCKET"], !path.isEmpty, !bypassesSocket {
            var store = SocketStore(path: path, timeout: requestTimeout, interruption: interruption)
            store.diagnoseSilence = { (try? makeClient())?.diagnoseStalledStore() }
            return store
        }
        let configuration = try loadConfiguration()
        try checkKeyFile(of: configuration)
        let store = DatagramStore(
            try makeClient(), in: try fencingTerm(for: configuration, environment),
            timeout: requestTimeout, interruption: interruption)
        store.isReadOnly =
            environment["RAFT_STANDBY"]?.isEmpty == false
            && environment["RAFT_CLUSTER"] == configuration.cluster
            && !arguments.has(.term) && !arguments.has(.unfenced)
        return store
    }

    /// Returns the term that fences writes to the store, or `nil` if they may take effect in any
    /// term.
    ///
    /// A fenced write takes effect only in that term. The term comes from `--term`. Without that
    /// flag, it comes from `RAFT_TERM`, provided that `RAFT_CLUSTER` names this cluster.
    private func fencingTerm(
        for configuration: ClusterConfiguration, _ environment: Environment
    ) throws -> Term? {
        if arguments.has(.unfenced) { return nil }
        if let given = try arguments.number(.term, in: 0...Term.last.number) { return Term(given) }
        guard environment["RAFT_CLUSTER"] == configuration.cluster,
            let inherited = environment["RAFT_TERM"], !inherited.isEmpty
        else { return nil }
        guard let number = UInt64(inherited) else {
            throw arguments.usageError("RAFT_TERM is a whole number, not \(inherited.quoted)")
        }
        return Term(number)
    }

    /// Throws if the cluster requires signed requests and the key file cannot be read.
    ///
    /// In such a cluster, the peers respond to store requests only if they are signed.
    private func checkKeyFile(of configuration: ClusterConfiguration) throws {
        guard configuration.unsigned != .accepted,
            let path = arguments.value(.keyFile) ?? configuration.keyFile
        else { return }
        do throws(SystemError) {
            _ = try FileUtilities.read(path, atMost: 1)
        } catch {
            throw StoreProblem(
                .forbidden,
                "the store needs the cluster's key, and \(path.printable) cannot be read: "
                    + "\(error.number)")
        }
    }

    /// Returns the command's first operand as a store key, and throws if it is not a valid key.
    func storeKey() throws -> StoreKey {
        try StoreKey(checking: arguments.operands[0].systemBytes)
    }
}

extension Environment {
    /// Whether the service has changed `RAFT_CONFIG` to name another cluster file.
    ///
    /// If so, the socket in `RAFT_SOCKET` may belong to the wrong cluster, and is not used.
    fileprivate var namesOtherConfiguration: Bool {
        guard let named = self["RAFT_CONFIG"], let passed = self["RAFT_SOCKET_CONFIG"] else {
            return false
        }
        return !named.isEmpty && named != passed
    }
}

extension StoreProblem: CustomStringConvertible {
    package var description: String { message }

    /// The error for a response that only a different version of `raftd` would send.
    static let notUnderstood = StoreProblem(
        .busy,
        "the leader does not understand the request, or its reply is invalid; "
            + "install the same version everywhere"
    )

    /// Returns this error with the cause appended to its message, or unchanged if the cause is
    /// `nil`.
    func appendingCause(_ cause: String?) -> StoreProblem {
        var problem = self
        problem.message += cause.map { "; \($0)" } ?? ""
        return problem
    }

    /// Converts any error of a store command into a store error, so that `--json` can print it as
    /// an object.
    package init(reporting error: any Error) {
        let isUserError = error is UsageError || error is ConfigurationError
        self =
            error as? StoreProblem ?? StoreProblem(isUserError ? .badRequest : .unknown, "\(error)")
    }
}
