internal import RaftCommandLine
internal import RaftPOSIX
internal import RaftConfiguration

extension ParsedArguments {
    /// The path of the configuration that a command is about.
    ///
    /// Unlike `raftd`, which must never start the wrong cluster, `raftctl` takes the cluster that
    /// `run-cluster.sh` runs in this checkout, or a machine's only one.
    func configurationPath(
        in directory: String = ClusterConfiguration.systemDirectory,
        usual: (_ given: String?) -> String? = ParsedArguments.usualPath
    ) throws(UsageError) -> String {
        if let name = try clusterName() { return "\(directory)/\(name).json" }
        if let path = usual(value(.configuration)) { return path }
        return (try? ClusterConfiguration.fallbackPath(takesOnlyCluster: true, in: directory))
            ?? ClusterConfiguration.localPath
    }

    /// The given path or that in `RAFT_CONFIG`, otherwise the file of the script's running cluster,
    /// otherwise the file that `raftd` would take.
    static func usualPath(given path: String?) -> String? {
        let isNamed = path != nil || Environment.inherited["RAFT_CONFIG"]?.isEmpty == false
        if !isNamed, let running = ScriptCluster.find()?.configurationPath { return running }
        return ClusterConfiguration.usualPath(given: path)
    }

    private func clusterName() throws(UsageError) -> String? {
        guard let name = value(.cluster) else { return nil }
        for other in [Flag.configuration, .all] where has(other) {
            throw mistake("--cluster and \(other.name) exclude each other")
        }
        guard ClusterConfiguration.isName(name), !name.hasSuffix(".json") else {
            throw refusal(.cluster, "a name such as web, for /etc/raft/web.json", name)
        }
        return name
    }
}
