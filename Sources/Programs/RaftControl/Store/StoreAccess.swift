internal import RaftAuthentication
internal import RaftCommandLine
internal import RaftJSON
internal import RaftPOSIX
internal import Raft
internal import RaftConfiguration
internal import RaftStore

/// Access to the store: by datagrams from anywhere, or by the socket of the guarded command.
protocol StoreAccess {
    /// Asks a question that changes nothing.
    func ask(_ question: StoreQuestion) throws -> StoreAnswer

    /// Makes all changes if the conditions are met, and returns the store's revision.
    func change(if conditions: [StoreCondition], _ changes: [StoreChange]) throws -> LogIndex
}

extension Flag {
    static let term = Flag(
        "--term", .required("T"),
        "change something only in this term (default: RAFT_TERM, if RAFT_CLUSTER is this cluster)")
    static let unfenced = Flag("--unfenced", "change something in any term")
}

extension CommandContext {
    /// How long to wait for the store: long enough for another leader to take over.
    var storePatience: Duration { arguments.has(.timeout) ? timeout : .seconds(5) }

    /// The access that the arguments and the environment ask for.
    func store(
        in environment: Environment = .inherited, waitingAtMost longest: Duration? = nil
    ) throws -> any StoreAccess {
        let patience = min(storePatience, longest ?? storePatience)
        guard !arguments.has(.term) || !arguments.has(.unfenced) else {
            throw arguments.mistake("--term and --unfenced exclude each other")
        }
        let isElsewhere =
            [Flag.configuration, .cluster, .term, .unfenced].contains { arguments.has($0) }
            || environment.namesOtherConfiguration
        if let path = environment["RAFT_SOCKET"], !path.isEmpty, !isElsewhere {
            var store = SocketStore(path: path, patience: patience)
            store.causeOfSilence = { (try? connect())?.stalledStore() }
            return store
        }
        let configuration = try configuration()
        try checkKeyFile(of: configuration)
        let store = DatagramStore(
            try connect(), in: try term(of: configuration, environment), patience: patience)
        store.isReadOnly =
            environment["RAFT_STANDBY"]?.isEmpty == false
            && environment["RAFT_CLUSTER"] == configuration.cluster
            && !arguments.has(.term) && !arguments.has(.unfenced)
        return store
    }

    /// The only term in which changes take effect; `nil` for any.
    private func term(
        of configuration: ClusterConfiguration, _ environment: Environment
    ) throws -> Term? {
        if arguments.has(.unfenced) { return nil }
        if let given = try arguments.number(.term, in: 0...Term.last.number) { return Term(given) }
        guard environment["RAFT_CLUSTER"] == configuration.cluster,
            let inherited = environment["RAFT_TERM"], !inherited.isEmpty
        else { return nil }
        guard let number = UInt64(inherited) else {
            throw arguments.mistake("RAFT_TERM is a whole number, not \(inherited.quoted)")
        }
        return Term(number)
    }

    /// If the cluster has keys, the peers answer questions about the store only if they are signed.
    private func checkKeyFile(of configuration: ClusterConfiguration) throws {
        guard configuration.unsigned != .accepted,
            let path = arguments.value(.keyFile) ?? configuration.keyFile
        else { return }
        do throws(SystemError) {
            _ = try WholeFile.read(path, atMost: 1)
        } catch {
            throw StoreProblem(
                .forbidden,
                "the store needs the cluster's key, and \(path.printable) cannot be read: "
                    + "\(error.number)")
        }
    }

    /// Reads standard input; if it is longer than the limit, the result is too long as well.
    func standardInput(atMost greatest: Int) throws -> [UInt8] {
        let input = FileDescriptor(owning: 0)
        var bytes: [UInt8] = []
        while bytes.count <= greatest, let more = try input.nextBytes() { bytes += more }
        return bytes
    }

    /// The key in the first operand.
    func storeKey() throws -> StoreKey {
        try StoreKey(checking: arguments.operands[0].systemBytes)
    }
}

extension Environment {
    /// Whether `RAFT_CONFIG` differs from what `raftd` has passed on together with its socket.
    fileprivate var namesOtherConfiguration: Bool {
        guard let named = self["RAFT_CONFIG"], let passed = self["RAFT_SOCKET_CONFIG"] else {
            return false
        }
        return !named.isEmpty && named != passed
    }
}

extension FileDescriptor {
    /// Waits for the next bytes of the stream; `nil` at its end.
    borrowing func nextBytes() throws -> [UInt8]? {
        while true {
            switch try read(maximumBytes: 1 << 16) {
            case .bytes(let bytes): return bytes
            case .ended: return nil
            case .wouldBlock: _ = try Poll.wait(for: [rawValue], until: nil)
            }
        }
    }
}

extension ExitStatus {
    init(_ problem: StoreProblem) {
        self =
            switch problem.kind {
            case .notFound, .conflict: .no
            case .badRequest, .methodNotAllowed, .tooLarge: .usage
            case .full: .full
            case .busy, .unknown: .tryAgain
            case .fenced, .standby, .forbidden: .forbidden
            }
    }
}

extension StoreProblem: CustomStringConvertible {
    package var description: String { message }

    /// The error for an answer that only another version would send.
    static let notUnderstood = StoreProblem(
        .busy,
        "the leader does not understand the question, or its answer makes no sense; install the same version everywhere"
    )

    /// The error with its cause, if that is known.
    func adding(_ cause: String?) -> StoreProblem {
        var problem = self
        problem.message += cause.map { "; \($0)" } ?? ""
        return problem
    }

    /// Any error of a command about the store, for `--json`.
    init(reporting error: any Error) {
        let isMistake = error is UsageError || error is ConfigurationError
        self =
            error as? StoreProblem ?? StoreProblem(isMistake ? .badRequest : .unknown, "\(error)")
    }
}
