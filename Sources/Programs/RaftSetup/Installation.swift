internal import Raft
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftPOSIX
internal import RaftResources
internal import RaftStorage
internal import RaftWire

/// Gives a setup command exclusive access to the files and the systemd unit of one cluster on this
/// machine.
///
/// `raftctl init`, `invite`, `join`, `update` and `leave` each begin by creating an `Installation`.
/// It holds a machine-wide lock for as long as it exists, so that no other `raftctl` changes the
/// machine between reading it and writing to it. `SetupPaths` lists the files involved.
///
/// The commands use it to:
///
/// - validate new files and a new service, which yields a `ValidatedSetup`,
/// - try a new health check (see `HealthCheckTrial`),
/// - read the machine into `MachineFacts`, from which a `SetupPlan` is computed, and
/// - write files on behalf of `SetupExecutor`.
///
/// See `SetupPlan` for a walk through a whole command.
final class Installation {
    let paths: SetupPaths

    /// The directory for temporary files, such as new configuration files that are being validated.
    ///
    /// Only root may enter it. Setup commands also lock this directory, so that only one runs at a
    /// time.
    static let scratchDirectory = "/run/raftctl"

    /// Whether the command runs with `--dry-run`, and so must leave nothing behind, not even
    /// `scratchDirectory`.
    let isDryRun: Bool

    private let lock: LocalDirectory?

    /// Takes the setup lock, waiting up to 90 s for another setup command on this machine to
    /// finish.
    ///
    /// It throws an error unless the caller is root and the machine runs systemd. `command` names
    /// the caller in those errors.
    init(_ name: String, for command: String, isDryRun: Bool = false) throws {
        try Self.requireRootAndSystemd(for: command)
        paths = SetupPaths(name: name)
        self.isDryRun = isDryRun
        if !isDryRun { try LocalFileSystem().makeDirectory(Self.scratchDirectory) }
        lock =
            FileUtilities.exists(Self.scratchDirectory)
            ? try LocalFileSystem().openDirectory(Self.scratchDirectory) : nil
        let deadline = Instant.now + .seconds(90)
        while try lock?.lock() == false {
            guard .now < deadline else {
                throw CommandError(
                    "another raftctl is still setting up this machine; try again when it has finished",
                    status: .tryAgain)
            }
            Poll.sleep(for: .milliseconds(20))
        }
    }

    static func requireRootAndSystemd(for command: String) throws {
        guard ProcessID.isRoot else {
            throw CommandError("\(command) needs root; run it with sudo", status: .forbidden)
        }
        guard FileUtilities.exists("/run/systemd/system") else {
            throw CommandError(
                "\(command) needs systemd; without it, write cluster.json and start raftd yourself",
                status: .badConfiguration)
        }
    }

    // MARK: Reading

    /// The files and data of the cluster that currently exist on this machine, read from the disk
    /// on every access.
    var installedState: InstalledClusterState {
        let record = Storage.readMembershipRecord(paths.dataDirectory, in: LocalFileSystem())?
            .record
        return InstalledClusterState(
            paths: paths,
            note: (try? FileUtilities.read(paths.note, atMost: Invitation.maximumSize))
                .flatMap(SetupProgressNote.init),
            hasConfiguration: FileUtilities.exists(paths.clusterFile),
            hasDefaultKeyFile: FileUtilities.exists(paths.defaultKeyFile),
            hasDropIn: FileUtilities.exists(paths.dropIn),
            owner: Storage.readOwner(paths.dataDirectory, in: LocalFileSystem())?.id,
            record: record.flatMap(MembershipRecord.init))
    }

    func readText(of path: String) throws -> String {
        try FileUtilities.text(of: path, atMost: Invitation.maximumSize)
    }

    /// Reads the effective `ExecStart=` line of the peer's systemd unit, with all drop-ins applied.
    func execStartLine() throws -> ExecStartLine {
        let systemctlCat = try CompletedProgram(running: "systemctl", ["cat", paths.peerUnit])
        guard systemctlCat.hasSucceeded, let line = ExecStartLine(unit: systemctlCat.output) else {
            throw CommandError(
                "\(paths.peerUnit) is missing, or does not start raftd; install the package, and see "
                    + "systemctl cat \(paths.peerUnit)", status: .badConfiguration)
        }
        return line
    }

    /// Returns the id of the peer's main process, or `nil` if the peer is not running.
    func peerProcessID() throws -> ProcessID? {
        // A process that only waits for its next attempt to start is no peer.
        if FailedStartMarker(in: paths.dataDirectory).exists,
            try unitProperty("ActiveState") == "activating"
        {
            return nil
        }
        return try mainProcess(of: paths.peerUnit)
    }

    func mainProcess(of unit: String) throws -> ProcessID? {
        CInt(try unitProperty("MainPID", of: unit)).flatMap(ProcessID.init)
    }

    /// Returns a property of a systemd unit, as `systemctl show` reports it.
    ///
    /// If `unit` is `nil`, the property is read from the peer's unit.
    func unitProperty(_ name: String, of unit: String? = nil) throws -> String {
        let shown = try runSystemctl(
            "show", "--value", "--property=\(name)", "--", unit ?? paths.peerUnit)
        return String(shown.split(separator: "\n").last ?? "")
    }

    /// Returns the systemd units that have a gate drop-in for the given cluster.
    ///
    /// A gate keeps a unit from starting unless this machine's peer holds the lease.
    func leaseGatedUnits(of cluster: String) -> [UnitName] {
        ((try? FileUtilities.names(in: "/etc/systemd/system")) ?? []).sorted()
            .filter { $0.hasSuffix(".service.d") }.compactMap { UnitName(String($0.dropLast(2))) }
            .filter { FileUtilities.exists(UnitGate($0, cluster: cluster).dropInPath) }
    }

    /// Returns the id of this machine's peer.
    ///
    /// If a peer has already used the data directory, `owner` is its id and is returned. Otherwise
    /// the peer is found by address: exactly one peer in `file` must have an address of this
    /// machine.
    func ownID(in file: ClusterConfiguration, owner: NodeID?) throws -> NodeID {
        if let owner { return owner }
        let own = try SocketAddress.ownAddresses()
        let local = file.peers.filter { peer in
            let addresses = (try? resolve(host: peer.address.host, port: peer.address.port)) ?? []
            return addresses.contains { $0.isLocal(among: own) }
        }
        guard local.count == 1 else {
            let names = (local.isEmpty ? file.peers : local).map(\.address.host).joinedAsList(
                with: "and")
            throw CommandError(
                local.isEmpty
                    ? "this machine is none of \(names); check its addresses and its name"
                    : "\(names) all resolve to this machine; each peer needs a machine of its own")
        }
        return local[0].id
    }

    // MARK: Writing

    func write(_ note: SetupProgressNote) throws {
        try Self.writeFile(note.text, to: paths.note, permissions: 0o600)
    }

    /// Writes a file, and creates its directory if necessary.
    ///
    /// A file that exists keeps the owner and the permissions that an administrator has given it,
    /// unless `keepsAccess` is false.
    static func writeFile(
        _ text: String, to path: String, permissions: UInt32 = 0o644, group: String? = nil,
        keepsAccess: Bool = true
    ) throws {
        try FileUtilities.makeReadableDirectory(path.parentDirectory)
        try FileUtilities.installFile(
            text.systemBytes, at: path, permissions: permissions, group: group,
            keepsAccess: keepsAccess)
    }
}
