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

    // MARK: Checking

    /// What is to be installed on this machine, checked.
    struct Plan {
        let files: SharedFiles
        let configuration: ClusterConfiguration

        /// The part of the service that runs here.
        let service: Service

        /// The units that get a gate; on a witness, those of the service that happen to be installed.
        let units: [UnitName]
        let line: StartLine

        /// The warnings of the check, a sentence each.
        let doubts: [String]

        /// Refuses a unit that no lease can hold, unless the cluster has it already.
        func expectSuitableUnits(besides old: [UnitName] = []) throws {
            for unit in units where !old.contains(unit) {
                guard let objection = try InstalledUnit(unit).rules.objection(among: units) else {
                    continue
                }
                throw CommandError(objection, status: .badConfiguration)
            }
        }
    }

    /// Checks that this machine can run a peer with these files, and changes nothing.
    func plan(_ files: SharedFiles, _ configuration: ClusterConfiguration, running service: Service)
        throws -> Plan
    {
        if let program = service.options.command.first, program.contains("/"), program.first != "/"
        {
            throw CommandError(
                "the unit does not run in this directory; write the whole path of \(program)",
                status: .badConfiguration)
        }
        var (files, service) = (files, service)
        (files.service, service) = (files.service.withRealNames, service.withRealNames)
        let line = try checkedStartLine()
        let doubts = try check(files, service, with: line.program)
        var units = try service.options.units.map { try InstalledUnit($0).name }
        // With the gates of two clusters, a unit would run only while one machine leads both.
        for unit in units {
            guard let other = owner(of: unit, besides: configuration.cluster) else { continue }
            throw CommandError("\(unit) belongs to the cluster \(other) already")
        }
        if service != files.service {
            units = files.service.options.units.compactMap { try? InstalledUnit($0).name }
                .filter { owner(of: $0, besides: configuration.cluster) == nil }
        }
        return Plan(
            files: files, configuration: configuration, service: service, units: units, line: line,
            doubts: doubts)
    }

    /// The start line, unless it has a misspelt flag, which would pass for one of this machine's own.
    func checkedStartLine() throws -> StartLine {
        let line = try startLine()
        let words = line.own.dropFirst().map { $0.text ?? $0.spelling }
        let parsed = try SystemProgram(line.program, [Flag.version.name] + words)
        let stray = zip([""] + words, words).first {
            !$0.hasPrefix("-") && !$1.hasPrefix("-") && !$1.hasPrefix("$")
        }
        guard let mistake = parsed.hasSucceeded ? stray.map({ "\($1) is no flag" }) : parsed.summary
        else { return line }
        throw CommandError(
            "ExecStart= of \(paths.unit): \(mistake); correct that, and use raftctl update for changes",
            status: .badConfiguration)
    }

    /// Runs `raftd --check` on drafts of the files, and returns its warnings.
    private func check(_ files: SharedFiles, _ service: Service, with raftd: String) throws
        -> [String]
    {
        let (file, keys) = ("\(Self.drafts)/\(paths.name).json", "\(Self.drafts)/keys")
        defer { for path in [file, keys] { try? WholeFile.remove(path) } }
        var arguments = ["--check", "--before-setup", "--config", file, "--data-dir", paths.data]
        try WholeFile.install(files.configuration.systemBytes, at: file, permissions: 0o600)
        if let text = files.keys {
            try WholeFile.install(text.systemBytes, at: keys, permissions: 0o600)
            arguments += ["--key-file", keys]
        }
        let check = try SystemProgram(raftd, arguments + service.words)
        func lines(_ mark: Checklist.Mark) -> [String] {
            check.output.replacing(text: file, with: paths.configuration).split(separator: "\n")
                .filter { $0.hasPrefix(mark.rawValue) }.map { String($0.dropFirst(2)) }
        }
        guard check.hasSucceeded else {
            let problems = lines(.bad).isEmpty ? [check.summary] : lines(.bad)
            throw CommandError(
                "this machine cannot run the peer: \(problems.joined(separator: "; "))",
                status: .badConfiguration)
        }
        // A running peer has its directory and its port, which is no news.
        return lines(.doubtful).filter {
            !$0.hasSuffix(" is running") && !$0.hasSuffix(" be running")
        }
    }

    /// Another cluster that has a gate on the unit; `nil` if there is none.
    private func owner(of unit: UnitName, besides cluster: String) -> String? {
        WholeFile.paths(matching: "\(ClusterConfiguration.systemDirectory)/*.json")
            .compactMap { try? ClusterConfiguration.load($0).cluster }
            .first { $0 != cluster && gatedUnits(of: $0).contains(unit) }
    }

    /// The drop-ins that block units which the service no longer has.
    func formerGates(after plan: Plan) -> [String] {
        let cluster = plan.configuration.cluster
        return gatedUnits(of: cluster).filter { !plan.units.contains($0) }
            .map { UnitGate($0, cluster: cluster).dropInPath }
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
        for gate in plan.units.map({ UnitGate($0, cluster: cluster) }) {
            try write(gate.dropIn, to: gate.dropInPath)
        }
        // Until its restart, the peer may run a unit that the service no longer has.
        let gates = gatedUnits(of: cluster).map { UnitGate($0, cluster: cluster) }
        try write(plan.service.dropIn(startedLike: plan.line, gates: gates), to: paths.dropIn)
        try systemctl("enable", "--no-reload", paths.unit)
        for link in plan.units.flatMap({ bootLinks(of: "\($0)") }) { try WholeFile.remove(link) }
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
