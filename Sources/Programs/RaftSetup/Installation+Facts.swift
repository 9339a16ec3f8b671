internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftPOSIX
internal import RaftResources

// These methods gather the facts that a plan is computed from. They do not change the machine.
extension Installation {
    /// Reads the state of this machine's files, units and processes, in order to plan the
    /// installation of `setup`.
    func readMachineFacts(for setup: ValidatedSetup) throws -> MachineFacts {
        var facts = try readMachineFacts(cluster: setup.configuration.cluster, units: setup.units)
        if let path = setup.configuration.keyFile { facts.files[path] = try readFile(at: path) }
        facts.unreadableFiles = try [paths.clusterFile, setup.configuration.keyFile].compactMap(
            \.self
        )
        .filter { try FileUtilities.exists($0) && !canPeerRead($0, running: setup.service) }
        facts.overridingDropIn = try overridingDropIn()
        let network = LocalNetwork()
        for address in setup.service.options.addresses {
            guard let found = network.assignments(of: address).first,
                let interface = try network.interface(index: found.interface, for: address)
            else { continue }
            facts.addresses.append(
                .init(cidr: "\(address.host)/\(found.prefix)", interface: interface.name))
        }
        return facts
    }

    /// Returns whether the peer could read a file, by trying it with the peer's user and groups.
    ///
    /// Even as root, the peer has no capability that overrides a file's permissions.
    private func canPeerRead(_ path: String, running service: ServiceDefinition) throws -> Bool {
        var user = try unitProperty("User")
        if ["", "root", "raft"].contains(user) { user = service.needsRoot ? "root" : "raft" }
        let groups = try ["Group", "SupplementaryGroups"].map { try unitProperty($0) }
        // With `DynamicUser=`, the user does not exist while the peer is stopped.
        let script = #"""
            id "$2" && user=$2 || user=nobody
            groups=$(id -G "$user"; for name in $3 $4; do getent group "$name" | cut -d: -f3; done)
            setpriv --reuid="$user" --regid="$(id -g "$user")" --bounding-set=-all \
                --inh-caps=-all --groups="$(echo $groups | tr ' ' ,)" head -c0 "$1"
            # Any other status means that the test itself has failed, which says nothing of the file.
            [ $? -ne 1 ]
            """#
        return try CompletedProgram(running: "sh", ["-c", script, "sh", path, user] + groups)
            .hasSucceeded
    }

    /// The paths of the data directory and its entries.
    ///
    /// The list is empty if the directory does not exist.
    var dataPaths: [String] {
        [paths.dataDirectory, "\(paths.dataDirectory)/*"].flatMap(FileUtilities.paths)
    }

    /// Reads the state of this machine's files, units and processes for one cluster.
    ///
    /// `units` lists the systemd units of the cluster's service. If `units` is `nil`, the method
    /// inspects the units that the cluster already controls through a drop-in.
    func readMachineFacts(cluster: String, units: [UnitName]? = nil) throws -> MachineFacts {
        var facts = MachineFacts(installedState: installedState, cluster: cluster)
        facts.gatedUnits = leaseGatedUnits(of: cluster)
        let units = units ?? facts.gatedUnits
        let allUnits = Array(Set(units + facts.gatedUnits))
        for unit in allUnits { facts.unitFileKinds[unit] = try unitFileKind(of: "\(unit)") }
        for unit in [paths.peerUnit] + allUnits.map(\.description) {
            facts.bootLinks[unit] = bootLinks(of: unit)
        }
        facts.runningUnits = try runningUnitsAndDependents(of: units.map(\.description))
        if let process = try peerProcessID() {
            facts.peer = .init(service: ServiceDefinition(process), user: try unitProperty("User"))
        }
        facts.invocationID = try unitProperty("InvocationID")
        facts.configuredService = configuredService
        let ownFiles = [
            paths.clusterFile, paths.note, paths.dropIn, paths.dropInUntilRestart,
            facts.startingConfigurationPath, facts.restartMarkPath,
        ]
        for path in ownFiles + allUnits.map(facts.gateDropInPath) {
            facts.files[path] = try readFile(at: path)
        }
        facts.dataPaths = dataPaths
        // The socket comes first, because it would start the service again.
        facts.serverUnits = try ["socket", "service"].map { "raftctl-serve@\(paths.name).\($0)" }
            .filter {
                try !bootLinks(of: $0).isEmpty || unitProperty("ActiveState", of: $0) == "active"
            }
        facts.isKeyShared = SetupPaths.allClusterFiles.filter { $0 != paths.clusterFile }
            .contains { (try? ClusterConfiguration.load($0))?.keyFile == paths.defaultKeyFile }
        return facts
    }

    /// The service that the peer's systemd unit would run if it were started now.
    ///
    /// It is `nil` if the unit's `ExecStart=` line cannot be read.
    var configuredService: ServiceDefinition? {
        (try? ServiceDefinition(execStartLine()))?.resolvingUnitAliases
    }

    /// Returns the service that `leave --undo` turns into a plain one.
    ///
    /// After a plain `leave`, only the note still has the service.
    func serviceToRestore() throws -> ServiceDefinition {
        if let configuredService, !configuredService.raftdArguments.isEmpty {
            return configuredService
        }
        return try ServiceDefinition(installedState.note?.serviceArguments ?? [])
            .resolvingUnitAliases
    }

    /// Reads the text, permissions and owner of a file.
    ///
    /// The result is `nil` if the file does not exist or cannot be read.
    func readFile(at path: String) throws -> MachineFacts.FileSnapshot? {
        guard
            let content = try? FileUtilities.bytesAndPermissions(
                of: path, atMost: Invitation.maximumSize)
        else { return nil }
        let owner = try FileOwnership(of: path)
        return MachineFacts.FileSnapshot(
            text: String(systemBytes: content.bytes), permissions: content.permissions,
            user: owner.user, group: owner.group)
    }

    /// Finds out whether and how `systemctl` can enable and disable a unit.
    func unitFileKind(of unit: String) throws -> MachineFacts.UnitFileKind {
        if ["not-found", "masked"].contains(try unitProperty("LoadState", of: unit)) {
            return .unavailable
        }
        // The unit of an init script is generated too, but systemctl can enable and disable the
        // script.
        if try unitProperty("UnitFileState", of: unit) == "generated",
            try !unitProperty("SourcePath", of: unit).parentDirectory.hasSuffix("/init.d")
        {
            return .generated
        }
        return MachineFacts.UnitFileKind(fileAt: "/etc/systemd/system/\(unit)")
    }

    /// Returns the symbolic links that make systemd start a unit at boot.
    ///
    /// Setup commands delete these links themselves, because `systemctl disable` would remove too
    /// much. It would also remove the link to a linked unit file, the links of the units in
    /// `Also=`, and the unit's aliases. Other units, drop-ins and invitations may refer to those
    /// aliases.
    private func bootLinks(of unit: String) -> [MachineFacts.BootLink] {
        ["wants", "requires", "upholds"]
            .flatMap { FileUtilities.paths(matching: "/etc/systemd/system/*.\($0)") }
            .map { "\($0)/\(unit)" }.filter(FileUtilities.exists)
            .map { .init(path: $0, target: FileUtilities.linkTarget(of: $0) ?? "../\(unit)") }
    }

    /// Returns the running units among the given units and their dependents.
    ///
    /// A dependent is a unit that systemd would stop together with one of the given units.
    private func runningUnitsAndDependents(of units: [String]) throws -> [String] {
        var all = units
        var index = 0
        while index < all.count {
            let shown = try runInShell(
                "systemctl show --value -p RequiredBy,BoundBy,ConsistsOf -- \(all[index].shellQuoted) | xargs"
            )
            all += shown.split(separator: " ").map(String.init).filter { !all.contains($0) }
            index += 1
        }
        return try all.filter {
            ["active", "activating", "reloading"].contains(try unitProperty("ActiveState", of: $0))
        }
    }

    /// Returns the path of a drop-in whose `ExecStart=` overrides the one that `raftctl` writes.
    ///
    /// The result is `nil` if there is no such drop-in.
    private func overridingDropIn() throws -> String? {
        try runSystemctl("cat", paths.peerUnit).split(separator: "\n")
            .filter { $0.hasPrefix("# /") && $0.hasSuffix(".conf") }
            .map { String($0.dropFirst(2)) }
            .filter { $0.lastPathComponent > paths.dropIn.lastPathComponent }
            .last {
                (try? ExecStartLine(unit: readText(of: $0))) != nil
            }
    }
}

extension ServiceDefinition {
    /// Reads the service from the command line of a running `raftd` process.
    ///
    /// Returns `nil` if the process has exited or its command line cannot be parsed.
    init?(_ process: ProcessID) {
        let line = process.commandLine.flatMap { ExecStartLine(arguments: $0) }
        guard let service = try? line.map({ try ServiceDefinition($0) }) else { return nil }
        self = service.resolvingUnitAliases
    }
}

extension MachineFacts.UnitFileKind {
    /// Tells a link from an ordinary file, which may itself lie in a linked directory.
    init(fileAt path: String) {
        let isLink = FileUtilities.linkTarget(of: path) != nil && FileUtilities.exists(path)
        self = isLink ? .linked(from: FileUtilities.realPath(path)) : .ordinary
    }
}
