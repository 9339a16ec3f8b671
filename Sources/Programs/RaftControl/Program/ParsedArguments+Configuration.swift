internal import RaftCommandLine
internal import RaftPOSIX
internal import RaftConfiguration

extension ParsedArguments {
    /// The path of the configuration that a command is about.
    ///
    /// Unlike `raftd`, which must never start the wrong cluster, `raftctl` takes a machine's only one.
    func configurationPath(
        in directory: String = ClusterConfiguration.systemDirectory,
        usual: (_ given: String?) -> String? = ClusterConfiguration.usualPath
    ) throws(UsageError) -> String {
        if let name = try clusterName() { return "\(directory)/\(name).json" }
        if let path = usual(value(.configuration)) { return path }
        return (try? ClusterConfiguration.fallbackPath(takesOnlyCluster: true, in: directory))
            ?? ClusterConfiguration.localPath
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
