internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftPOSIX
internal import RaftWire

/// A development cluster that `run-cluster.sh` has started in a checkout of this repository.
///
/// The checkout's `cluster.json` may not describe that cluster. For example, `./run-cluster.sh 5`
/// adds two peers to a file of three, and the file may have been edited since the start. So the
/// script keeps these files in `.run`:
///
/// - `ID.pid` contains the process id of a peer.
/// - `running.json` is a link to the configuration that the script last applied.
/// - `cluster.json` is the link that the peers read. It points at the checkout's `cluster.json` if
///   the script did not have to change anything, and otherwise at a derived file.
/// - `cut` exists while the script cuts the network between the peers.
///
/// The script derives its files with the help of `ScriptCommands`.
struct DevelopmentCluster {
    /// How long to wait for the local peers to report which cluster file they have loaded.
    private static let queryTimeout = Duration.milliseconds(500)

    /// The path of the checkout, such as `../`, for prefixing to file names.
    ///
    /// It is empty if the checkout is the working directory.
    private let checkoutPrefix: String

    /// The cluster that the script has started in the current checkout, and has not stopped.
    static let current = find()

    /// Searches for the `.run` directory of `run-cluster.sh`.
    ///
    /// The search goes up from the working directory, and stops at the first directory that has a
    /// `cluster.json`. Above the working directory, a `.run` is trusted only if it belongs to the
    /// current user, because anybody can create `/tmp/.run`.
    private static func find() -> DevelopmentCluster? {
        let depth = FileUtilities.realPath(".").split(separator: "/").count
        for level in 0...depth {
            let cluster = DevelopmentCluster(checkoutPrefix: String(repeating: "../", count: level))
            let isTrusted = level == 0 || FileUtilities.isOwnedByThisUser(cluster.runDirectory)
            if isTrusted, cluster.isStarted { return cluster }
            if FileUtilities.exists(cluster.editablePath) { return nil }
        }
        return nil
    }

    /// The path of the cluster file that describes the running peers.
    ///
    /// It is `nil` if the script's files have been removed.
    var configurationPath: String? {
        guard FileUtilities.exists(appliedLink) else { return nil }
        let name = FileUtilities.realPath(appliedLink).lastPathComponent
        let appliedPath = "\(runDirectory)/\(name)"
        return peersHaveLoadedCheckoutConfig(appliedPath: appliedPath) ? editablePath : appliedPath
    }

    /// Returns the cluster that the script has started with the given file, in whichever checkout.
    static func using(_ file: String) -> DevelopmentCluster? {
        if let current, current.uses(file) { return current }
        // From another directory, the user names CHECKOUT/cluster.json or a file in CHECKOUT/.run.
        var prefix = file.directoryPrefix
        if ("/" + prefix).hasSuffix("/.run/") { prefix.removeLast(".run/".count) }
        let cluster = DevelopmentCluster(checkoutPrefix: prefix)
        guard FileUtilities.isOwnedByThisUser(cluster.runDirectory), cluster.uses(file) else {
            return nil
        }
        return cluster.isStarted ? cluster : nil
    }

    private func uses(_ file: String) -> Bool {
        [editablePath, appliedLink].map(FileUtilities.realPath)
            .contains(FileUtilities.realPath(file))
    }

    /// The command that runs `run-cluster.sh` in the user's shell.
    ///
    /// The script runs `raftctl` in the checkout, and tells it what works where the user is.
    var script: String {
        let isExplicit = ["/", "./", "../"].contains(where: checkoutPrefix.hasPrefix)
        return Environment.inherited["RAFT_COMMAND"]
            ?? "\(isExplicit ? "" : "./")\(checkoutPrefix)run-cluster.sh".shellQuoted
    }

    var cutFile: String { "\(runDirectory)/cut" }

    /// The command that runs `raftctl` in the user's shell, where it is seldom in `PATH`.
    static var raftctlCommand: String {
        Environment.inherited["RAFT_CONTROL_COMMAND"]
            ?? (ThisProcess.invokedName ?? "raftctl").shellQuoted
    }

    /// Whether the script has started this cluster, and has not stopped it.
    private var isStarted: Bool { hasLivePeer || awaitsRestart }

    /// The directory in which the script keeps its pid files and links.
    private var runDirectory: String { checkoutPrefix + ".run" }

    /// The path of the checkout's own `cluster.json`, which the developer may edit.
    private var editablePath: String { checkoutPrefix + ClusterConfiguration.localPath }

    /// The link to the configuration that the script last applied, which `stop` removes.
    private var appliedLink: String { "\(runDirectory)/running.json" }

    /// Whether a cluster without a live peer is still the one that the user means.
    ///
    /// That is so after `kill -9` of all peers. But a reboot leaves the same files behind, and they
    /// must not hide the peers of `cluster.json` that the user has since started by hand.
    private var awaitsRestart: Bool {
        guard FileUtilities.exists(appliedLink) else { return false }
        let view = try? ClusterClient(ClusterConfiguration.load(editablePath)).fetchClusterView(
            until: .now + Self.queryTimeout, isEnough: { !$0.reports.isEmpty })
        return view?.reports.isEmpty ?? true
    }

    /// Whether any pid file names a running peer of this checkout.
    ///
    /// The process's command line is checked too, because after a reboot the process id may belong
    /// to an unrelated process.
    private var hasLivePeer: Bool {
        let pidFiles = ((try? FileUtilities.names(in: runDirectory)) ?? []).filter {
            $0.hasSuffix(".pid")
        }
        let peersLink = FileUtilities.realPath(checkoutPrefix + ".") + "/.run/cluster.json"
        return pidFiles.contains { name in
            commandLine(ofPidFile: "\(runDirectory)/\(name)").dropFirst()
                .starts(with: ["--config", peersLink])
        }
    }

    /// Returns the command line of the process that a pid file names, or an empty array if there is
    /// no such process.
    private func commandLine(ofPidFile path: String) -> [String] {
        let number = (try? FileUtilities.text(of: path, atMost: 32))?.prefix { $0 != "\n" }
        return number.flatMap { CInt($0) }.flatMap(ProcessID.init)?.commandLine ?? []
    }

    /// Returns whether the peers have loaded the current contents of the checkout's `cluster.json`.
    ///
    /// `appliedPath` is the configuration that `run-cluster.sh` last applied. If `cluster.json` has
    /// been edited since then, somebody may have reloaded the peers with SIGHUP. Only the peers
    /// know that, so they are queried.
    private func peersHaveLoadedCheckoutConfig(appliedPath: String) -> Bool {
        guard
            FileUtilities.realPath("\(runDirectory)/cluster.json")
                == FileUtilities.realPath(editablePath),
            let applied = try? ClusterConfiguration.load(appliedPath),
            let current = try? ClusterConfiguration.load(editablePath),
            current.cluster == applied.cluster,
            current.keyFile.map(FileUtilities.realPath)
                == applied.keyFile.map(FileUtilities.realPath)
        else { return false }
        let digest = current.digest
        if digest.isSameFile(as: applied.digest) { return true }
        let isReloaded = { (view: ClusterView) in
            view.reports.contains { $0.configuration?.isSameFile(as: digest) == true }
        }
        let view = try? ClusterClient(applied).fetchClusterView(
            until: .now + Self.queryTimeout, isEnough: isReloaded)
        return view.map(isReloaded) ?? false
    }
}
