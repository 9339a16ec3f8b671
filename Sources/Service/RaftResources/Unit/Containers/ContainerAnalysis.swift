internal import RaftCommandLine
internal import RaftPOSIX

/// Finds the containers that a systemd unit starts, and warns if they could outlive the lease.
///
/// Containers run outside the unit's control group, so killing the unit does not end them.
struct ContainerAnalysis {
    private let unit: UnitSettings
    private let readFile: (String) -> String?
    private var commands: [DockerCommand] = []

    /// The last command that starts a long-running container outside the unit's control group.
    private(set) var startCommand: DockerCommand?

    /// Whether a container is certain to last as long as the unit, and is not just a step of its
    /// start.
    private var hasLastingContainer = false

    init(of unit: UnitSettings, readFile: @escaping (String) -> String?) {
        self.unit = unit
        self.readFile = readFile
        var parser = ShellCommandParser(readFile: readFile)
        parser.directory = unit.workingDirectory.resolved(in: "/")
        for variable in unit["Environment"].list { parser.recordAssignment(variable.text) }
        for file in unit["EnvironmentFiles"].list { parser.readVariables(from: file[0].text) }
        for key in ["ExecStartPre", "ExecStart", "ExecStartPost"] {
            let programs = unit.commandLines(inSetting: key).flatMap { words in
                var parser = parser
                return parser.commands(in: words)
            }
            let found = programs.compactMap { DockerCommand($0) }
            commands += found
            // In `docker run migrate; exec server`, the container only prepares the service.
            let endsInServer = programs.last.map { !$0.isWrapped && DockerCommand($0) == nil }
            let isService = key == "ExecStart" && endsInServer == false
            let lasting = found.last { command in
                let keepsRunning = isService || !command.waitsForContainer
                return command.startsContainer && keepsRunning && !command.staysInControlGroup
            }
            startCommand = lasting ?? startCommand
            guard let lasting else { continue }
            let endsInContainer = programs.last { !$0.doesNothing }.flatMap(DockerCommand.init)
            if lasting.isDetached || (isService && endsInContainer != nil && !unit.isOneshot) {
                hasLastingContainer = true
            }
        }
    }

    /// Returns why a container is certain to stay on a former leader, or `nil` if none is.
    ///
    /// Any `ExecStop=` or cleanup might end the container, so those get at most a warning.
    func certainDanger(cleanup: String?) -> String? {
        if let command = commands.indices.first(where: setsLastingRestartPolicy) {
            return restartPolicyWarning(about: commands[command])
        }
        let hasStop = !unit.commandLines(inSetting: "ExecStop").isEmpty
        return hasLastingContainer && !hasStop && cleanup == nil ? crashWarning(cleanup: nil) : nil
    }

    /// Returns whether the command at this index sets a restart policy that no later one removes.
    private func setsLastingRestartPolicy(at index: Int) -> Bool {
        let command = commands[index]
        let isRemoved = commands[index...].contains {
            $0.action == .update && $0.restartPolicy == "no"
        }
        guard command.engine == .docker, !isRemoved else { return false }
        guard let project = command.project else {
            return DockerCommand.isRestartPolicy(command.restartPolicy ?? "")
        }
        let outline = project.outline(readFile: readFile)
        return command.action != .run && outline.hasRestartPolicy(startingOnly: command.services)
    }

    /// A warning that Docker could start a container by itself when a former leader boots.
    ///
    /// The value is `nil` if no restart policy is found or suspected.
    var restartPolicyWarning: String? {
        commands.filter { $0.engine == .docker }.compactMap(restartPolicyWarning(about:)).first
    }

