internal import RaftCommandLine
internal import RaftControlKit
internal import RaftPOSIX
internal import RaftConfiguration

/// The clusters whose files are in one directory, usually `/etc/raft`, for commands that run with
/// `--all`.
///
/// A machine can run several services, each with its own cluster and cluster file. This type loads
/// those files, and `runConcurrently(_:_:)` runs a command for all clusters at once. A broken file
/// or a failing cluster does not keep the command from handling the other clusters, but it does
/// make the exit status 1.
package struct ClusterDirectory {
    /// One cluster in the directory, with the path and the contents of its cluster file.
    struct LoadedCluster: Sendable {
        /// The name under which the cluster appears in the output.
        ///
        /// This is normally the cluster's name. If two files use the same cluster name, the second
        /// cluster appears under its file name.
        let name: String
        let path: String
        let configuration: ClusterConfiguration
    }

    /// The clusters that were loaded, sorted by file name.
    private(set) var clusters: [LoadedCluster] = []

    /// An error message for each file that could not be loaded.
    private(set) var problems: [String] = []

    /// Loads every `*.json` file in the given directory, or in `/etc/raft` if it is `nil`.
    ///
    /// A file that is also reachable through a symbolic link, such as `cluster.json`, is loaded
    /// only once.
    ///
    /// - Throws: `CommandError` if the directory contains no usable cluster file.
    package init(in given: String?) throws {
        let directory = given ?? ClusterConfiguration.systemDirectory
        var seen: Set<String> = []
        for name in try Self.fileNames(in: directory) {
            let path = name.resolved(in: directory)
            if seen.insert(FileUtilities.realPath(path)).inserted {
                loadFile(named: name, at: path)
            }
        }
        guard clusters.isEmpty else { return }
        let reason = problems.isEmpty ? "it has no *.json" : problems.joined(separator: "; ")
        throw CommandError(
            "there is no cluster in \(directory.printable): \(reason)", status: .badConfiguration)
    }

    private static func fileNames(in directory: String) throws -> [String] {
        do throws(SystemError) {
            return try FileUtilities.names(in: directory).filter { $0.hasSuffix(".json") }.sorted()
        } catch {
            throw CommandError(
                "\(directory.printable): \(error.number); with --all, --config names a directory",
                status: .badConfiguration)
        }
    }

    /// Loads one cluster file, and adds either the cluster or the reason why the file is unusable.
    private mutating func loadFile(named fileName: String, at path: String) {
        do throws(ConfigurationError) {
            let configuration = try ClusterConfiguration.load(path)
            let isTaken = clusters.contains { $0.name == configuration.cluster }
            let name = isTaken ? fileName.printable : configuration.cluster
            clusters.append(LoadedCluster(name: name, path: path, configuration: configuration))
        } catch {
            problems.append("\(error)")
        }
    }
}

extension ClusterDirectory {
    /// The result of running a command for one cluster, together with its captured output.
    struct PerClusterResult<Value: Sendable>: Sendable {
        let cluster: LoadedCluster
        /// The text that the command has written to standard output.
        let output: String
        let result: Result<Value, any Error>

        /// The command's result, or `nil` if it has failed.
        var value: Value? { try? result.get() }

        /// The error message, prefixed with the cluster's name.
        ///
        /// It is `nil` if the command has succeeded.
        var problem: String? {
            guard case .failure(let error) = result else { return nil }
            return "\(cluster.name): \("\(error)".printable)"
        }
    }

    /// Runs an action for every cluster, each on its own thread, and returns the outcomes in the
    /// order of the clusters.
    ///
    /// The whole run takes only as long as the slowest cluster.
    func runConcurrently<Value: Sendable>(
        _ context: CommandContext, _ action: @escaping @Sendable (CommandContext) throws -> Value
    ) throws -> [PerClusterResult<Value>] {
        let workers = try clusters.map { service in
            let worker = try WorkerThread<LoadedCluster, PerClusterResult<Value>> {
                context.runCapturingOutput(action, for: $0)
            }
            try worker.submit(service)
            return worker
        }
        return try workers.map { worker in
            while true {
                if let outcome = try worker.nextResult() { return outcome }
                _ = try Poll.wait(for: [worker.descriptor], until: nil)
            }
        }
    }

    /// Prints all errors on standard error, and returns the command's exit status.
    ///
    /// The errors are those from loading the cluster files, followed by `commandErrors`. The status
    /// is 0 only if there are no errors and `isGood` is true.
    func exitStatus(isGood: Bool = true, printingErrors commandErrors: [String] = []) -> ExitStatus
    {
        for problem in problems + commandErrors {
            StandardStream.error.write("raftctl: \(problem)\n")
        }
        return isGood && problems.isEmpty && commandErrors.isEmpty ? .done : .no
    }
}

extension CommandContext {
    /// Runs an action with a copy of this context that points at one cluster, and captures its
    /// standard output.
    fileprivate func runCapturingOutput<Value: Sendable>(
        _ action: (CommandContext) throws -> Value, for cluster: ClusterDirectory.LoadedCluster
    ) -> ClusterDirectory.PerClusterResult<Value> {
        let printed = Locked<[UInt8]>([])
        var clusterContext = self
        clusterContext.configurationPath = cluster.path
        clusterContext.console = Console(isTerminal: false, environment: Environment()) { bytes in
            printed.withLock { $0 += bytes }
        }
        clusterContext.console.signals = console.signals
        let result = Result { try action(clusterContext) }
        let text = printed.withLock { String(decoding: $0, as: UTF8.self) }
        return ClusterDirectory.PerClusterResult(cluster: cluster, output: text, result: result)
    }
}
