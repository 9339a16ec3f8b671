internal import Raft
internal import RaftAuthentication
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftJSON
internal import RaftPOSIX
internal import RaftResources
internal import RaftStorage
internal import RaftWire

/// The files and the unit of one cluster on this machine, which no other `raftctl` changes meanwhile.
final class Installation {
    let paths: SetupPaths

    /// For files that are not installed yet; only root may enter it.
    static let drafts = "/run/raftctl"

    private let lock: LocalDirectory

    /// Waits for any other command that sets up this machine.
    init(_ name: String, for command: String) throws {
        guard ProcessID.isRoot else {
            throw CommandError("\(command) needs root; type it with sudo", status: .forbidden)
        }
        guard WholeFile.exists("/run/systemd/system") else {
            throw CommandError(
                "\(command) needs systemd; without it, write cluster.json and start raftd yourself",
                status: .badConfiguration)
        }
        paths = SetupPaths(name: name)
        try LocalFiles().makeDirectory(Self.drafts)
        lock = try LocalFiles().openDirectory(Self.drafts)
        let deadline = Instant.now + .seconds(90)
        while try !lock.lock() {
            guard .now < deadline else {
                throw CommandError("another raftctl still sets up this machine", status: .tryAgain)
            }
            Poll.pause(for: .milliseconds(20))
        }
    }

    // MARK: Reading

    var traces: Traces {
        let record = Storage.examineRecord(paths.data, in: LocalFiles())?.record
        return Traces(
            paths: paths,
            note: (try? WholeFile.read(paths.note, atMost: Invitation.greatestBytes))
                .flatMap(SetupNote.init),
            hasConfiguration: WholeFile.exists(paths.configuration),
            hasNewKey: WholeFile.exists(paths.newKey), hasDropIn: WholeFile.exists(paths.dropIn),
            owner: Storage.examineOwner(paths.data, in: LocalFiles())?.id,
            record: record.flatMap(MembershipRecord.init))
    }

    func text(of path: String) throws -> String {
        String(systemBytes: try WholeFile.read(path, atMost: Invitation.greatestBytes))
    }

    /// The `ExecStart=` of the peer's unit, after all drop-ins.
    func startLine() throws -> StartLine {
        let unit = try SystemProgram("systemctl", ["cat", paths.unit])
        guard unit.hasSucceeded, let line = StartLine(unit: unit.output) else {
            throw CommandError(
                "\(paths.unit) is missing, or does not start raftd; install the package, and see "
                    + "systemctl cat \(paths.unit)", status: .badConfiguration)
        }
        return line
    }

    /// The process of the peer; `nil` if it does not run.
    func process() throws -> ProcessID? { CInt(try property("MainPID")).flatMap(ProcessID.init) }

    /// A property of the peer's unit.
    func property(_ name: String) throws -> String {
        let shown = try systemctl("show", "--value", "--property=\(name)", paths.unit)
        return String(shown.split(separator: "\n").last ?? "")
    }

    /// The units that have a gate of this cluster.
    func gatedUnits(of cluster: String) -> [UnitName] {
        ((try? WholeFile.names(in: "/etc/systemd/system")) ?? []).sorted()
            .filter { $0.hasSuffix(".service.d") }.compactMap { UnitName(String($0.dropLast(2))) }
            .filter { WholeFile.exists(UnitGate($0, cluster: cluster).dropInPath) }
    }

    /// The id of this machine's peer: the owner of the data directory, or the peer with its address.
    func ownID(in file: ClusterConfiguration, owner: NodeID?) throws -> NodeID {
        if let owner { return owner }
        let own = try SocketAddress.ownAddresses()
        let local = file.peers.filter { peer in
            let addresses = (try? resolve(host: peer.address.host, port: peer.address.port)) ?? []
            return addresses.contains { $0.isLocal(among: own) }
        }
        guard local.count == 1 else {
            let names = (local.isEmpty ? file.peers : local).map(\.address.host).listed(with: "and")
            throw CommandError(
                local.isEmpty
                    ? "this machine is none of \(names); check its addresses and its name"
                    : "\(names) all lead to this machine; each peer needs a machine of its own")
        }
        return local[0].id
    }

    // MARK: Writing

