internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftPOSIX
internal import RaftResources

// Reads the machine for a plan. Nothing here changes it.
extension Installation {
    /// The facts for installing a setup.
    func facts(for setup: CheckedSetup) throws -> MachineFacts {
        var facts = try facts(cluster: setup.configuration.cluster, units: setup.units)
        if let path = setup.configuration.keyFile { facts.files[path] = try file(at: path) }
        facts.overridingDropIn = try overridingDropIn()
        for address in setup.service.options.addresses where address.isHere {
            let shown = try SystemProgram("ip", ["-o", "address", "show", "to", address.host])
            let words = shown.output.split(separator: " ").map(String.init)
            guard words.count > 3, words[2].hasPrefix("inet") else { continue }
            facts.addresses.append(.init(withPrefix: words[3], interface: words[1]))
        }
        return facts
    }

    /// The data directory and the files in it, as far as they exist.
    var dataPaths: [String] { [paths.data, "\(paths.data)/*"].flatMap(WholeFile.paths) }

    /// The facts about a cluster whose service has these units; by default, the gated ones.
    func facts(cluster: String, units: [UnitName]? = nil) throws -> MachineFacts {
        var facts = MachineFacts(traces: traces, cluster: cluster)
        facts.gatedUnits = gatedUnits(of: cluster)
        let units = units ?? facts.gatedUnits
        let allUnits = Array(Set(units + facts.gatedUnits))
        for unit in allUnits { facts.unitFiles[unit] = try unitFile(of: unit) }
        for unit in [paths.unit] + allUnits.map(\.description) {
            facts.bootLinks[unit] = try bootLinks(of: unit)
        }
        facts.runningUnits = try running(with: units.map(\.description))
        if let process = try process() {
            facts.peer = .init(service: Service(process), user: try property("User"))
        }
        facts.invocation = try property("InvocationID")
        facts.configuredService = configuredService
        let ownFiles = [
            paths.configuration, paths.note, paths.dropIn, paths.dropInUntilRestart,
            facts.startingConfigurationPath, facts.restartMarkPath,
        ]
        for path in ownFiles + allUnits.map(facts.gatePath) {
            facts.files[path] = try file(at: path)
        }
        facts.dataPaths = dataPaths
        facts.isKeyShared = WholeFile.paths(matching: "\(paths.configuration.directory)/*.json")
            .filter { $0 != paths.configuration }
            .contains { (try? ClusterConfiguration.load($0))?.keyFile == paths.newKey }
        return facts
    }

    /// The service that the peer's unit would start now; `nil` if that cannot be read.
    var configuredService: Service? { (try? Service(startLine()))?.withRealNames }

    /// `nil` if there is no file at the path.
    func file(at path: String) throws -> MachineFacts.File? {
        guard let content = try? WholeFile.content(of: path, atMost: Invitation.greatestBytes)
        else { return nil }
        return MachineFacts.File(
            text: String(systemBytes: content.bytes), permissions: content.permissions,
            owner: try shell("stat -L -c %u:%g \(path.inShell)"))
    }

    private func unitFile(of unit: UnitName) throws -> MachineFacts.UnitFile {
        if ["not-found", "masked"].contains(try property("LoadState", of: "\(unit)")) {
            return .unavailable
        }
        // The unit of an init script is generated too, but systemctl can enable the script.
        if try property("UnitFileState", of: "\(unit)") == "generated",
            try !property("SourcePath", of: "\(unit)").directory.hasSuffix("/init.d")
        {
            return .generated
        }
        let path = "/etc/systemd/system/\(unit)"
        let target = WholeFile.resolved(path)
        return target == path ? .ordinary : .linked(from: target)
    }

    /// The links that start a unit at a boot.
    ///
    /// `systemctl disable` removes more: a linked unit itself, the links of its `Also=` units, and its
    /// aliases, which other units, drop-ins and invitations can name.
    private func bootLinks(of unit: String) throws -> [MachineFacts.BootLink] {
        try ["wants", "requires", "upholds"]
            .flatMap { WholeFile.paths(matching: "/etc/systemd/system/*.\($0)") }
            .map { "\($0)/\(unit)" }.filter(WholeFile.exists)
            .map { path in
                let target = try SystemProgram("readlink", [path])
                return .init(
                    path: path, target: target.hasSucceeded ? target.summary : "../\(unit)")
            }
    }

    /// The running ones of these units, and of all that stop with them.
    private func running(with units: [String]) throws -> [String] {
        var all = units
        var index = 0
        while index < all.count {
            let shown = try shell(
                "systemctl show --value -p RequiredBy,BoundBy,ConsistsOf -- \(all[index].inShell) | xargs"
            )
            all += shown.split(separator: " ").map(String.init).filter { !all.contains($0) }
            index += 1
        }
        return try all.filter {
            ["active", "activating", "reloading"].contains(try property("ActiveState", of: $0))
        }
    }

    /// The drop-in whose `ExecStart=` counts instead of that of `raftctl`, if any.
    private func overridingDropIn() throws -> String? {
        let own = paths.dropIn.split(separator: "/").last ?? ""
        return try systemctl("cat", paths.unit).split(separator: "\n")
            .filter {
                $0.hasPrefix("# /") && $0.hasSuffix(".conf")
                    && $0.split(separator: "/").last ?? "" > own
            }
            .map { String($0.dropFirst(2)) }.last { (try? StartLine(unit: text(of: $0))) != nil }
    }
}

extension Service {
    /// The service that a `raftd` was started with; `nil` if that process is gone.
    init?(_ process: ProcessID) {
        guard let bytes = try? WholeFile.read("/proc/\(process)/cmdline", atMost: .max) else {
            return nil
        }
        let words = bytes.split(separator: 0, omittingEmptySubsequences: false).dropLast()
        let line = StartLine(arguments: words.map { String(systemBytes: $0) })
        guard let service = try? line.map({ try Service($0) }) else { return nil }
        self = service.withRealNames
    }
}