    private func restartPolicyWarning(about command: DockerCommand) -> String? {
        let risk = "Docker can start a second copy when a former leader boots"
        let repair = "docker update --restart no"
        let names = Self.quotedContainerNames(in: command)
        if let project = command.project {
            // `docker compose run` ignores the file's policy.
            guard command.action != .run else { return nil }
            let remedy = "from the file, and from existing containers with \(repair) NAME"
            switch project.restartPolicy(readFile: readFile) {
            case .absent: return nil
            case .set(let path):
                return "\(path) gives the containers of \(unit.name) a restart policy, so "
                    + "\(risk). On every machine, remove \"restart:\" \(remedy)"
            case .unknown:
                return "if the Compose file of \(unit.name) sets a restart policy, \(risk). "
                    + "On every machine, remove any \"restart:\" or \"restart_policy:\" \(remedy)"
            }
        }
        if let policy = command.restartPolicy, !["no", ""].contains(policy) {
            return "\(unit.name) gives its container the restart policy \(policy), so \(risk). "
                + "On every machine, remove --restart from that command, and from an existing "
                + "container with \(repair) \(names)"
        }
        if command.action == .start, !command.containers.allSatisfy(controlsRestartPolicy) {
            return "\(unit.name) starts an existing container. If that has a restart policy, "
                + "\(risk). To remove the policy, run on every machine: \(repair) \(names)"
        }
        return nil
    }

    /// Advice to keep Podman's container where `raftd` can kill it, or `nil` if none is needed.
    var podmanAdvice: String? {
        guard startCommand?.engine == .podman else { return nil }
        return "Podman runs the container of \(unit.name) outside the unit's control group, where "
            + "it can outlive the lease. On every machine, use podman run with --cgroups=split, "
            + "and add Delegate=yes to the unit"
    }

    /// A warning that the unit's container could survive a crash of `raftd`, or `nil` if there is
    /// no such risk.
    ///
    /// After a crash, the unit is killed, which ends the client but not the container.
    ///
    /// To be safe, the unit needs an `ExecStop=` that stops the container. Its control group must
    /// also be empty or hold only the client, because only then is the unit spared from the kill.
    /// A `cleanup` such as `docker rm -f app` also stops the container.
    func crashWarning(cleanup: String?) -> String? {
        guard let startCommand else { return nil }
        let engine = startCommand.engine.rawValue
        let words = Set(cleanup?.split { !$0.isLetter }.map { String($0) } ?? [])
        let stopsSomething = !words.isDisjoint(with: ["rm", "stop", "kill", "down"])
        if words.contains(engine), stopsSomething { return nil }
        // The wrapper of `podman run -d` exits, and leaves only `conmon` behind.
        let leavesMonitor = startCommand.engine == .podman && !startCommand.waitsForContainer
        let hasStop = !unit.commandLines(inSetting: "ExecStop").isEmpty
        if startCommand.isWrapped, !unit.remainsAfterExit, !leavesMonitor {
            return "\(unit.name) runs \(engine) under a shell or another program, so its "
                + "container survives a crash of raftd. Start the client directly or with exec"
                + (hasStop ? "" : ", and add an ExecStop= that stops the container")
        }
        guard !hasStop else { return nil }
        let remedy =
            if startCommand.project != nil {
                "Add an ExecStop= that runs \(engine) compose down for the same project"
            } else if startCommand.containers.isEmpty {
                "Give the container a --name, and add an ExecStop= that runs \(engine) stop NAME"
            } else {
                "Add an ExecStop= that runs \(engine) stop \(Self.quotedContainerNames(in: startCommand))"
            }
        return "\(unit.name) has no ExecStop=, so nothing stops its container after a crash of "
            + "raftd. \(remedy)"
    }

    /// Returns whether the unit itself creates this container or sets its restart policy.
    private func controlsRestartPolicy(of container: String) -> Bool {
        commands.contains { command in
            let setsPolicy = command.action == .create || command.restartPolicy != nil
            return setsPolicy && command.containers.contains(container)
        }
    }

    private static func quotedContainerNames(in command: DockerCommand) -> String {
        command.containers.isEmpty
            ? "NAME" : command.containers.map(\.shellQuoted).joined(separator: " ")
    }
}