    func write(_ note: SetupNote) throws {
        try write(note.text, to: paths.note, permissions: 0o600)
    }

    /// Writes the key file, which the user `raft` can read only if the peer runs as that user.
    func write(keys: String, to path: String, isForRoot: Bool) throws {
        try write(
            keys, to: path, permissions: isForRoot ? 0o600 : 0o640, group: isForRoot ? nil : "raft")
    }

    /// Writes the file and the drop-ins, and enables the peer instead of the units.
    func install(_ plan: Plan) throws {
        try write(plan.files.configuration, to: paths.configuration)
        let cluster = plan.configuration.cluster
        for name in plan.units {
            let unit = try GatedUnit(name, cluster: cluster)
            try write(unit.dropIn, to: unit.gate.dropInPath)
        }
        // Until its restart, the peer may run a unit that the service no longer has.
        let gates = gatedUnits(of: cluster).map { UnitGate($0, cluster: cluster) }
        try write(plan.service.dropIn(startedLike: plan.line, gates: gates), to: paths.dropIn)
        try systemctl("enable", "--no-reload", paths.unit)
        for link in plan.units.flatMap({ bootLinks(of: "\($0)") }) { try WholeFile.remove(link) }
        try systemctl("daemon-reload")
    }

    /// Writes the gates of these units again, and has systemd load them.
    func renewGates(of units: [GatedUnit]) throws {
        guard !units.isEmpty else { return }
        for unit in units { try write(unit.dropIn, to: unit.gate.dropInPath) }
        try systemctl("daemon-reload")
    }

    /// The links that start a unit at a boot.
    ///
    /// `systemctl disable` removes more: a linked unit itself, the links of its `Also=` units, and its
    /// aliases, which other units, drop-ins and invitations can name.
    func bootLinks(of unit: String) -> [String] {
        ["wants", "requires", "upholds"]
            .flatMap { WholeFile.paths(matching: "/etc/systemd/system/*.\($0)") }
            .map { "\($0)/\(unit)" }.filter(WholeFile.exists)
    }

    /// Starts the peer, or starts it again; it stops the units first.
    func restart(_ plan: Plan, _ console: Console) throws {
        let running = try running(with: plan.units.map(\.description))
        if !running.isEmpty { console.note("waiting for \(running.listed(with: "and")) to stop") }
        guard try !SystemProgram("systemctl", ["restart", paths.unit]).hasSucceeded else { return }
        throw CommandError(
            "the peer does not start; see journalctl -u \(paths.unit), and then type this again")
    }

    /// Founds a cluster of one in the data directory, with a peer that has no service and no network.
    ///
    /// So no file in `/etc/raft` ever allows a founding, however `init` is interrupted.
    func found(with configuration: String, as id: NodeID, by raftd: String) throws {
        let file = "\(Self.drafts)/founder"
        defer { try? WholeFile.remove(file) }
        try write(configuration, to: file)
        try WholeFile.makeReadableDirectory(paths.data.directory)
        let arguments =
            ["--config", file, "--data-dir", paths.data, "--id", "\(id)"]
            + ["--listen", "127.0.0.1:0", "--log-level", "error"]
        var founder = try ChildProcess(SystemProgram.launch(raftd, arguments))
        let deadline = Instant.now + .seconds(60)
        while traces.record == nil {
            guard try founder.reap() == nil, .now < deadline else {
                throw CommandError("raftd has founded no cluster in \(paths.data)")
            }
            Poll.pause(for: .milliseconds(10))
        }
        founder.send(.terminate)
        _ = try founder.wait()
    }

    /// Removes a drop-in, and its directory if that is empty then.
    func remove(dropIn path: String) throws {
        try WholeFile.remove(path)
        WholeFile.removeIfEmpty(path.directory)
    }

    func write(
        _ text: String, to path: String, permissions: UInt32 = 0o644, group: String? = nil
    ) throws {
        try WholeFile.makeReadableDirectory(path.directory)
        try WholeFile.install(text.systemBytes, at: path, permissions: permissions, group: group)
    }
}

extension String {
    /// The directory of an absolute path.
    var directory: String {
        "/" + split(separator: "/").dropLast().joined(separator: "/")
    }
}
