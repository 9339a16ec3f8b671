internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftJSON
internal import RaftPOSIX
internal import RaftResources

// The checks that come before any change, so that a mistake leaves the machine as it was.
extension Installation {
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
                guard let reason = try InstalledUnit(unit).rules.reasonToRefuse(among: units) else {
                    continue
                }
                throw CommandError(reason, status: .badConfiguration)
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
}
