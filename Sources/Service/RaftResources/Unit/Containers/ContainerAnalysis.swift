internal import RaftPOSIX

/// Reads from a unit's commands what they say about containers.
///
/// That is all that is known on a follower, or before the first start. ``UnitContainers`` adds what
/// can be observed.
struct ContainerAnalysis {
    private let unit: UnitSettings
    private let readFile: (String) -> String?
    private var commands: [DockerCommand] = []

    /// A parser with the unit's working directory and environment, which reads no scripts.
    private(set) var parser = ShellCommandParser()

    /// The last command that starts a long-running container outside the unit's control group.
    private(set) var startCommand: DockerCommand?

    /// Whether a container is certain to last as long as the unit, and is not just a step of its
    /// start.
    private var hasLastingContainer = false

    /// The containers that the unit's commands and the cleanup name.
    private(set) var claims: [ContainerClaim] = []

    /// Whether there is a cleanup, and it does more than commands that cannot end a container.
    private(set) var mayCleanupEndContainer = false

    init(of unit: UnitSettings, cleanup: String?, readFile: @escaping (String) -> String?) {
        self.unit = unit
        self.readFile = readFile
        parser.directory = unit.workingDirectory.resolved(in: "/")
        for variable in unit["Environment"].list { parser.recordAssignment(variable.text) }
        for file in unit["EnvironmentFiles"].list {
            parser.recordVariables(in: readFile(file[0].text) ?? "")
        }
        for key in ["ExecStartPre", "ExecStart", "ExecStartPost"] { readStartCommands(in: key) }
        let stops = ["ExecStop", "ExecStopPost"].flatMap(unit.commandLines)
        // A script may have branches for other services, but the unit's own lines have none.
        readStopCommands(programs(in: stops, readingScripts: false), areCertain: true)
        let cleanupLines = cleanup.map { [["sh", "-c", $0]] } ?? []
        readStopCommands(programs(in: stops + cleanupLines), areCertain: false)
        mayCleanupEndContainer = programs(in: cleanupLines).contains {
            !$0.doesNothing && !["umount", "rm", "sync", "ip"].contains($0.program)
        }
    }

    private func programs(in lines: [[String]], readingScripts: Bool = true) -> [SimpleCommand] {
        lines.flatMap { words in
            var parser = parser
            if readingScripts { parser.readFile = readFile }
            return parser.commands(in: words)
        }
    }

    private mutating func readStartCommands(in key: String) {
        let programs = programs(in: unit.commandLines(inSetting: key))
        let found = programs.compactMap(DockerCommand.init).filter { !$0.endsContainer }
        commands += found
        // `ExecStartPre=docker start db` only makes sure that another service runs.
        let own = found.filter { key == "ExecStart" ? $0.startsContainer : $0.action == .run }
        claims += claims(of: own, areCertain: false)
        // In `docker run migrate; exec server`, the container only prepares the service.
        let endsInServer = programs.last.map { !$0.isWrapped && DockerCommand($0) == nil }
        let isService = key == "ExecStart" && endsInServer == false
        let lasting = found.last { command in
            let keepsRunning = isService || !command.waitsForContainer
            return command.startsContainer && keepsRunning && !command.staysInControlGroup
        }
        guard let lasting else { return }
        startCommand = lasting
        let last = programs.last { !$0.doesNothing }.flatMap(DockerCommand.init)
        let endsInContainer = isService && last?.startsContainer == true
        if endsInContainer { claims += lasting.claims(areCertain: true, readFile: readFile) }
        if lasting.isDetached || (endsInContainer && !unit.isOneshot) { hasLastingContainer = true }
    }

    private mutating func readStopCommands(_ programs: [SimpleCommand], areCertain: Bool) {
        let found = programs.compactMap(DockerCommand.init)
        // A container that is stopped and started again, such as a proxy, is meant to go on.
        let restarted = claims(of: found.filter(\.startsContainer), areCertain: areCertain)
        let ended = claims(of: found.filter(\.endsContainer), areCertain: areCertain)
        claims += ended.filter { !restarted.contains($0) }
    }

    private func claims(of commands: [DockerCommand], areCertain: Bool) -> [ContainerClaim] {
        commands.flatMap { $0.claims(areCertain: areCertain, readFile: readFile) }
    }

    /// Whether the service is a container that only a cleanup could end in an emergency.
    var hasNamelessContainer: Bool {
        guard let command = startCommand, command.engine == .docker, hasLastingContainer else {
            return false
        }
        let hasKnownName =
            !claims.isEmpty || !command.claims(areCertain: false, readFile: readFile).isEmpty
        // A client that stays in the foreground shows a computed name later.
        return command.startsNamelessContainer || (command.isDetached && !hasKnownName)
    }

    /// Why nothing would stop the unit's container in good order, or `nil` if something may.
    var missingStopWarning: String? {
        guard let command = startCommand, hasLastingContainer,
            unit.commandLines(inSetting: "ExecStop").isEmpty
        else { return nil }
        let remedy =
            if command.project != nil {
                "Add an ExecStop= that runs \(command.engine) compose down for the same project"
            } else if command.containers.isEmpty {
                "Give the container a --name, and add an ExecStop= that runs \(command.engine) stop NAME"
            } else {
                "Add an ExecStop= that runs \(command.engine) stop \(command.containers.joined(separator: " "))"
            }
        return "\(unit.name) has no ExecStop=, so nothing stops its container in good order after "
            + "a crash of raftd. \(remedy)"
    }

    /// A warning if the unit sets a restart policy that it does not remove again.
    var restartPolicyWarning: String? {
        let removal = commands.lastIndex { $0.action == .update && $0.restartPolicy == "no" }
        return commands.dropFirst(removal ?? 0).lazy.compactMap { command -> String? in
            let risk = "so a former leader can start a second copy when it boots"
            guard let project = command.project else {
                guard let policy = command.restartPolicy, DockerCommand.isRestartPolicy(policy)
                else { return nil }
                return "\(unit.name) gives its container the restart policy \(policy), \(risk). On "
                    + "every machine, remove --restart from that command, and remove any "
                    + "container that it has created"
            }
            // `docker compose run` ignores the file's policy.
            guard command.action != .run, command.startsContainer || command.action == .create
            else { return nil }
            let outline = project.outline(readFile: readFile)
            guard outline.hasRestartPolicy(startingOnly: command.services) else { return nil }
            return "the Compose file of \(unit.name) sets a restart policy, \(risk). On every "
                + "machine, remove \"restart:\" from the file, and from existing containers with "
                + "docker update --restart no NAME"
        }.first
    }
}
