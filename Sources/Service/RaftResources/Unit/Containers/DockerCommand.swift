internal import RaftText

/// A Docker command line that creates, starts, updates or ends containers.
///
/// Podman accepts the same command lines.
struct DockerCommand {
    enum Subcommand: String {
        case run, create, start, update, up, stop, kill, rm, down

        fileprivate var isStop: Bool { [.stop, .kill, .rm, .down].contains(self) }
    }

    static let programs = ["docker", "docker-compose", "podman"]

    let engine: ContainerEngine
    let action: Subcommand

    /// Whether Podman is told to keep the container in the unit's control group.
    let staysInControlGroup: Bool

    /// The Compose project that the command acts on, or `nil` if it is not a Compose command.
    let project: ComposeProject?

    /// Whether the command returns while its container still runs.
    let isDetached: Bool

    /// Whether the command goes to another daemon than the machine's own, such as a rootless one.
    let usesOtherDaemon: Bool

    private let arguments: ToolArguments
    private let hasUnknownWords: Bool

    /// Parses a Docker command, or returns `nil` for another program or an irrelevant subcommand
    /// such as `docker pull`.
    init?(_ command: SimpleCommand) {
        guard Self.programs.contains(command.program) else { return nil }
        var global = ToolArguments(docker: command.words.dropFirst())
        let host = global.values(of: "-H", "--host").last ?? command.variables["DOCKER_HOST"]
        usesOtherDaemon = host.map { !ContainerEngine.dockerHosts.contains($0) } ?? false
        let isCompose = command.program == "docker-compose" || global.operands.first == "compose"
        if ["compose", "container"].contains(global.operands.first) {
            global = ToolArguments(docker: global.operands.dropFirst())
        }
        guard let action = global.operands.first.flatMap(Subcommand.init) else { return nil }
        self.action = action
        engine = ContainerEngine(rawValue: command.program) ?? .docker
        let pairs = zip(command.words, command.words.dropFirst()).map { "\($0)=\($1)" }
        staysInControlGroup = (command.words + pairs)
            .contains(where: ["--cgroups=split", "--cgroups=disabled"].contains)
        hasUnknownWords = command.words.contains { $0.hasPrefix("$") }
        // `-a` has a value after `run`, but not after `start`.
        let rest = global.operands.dropFirst().filter {
            action != .start || !["-a", "-ai", "-ia", "--attach"].contains($0)
        }
        let arguments =
            action.isStop
            ? ToolArguments(rest, valued: ["-t", "--time", "--timeout", "-s", "--signal", "--rmi"])
            : ToolArguments(docker: rest[...])
        self.arguments = arguments
        isDetached =
            switch action {
            case .start: rest.count == global.operands.count - 1
            case .up: rest.contains(where: ["-d", "--detach", "--wait"].contains)
            case .run, .create, .update, .stop, .kill, .rm, .down: arguments.has("-d", "--detach")
            }
        project = isCompose ? ComposeProject(global, of: command) : nil
        // `/etc/init.d/docker start` starts Docker itself.
        if !isCompose, arguments.operands.isEmpty, action == .start { return nil }
    }

    /// The value of `--restart`, or `nil` if the option is absent.
    var restartPolicy: String? { arguments.values(of: "--restart").last }

    /// Returns whether Docker restarts a container with this policy, such as `on-failure:3`.
    static func isRestartPolicy(_ value: String) -> Bool {
        ["always", "unless-stopped", "on-failure"].contains(value.prefix { $0 != ":" })
    }

    /// The names of the containers that appear on the command line, without unknown variables.
    var containers: [String] {
        let words =
            action == .run || action == .create
            ? arguments.values(of: "--name") : arguments.operands
        return words.filter { $0.utf8.allSatisfy { $0.isLetterOrDigit || "-_.".utf8.contains($0) } }
    }

    /// The file to which the client writes the id of its new container.
    var idFile: String? { arguments.values(of: "--cidfile").last }

    /// The services that a Compose command names, without later options and redirections.
    var services: [String] {
        let words = arguments.operands.prefix { !$0.contains { $0 == ">" } }
        return words.prefix(action == .run ? 1 : .max).filter { !$0.hasPrefix("-") }
    }

    var startsContainer: Bool { [.run, .start, .up].contains(action) }

    /// Whether the command ends a running container, unlike `docker kill -s HUP proxy`.
    var endsContainer: Bool {
        if action == .rm { return project == nil && arguments.has("-f", "--force") }
        let signals = arguments.values(of: "-s", "--signal")
        return action.isStop && signals.allSatisfy(["9", "KILL", "SIGKILL"].contains)
    }

    /// Whether the command returns only after its container has exited, as when a migration runs
    /// before the service starts.
    var waitsForContainer: Bool { action == .run && !isDetached }

    /// Whether the command starts a container that `raftd` cannot tell from those of other services.
    ///
    /// A container of Podman needs no name, because its `conmon` shows which one it is.
    var startsNamelessContainer: Bool {
        guard engine == .docker, startsContainer else { return false }
        let mayHaveName = arguments.has("--name", "--cidfile") || hasUnknownWords
        return usesOtherDaemon || (action == .run && project == nil && !mayHaveName)
    }
}

extension ToolArguments {
    /// The Docker options that take no value.
    ///
    /// All other options are assumed to take one.
    private static let dockerSwitches: Set = [
        "-d", "-i", "-t", "-P", "-q", "-D", "--detach", "--interactive", "--tty", "--rm", "--init",
        "--privileged", "--read-only", "--publish-all", "--quiet", "--no-healthcheck",
        "--oom-kill-disable", "--sig-proxy", "--disable-content-trust", "--use-api-socket",
        "--debug", "--tls", "--tlsverify", "--verbose", "--no-ansi", "--compatibility",
        "--skip-hostname-check", "--all-resources", "--replace", "--rmi", "--no-hosts",
        "--env-host", "--build", "--no-build", "--no-deps", "--no-color", "--no-log-prefix",
        "--no-recreate", "--force-recreate", "--remove-orphans", "--abort-on-container-exit",
        "--quiet-pull", "--wait",
    ]

    /// Splits the arguments of a Docker command into the leading options and the operands.
    ///
    /// Everything from the first operand on belongs to a subcommand or to the container. For
    /// example, `docker run app --restart always` does not set a restart policy.
    init(docker words: ArraySlice<String>) {
        var rest = words
        // A variable whose value is unknown usually holds further options.
        while let word = rest.first, word.hasPrefix("-") || word.hasPrefix("$") {
            rest.removeFirst()
            guard word.hasPrefix("-") else { continue }
            addOptions(in: word, before: &rest) { !Self.dockerSwitches.contains($0) }
        }
        // Docker reads `-f=a` as `-fa`.
        options = options.map { ($0.name, String($0.value.drop { $0 == "=" })) }
        operands = Array(rest)
    }
}
