internal import Raft
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftJSON
internal import RaftPOSIX
internal import RaftResources

// These checks run before anything is changed, so that invalid input leaves the machine as it was.
extension Installation {
    /// Finds this machine's peer in the given cluster file, and verifies that the machine can run
    /// that peer and its service.
    ///
    /// If `checked` is given, `raftd --check` judges those files instead.
    func validateSetup(_ files: SharedClusterFiles, checking checked: SharedClusterFiles? = nil)
        throws -> ValidatedSetup
    {
        let state = installedState
        let file = try files.configuration(at: paths)
        let id = try ownID(in: file, owner: state.owner)
        // A peer that the cluster file no longer lists may still be the leader, so it keeps its
        // recorded priority until it has left.
        let priority = file.peer(id)?.priority ?? state.record?[id]?.priority ?? 0
        return try validateSetup(
            files, file, as: id, running: files.service.forPeer(withPriority: priority),
            checking: checked)
    }

    /// Verifies that this machine can run the peer `id` with the given files and service, and
    /// returns what has to be installed.
    func validateSetup(
        _ files: SharedClusterFiles, _ configuration: ClusterConfiguration, as id: NodeID,
        running service: ServiceDefinition, checking checked: SharedClusterFiles? = nil
    ) throws -> ValidatedSetup {
        if let program = service.options.command.first, program.contains("/"), program.first != "/"
        {
            throw CommandError(
                "the unit does not run in this directory; write the whole path of \(program)",
                status: .badConfiguration)
        }
        var files = files
        files.service = files.service.resolvingUnitAliases
        let service = service.resolvingUnitAliases
        let line = try validatedExecStartLine()
        let checkedService = service == files.service ? checked?.service.resolvingUnitAliases : nil
        let (warnings, tunnelUnits) = try runPreflightCheck(
            checked ?? files, checkedService ?? service, with: line.program)
        var units = try service.options.units.map { try InstalledUnit($0).name }
        // A unit with the gates of two clusters could only run while the same machine leads both
        // clusters.
        for unit in units {
            if let other = clusterControlling(unit, otherThan: configuration.cluster),
                !SetupPaths(name: other).hasLeft
            {
                throw CommandError("\(unit) belongs to the cluster \(other) already")
            }
            let gated = try GatedUnit(unit, cluster: configuration.cluster)
            guard let path = gated.settings.gateDropIn(otherThan: gated.gate) else { continue }
            throw CommandError(
                "\(unit) still has the gate of another cluster. If that cluster no longer runs "
                    + "the service, run: rm \(path.shellQuoted) && systemctl daemon-reload")
        }
        // A witness runs no service, but any of the service's units that are installed here get a
        // gate.
        if service != files.service {
            units = files.service.options.units.compactMap { try? InstalledUnit($0).name }
                .filter { clusterControlling($0, otherThan: configuration.cluster) == nil }
        }
        let gates = try units.map {
            ValidatedSetup.GateDropIn(
                unit: $0, text: try GatedUnit($0, cluster: configuration.cluster).dropIn)
        }
        return ValidatedSetup(
            files: files, configuration: configuration, id: id, service: service, gates: gates,
            execStart: line, warnings: warnings, tunnelUnits: tunnelUnits)
    }

    /// Returns the `ExecStart=` line of the peer's unit, after checking that `raftd` accepts its
    /// flags.
    ///
    /// `raftctl` keeps every flag that it does not recognize when it rewrites the line. Without
    /// this check, it would also keep a misspelt service flag.
    func validatedExecStartLine() throws -> ExecStartLine {
        let line = try execStartLine()
        let words = line.machineArguments.dropFirst().map { $0.text ?? $0.spelling }
        let parsed = try CompletedProgram(running: line.program, [Flag.version.name] + words)
        let stray = zip([""] + words, words).first {
            !$0.hasPrefix("-") && !$1.hasPrefix("-") && !$1.hasPrefix("$")
        }
        let problem =
            parsed.hasSucceeded ? stray.map { "\($1) is no flag" } : parsed.singleLineOutput
        guard let problem else { return line }
        throw CommandError(
            "ExecStart= of \(paths.peerUnit): \(problem); correct that, and use raftctl update for changes",
            status: .badConfiguration)
    }

    /// Runs `raftd --check` on temporary copies of the new files, and returns its findings or
    /// throws its errors.
    private func runPreflightCheck(
        _ files: SharedClusterFiles, _ service: ServiceDefinition, with raftd: String
    ) throws -> (warnings: [String], tunnelUnits: [String]) {
        let directory =
            isDryRun
            ? try FileUtilities.makeUniqueDirectory(Self.scratchDirectory + ".")
            : Self.scratchDirectory
        let file = "\(directory)/\(paths.name).json"
        defer {
            try? FileUtilities.remove(file)
            if isDryRun { FileUtilities.removeIfEmpty(directory) }
        }
        var arguments = ["--check", "--before-setup", "--json"]
        arguments += ["--config", file, "--data-dir", paths.dataDirectory]
        try FileUtilities.installFile(
            files.clusterFileText.systemBytes, at: file, permissions: 0o600)
        let keys = try files.keyFileText.map { try UnnamedFile($0, in: directory) }
        defer { withExtendedLifetime(keys) {} }
        if let keys { arguments += ["--key-file", keys.path] }
        let check = try CompletedProgram(running: raftd, arguments + service.raftdArguments)
        let report = check.output.split(separator: "\n")
            .compactMap { try? JSONParser.parseValue(String($0).systemBytes) }.last
        func reportedMessages(_ key: String) -> [String] {
            (report?[key]?.texts ?? []).map { $0.replacing(text: file, with: paths.clusterFile) }
        }
        guard check.hasSucceeded else {
            let problems =
                reportedMessages("problems").isEmpty
                ? [check.singleLineOutput] : reportedMessages("problems")
            throw CommandError(
                "this machine cannot run the peer: \(problems.joined(separator: "; "))",
                status: .badConfiguration)
        }
        return (reportedMessages("warnings"), report?["tunnelUnits"]?.texts ?? [])
    }

    /// Returns the name of another cluster on this machine that already controls the given systemd
    /// unit, or `nil` if there is none.
    ///
    /// A cluster controls a unit through a gate, a drop-in that keeps the unit from starting
    /// without the lease.
    private func clusterControlling(_ unit: UnitName, otherThan cluster: String) -> String? {
        SetupPaths.allClusterFiles.compactMap { try? ClusterConfiguration.load($0).cluster }
            .first { $0 != cluster && leaseGatedUnits(of: $0).contains(unit) }
    }
}

extension ValidatedSetup {
    /// Throws an error if one of the service's systemd units cannot be managed by the cluster, such
    /// as a job that a timer starts, or would be unsafe there.
    ///
    /// The units in `old` are not checked, because the cluster already manages them.
    func rejectUnsupportedUnits(except old: [UnitName] = []) throws {
        for unit in units where !old.contains(unit) {
            let gated = try GatedUnit(unit, cluster: configuration.cluster)
            if let reason = gated.settings.reasonToRejectUnit(serviceUnits: units) {
                throw CommandError(reason, status: .badConfiguration)
            }
            // A witness runs no service, so the cleanup has to come from the shared files.
            let cleanup = files.service.options.cleanup
            let containers = UnitContainers(of: try InstalledUnit(unit), cleanup: cleanup)
            if let danger = containers.reasonToRefuse(mayStartPrograms: true) ?? gated.rootWarning {
                throw CommandError(danger)
            }
        }
    }
}
