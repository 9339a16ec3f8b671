internal import RaftCommandLine
internal import RaftPOSIX
internal import RaftConfiguration

extension ParsedArguments {
    /// Returns the path of the cluster file that the command operates on.
    ///
    /// If the user names no cluster, `raftctl` picks the cluster that `run-cluster.sh` has started
    /// in this checkout, or the only cluster on this machine. `raftd` makes no such guess, because
    /// it must never start the wrong cluster.
    func configurationPath(
        in directory: String = ClusterConfiguration.systemDirectory,
        usual: (_ given: String?) -> String? = ParsedArguments.preferredConfigurationPath
    ) throws(UsageError) -> String {
        if let name = try clusterName() { return "\(directory)/\(name).json" }
        return Self.configurationPath(given: value(.configuration), in: directory, usual: usual)
    }

    /// Returns the path of the cluster file for a command without `--cluster`.
    static func configurationPath(
        given path: String?, in directory: String = ClusterConfiguration.systemDirectory,
        usual: (_ given: String?) -> String? = ParsedArguments.preferredConfigurationPath
    ) -> String {
        if let path = usual(path) { return path }
        return
            (try? ClusterConfiguration.fallbackClusterFilePath(
                acceptingSoleFile: true, in: directory))
            ?? ClusterConfiguration.localPath
    }

    /// Chooses the path of the cluster file from the first source that provides one, or returns
    /// `nil`.
    ///
    /// The sources are the given path, `RAFT_CONFIG`, the cluster that `RAFT_CLUSTER` names, a
    /// cluster started by `run-cluster.sh`, and finally the file that `raftd` would use.
    static func preferredConfigurationPath(given path: String?) -> String? {
        let environment = Environment.inherited
        let found = ClusterConfiguration.findClusterFile(given: path)
        guard path == nil, environment["RAFT_CONFIG"]?.isEmpty != false else { return found }
        let usual = DevelopmentCluster.current?.configurationPath ?? found
        return environment["RAFT_CLUSTER"].flatMap { findFile(ofCluster: $0, usual: usual) }
            ?? usual
    }

    /// Returns the file of the cluster with the given name, or `nil` if there is none.
    ///
    /// A service's unit learns only the name of its cluster, and a file that was written by hand can
    /// have any name. `usual` is the file that `raftctl` would choose outside of a service.
    static func findFile(
        ofCluster name: String, usual: String?,
        in directory: String = ClusterConfiguration.systemDirectory
    ) -> String? {
        let installed = FileUtilities.paths(matching: "\(directory)/*.json").sorted()
        let named = installed.first { $0 == "\(directory)/\(name).json" }
        let candidates = [usual, named].compactMap(\.self) + installed
        // If the cluster's own file is broken, the user must see its error, and not another cluster.
        return candidates.first { (try? ClusterConfiguration.load($0))?.cluster == name } ?? named
    }

    /// Returns the validated value of `--cluster`, or `nil` if the flag is absent.
    private func clusterName() throws(UsageError) -> String? {
        guard let name = value(.cluster) else { return nil }
        for other in [Flag.configuration, .all] where has(other) {
            throw usageError("--cluster and \(other.name) exclude each other")
        }
        guard ClusterConfiguration.isValidClusterName(name), !name.hasSuffix(".json") else {
            throw invalidValueError(
                for: .cluster, expected: "a name such as web, for /etc/raft/web.json", found: name)
        }
        return name
    }
}
