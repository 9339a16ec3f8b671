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

    /// Whether nothing may be left behind, not even ``drafts``.
    let isDryRun: Bool

    private let lock: LocalDirectory?

    /// Waits for any other command that sets up this machine.
    init(_ name: String, for command: String, isDryRun: Bool = false) throws {
        guard ProcessID.isRoot else {
            throw CommandError("\(command) needs root; type it with sudo", status: .forbidden)
        }
        guard WholeFile.exists("/run/systemd/system") else {
            throw CommandError(
                "\(command) needs systemd; without it, write cluster.json and start raftd yourself",
                status: .badConfiguration)
        }
        paths = SetupPaths(name: name)
        self.isDryRun = isDryRun
        if !isDryRun { try LocalFiles().makeDirectory(Self.drafts) }
        lock = WholeFile.exists(Self.drafts) ? try LocalFiles().openDirectory(Self.drafts) : nil
        let deadline = Instant.now + .seconds(90)
        while try lock?.lock() == false {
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

    /// A property of a unit, by default of the peer's.
    func property(_ name: String, of unit: String? = nil) throws -> String {
        let shown = try systemctl("show", "--value", "--property=\(name)", "--", unit ?? paths.unit)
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
