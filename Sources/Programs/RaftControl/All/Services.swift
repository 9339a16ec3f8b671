internal import RaftCommandLine
internal import RaftPOSIX
internal import RaftConfiguration

extension Flag {
    static let all = Flag(
        "--all", "for every *.json in /etc/raft, or in the directory that --config names")
}

/// The clusters of one directory, which `--all` applies a command to.
struct Services {
    struct Service: Sendable {
        /// The cluster's name; if an earlier file has that name too, the name of its own file.
        let name: String
        let path: String
        let configuration: ClusterConfiguration
    }

    /// The clusters, in the order of their files' names.
    private(set) var all: [Service] = []

    /// Why the other files cannot be used, a sentence each that names the file.
    private(set) var problems: [String] = []

    /// Reads every file; a link such as `cluster.json` to another file is not another cluster.
    ///
    /// - Throws: ``CommandError``, if the directory has no cluster.
    init(in given: String?) throws {
        let directory = given ?? ClusterConfiguration.systemDirectory
        var seen: Set<String> = []
        for name in try Self.fileNames(in: directory) {
            let path = directory + (directory.hasSuffix("/") ? "" : "/") + name
            if seen.insert(WholeFile.resolved(path)).inserted { add(name, at: path) }
        }
        guard all.isEmpty else { return }
        let reason = problems.isEmpty ? "it has no *.json" : problems.joined(separator: "; ")
        throw CommandError(
            "there is no cluster in \(directory.printable): \(reason)", status: .badConfiguration)
    }

    private static func fileNames(in directory: String) throws -> [String] {
        do throws(SystemError) {
            return try WholeFile.names(in: directory).filter { $0.hasSuffix(".json") }.sorted()
        } catch {
            throw CommandError(
                "\(directory.printable): \(error.number); with --all, --config names a directory",
                status: .badConfiguration)
        }
    }

    private mutating func add(_ fileName: String, at path: String) {
        do throws(ConfigurationError) {
            let configuration = try ClusterConfiguration.load(path)
            let isTaken = all.contains { $0.name == configuration.cluster }
            let name = isTaken ? fileName.printable : configuration.cluster
            all.append(Service(name: name, path: path, configuration: configuration))
        } catch {
            problems.append("\(error)")
        }
    }
}

extension Services {
    /// What a command has done for one cluster.
    struct Outcome<Value: Sendable>: Sendable {
        let service: Service
        /// What it has printed.
        let text: String
        let result: Result<Value, any Error>

        var value: Value? { try? result.get() }

        /// The error, in a sentence that names the cluster.
        var problem: String? {
            guard case .failure(let error) = result else { return nil }
            return "\(service.name): \("\(error)".printable)"
        }
    }

    /// Runs an action for all clusters at once, so that together they take the time of the slowest.
    func each<Value: Sendable>(
        _ context: CommandContext, _ action: @escaping @Sendable (CommandContext) throws -> Value
    ) throws -> [Outcome<Value>] {
        let workers = try all.map { service in
            let worker = try Worker<Service, Outcome<Value>> { context.run(action, for: $0) }
            try worker.give(service)
            return worker
        }
        return try workers.map { worker in
            while true {
                if let outcome = try worker.answer() { return outcome }
                _ = try Poll.wait(for: [worker.descriptor], until: nil)
            }
        }
    }

    /// Writes these problems and those of the files to standard error, and returns the exit status.
    func finish(isGood: Bool = true, reporting others: [String] = []) -> ExitStatus {
        for problem in problems + others { StandardStream.error.write("raftctl: \(problem)\n") }
        return isGood && problems.isEmpty && others.isEmpty ? .done : .no
    }
}

extension CommandContext {
    /// Runs an action for one cluster, and collects what it prints.
    fileprivate func run<Value: Sendable>(
        _ action: (CommandContext) throws -> Value, for service: Services.Service
    ) -> Services.Outcome<Value> {
        let printed = Locked<[UInt8]>([])
        var own = self
        own.configurationPath = service.path
        own.console = Console(isTerminal: false, environment: Environment()) { bytes in
            printed.withLock { $0 += bytes }
        }
        let result = Result { try action(own) }
        let text = printed.withLock { String(decoding: $0, as: UTF8.self) }
        return Services.Outcome(service: service, text: text, result: result)
    }
}
