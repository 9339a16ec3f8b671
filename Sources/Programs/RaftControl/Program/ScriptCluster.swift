internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftPOSIX
internal import RaftWire

/// The cluster that `run-cluster.sh` has started in a checkout.
///
/// The checkout's `cluster.json` may not describe that cluster: `./run-cluster.sh 5` adds two
/// peers to a file of three, and the file may have been edited since. So the script keeps these
/// files in `.run`:
///
/// - `ID.pid` has the process id of a peer.
/// - `running.json` is a link to the configuration as the script last applied it.
/// - `cluster.json` is the link that the peers read. It points at the checkout's `cluster.json` if
///   the script did not have to change anything, and otherwise at a derived file.
struct ScriptCluster {
    /// How long to wait for a peer on this machine to say which configuration it has loaded.
    private static let queryTimeout = Duration.milliseconds(500)

    /// The checkout as the beginning of a path, such as `../`; empty for the working directory.
    private let checkout: String

    /// Finds the running cluster of the checkout that contains the working directory.
    ///
    /// The search ends at the nearest `cluster.json`. In a parent directory only this user's
    /// cluster counts, because anybody can create `/tmp/.run`.
    static func find() -> ScriptCluster? {
        let depth = WholeFile.resolved(".").split(separator: "/").count
        for level in 0...depth {
            let cluster = ScriptCluster(checkout: String(repeating: "../", count: level))
            let isTrusted = level == 0 || WholeFile.isOwnedByThisUser(cluster.runDirectory)
            if isTrusted, cluster.hasLivePeer { return cluster }
            if WholeFile.exists(cluster.editablePath) { return nil }
        }
        return nil
    }

    /// The file that describes the running peers; `nil` if the script's files are gone.
    var configurationPath: String? {
        let link = "\(runDirectory)/running.json"
        guard WholeFile.exists(link), let name = WholeFile.resolved(link).split(separator: "/").last
        else { return nil }
        let appliedPath = "\(runDirectory)/\(name)"
        return peersUseEditableFile(appliedPath: appliedPath) ? editablePath : appliedPath
    }

    /// The path of the script; `nil` if this configuration file belongs to another cluster.
    func script(ifItRuns file: String) -> String? {
        let isOwn = [editablePath, "\(runDirectory)/running.json"].contains {
            WholeFile.resolved($0) == WholeFile.resolved(file)
        }
        return isOwn ? (checkout.isEmpty ? "./" : checkout) + "run-cluster.sh" : nil
    }

    private var runDirectory: String { checkout + ".run" }

    private var editablePath: String { checkout + ClusterConfiguration.localPath }

    /// Whether a pid file names a peer of this checkout.
    ///
    /// After a reboot, the process id may belong to any other process.
    private var hasLivePeer: Bool {
        let pidFiles = ((try? WholeFile.names(in: runDirectory)) ?? []).filter {
            $0.hasSuffix(".pid")
        }
        let peersLink = WholeFile.resolved(checkout + ".") + "/.run/cluster.json"
        return pidFiles.contains { name in
            commandLine(ofPidFile: "\(runDirectory)/\(name)").dropFirst()
                .starts(with: ["--config", peersLink])
        }
    }

    /// The command line of the process that a file names; empty if there is no such process.
    private func commandLine(ofPidFile path: String) -> [String] {
        guard let bytes = try? WholeFile.read(path, atMost: 32),
            let process = UInt32(String(systemBytes: bytes.prefix { $0 != UInt8(ascii: "\n") })),
            let arguments = try? WholeFile.read("/proc/\(process)/cmdline", atMost: 1 << 16)
        else { return [] }
        return arguments.split(separator: 0).map { String(systemBytes: $0) }
    }

    /// Whether the checkout's `cluster.json`, as it is now, is what the peers have loaded.
    ///
    /// After an edit, only the peers know whether somebody has sent them SIGHUP.
    private func peersUseEditableFile(appliedPath: String) -> Bool {
        guard
            WholeFile.resolved("\(runDirectory)/cluster.json") == WholeFile.resolved(editablePath),
            let applied = try? ClusterConfiguration.load(appliedPath),
            let current = try? ClusterConfiguration.load(editablePath),
            current.cluster == applied.cluster,
            current.keyFile.map(WholeFile.resolved) == applied.keyFile.map(WholeFile.resolved)
        else { return false }
        let digest = current.digest
        if digest.isSameFile(as: applied.digest) { return true }
        let isReloaded = { (view: ClusterView) in
            view.reports.contains { $0.configuration?.isSameFile(as: digest) == true }
        }
        let view = try? ClusterClient(applied).view(
            until: .now + Self.queryTimeout, isEnough: isReloaded)
        return view.map(isReloaded) ?? false
    }
}
