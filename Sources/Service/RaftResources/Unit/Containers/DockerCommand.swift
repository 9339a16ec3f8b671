/// A Docker command line that creates, starts or updates containers.
///
/// Podman accepts the same command lines.
struct DockerCommand {
    enum Subcommand: String { case run, create, start, update, up }

    static let programs = ["docker", "docker-compose", "podman"]

    enum Engine: String { case docker, podman }

    let engine: Engine
    let action: Subcommand

    /// Whether Podman is told to keep the container in the unit's control group.
    let staysInControlGroup: Bool

    /// The Compose project that the command acts on, or `nil` if it is not a Compose command.
    let project: ComposeProject?

    /// Whether the Docker client runs under a wrapper, such as a shell or `sudo`, that waits for it
    /// to exit.
    let isWrapped: Bool

    /// Whether the command returns while its container still runs.
    let isDetached: Bool

    private let arguments: ToolArguments

    /// Parses a Docker command, or returns `nil` for another program or an irrelevant subcommand
    /// such as `docker pull`.
    init?(_ command: SimpleCommand) {
        guard Self.programs.contains(command.program) else { return nil }
        var global = ToolArguments(docker: command.words.dropFirst())
        let isCompose = command.program == "docker-compose" || global.operands.first == "compose"
        if ["compose", "container"].contains(global.operands.first) {
            global = ToolArguments(docker: global.operands.dropFirst())
        }
        guard let action = global.operands.first.flatMap(Subcommand.init) else { return nil }
        self.action = action
        engine = Engine(rawValue: command.program) ?? .docker
        let pairs = zip(command.words, command.words.dropFirst()).map { "\($0)=\($1)" }
        staysInControlGroup = (command.words + pairs)
            .contains(where: ["--cgroups=split", "--cgroups=disabled"].contains)
        isWrapped = command.isWrapped
        // `-a` has a value after `run`, but not after `start`.
        let rest = global.operands.dropFirst().filter {
            action != .start || !["-a", "-ai", "-ia", "--attach"].contains($0)
        }
        let arguments = ToolArguments(docker: rest[...])
        self.arguments = arguments
        isDetached =
            switch action {
            case .start: rest.count == global.operands.count - 1
            case .up: rest.contains(where: ["-d", "--detach", "--wait"].contains)
            case .run, .create, .update: !arguments.values(of: "-d", "--detach").isEmpty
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

    /// The names of the containers that appear on the command line.
    var containers: [String] {
        action == .run || action == .create ? arguments.values(of: "--name") : arguments.operands
    }

    /// The services that a Compose command names, without later options and redirections.
    var services: [String] {
        arguments.operands.prefix { !$0.contains { $0 == ">" } }.filter { !$0.hasPrefix("-") }
    }

    var startsContainer: Bool { action != .create && action != .update }

    /// Whether the command returns only after its container has exited, as when a migration runs
    /// before the service starts.
    var waitsForContainer: Bool { action == .run && !isDetached }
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
