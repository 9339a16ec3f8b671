internal import RaftPOSIX

/// The Compose files that a `docker compose` command reads.
struct ComposeProject {
    /// Whether the Compose files give any container a restart policy.
    enum RestartPolicy: Equatable {
        case absent
        case set(path: String)
        /// The policy cannot be determined, because a file is missing or takes its settings from
        /// elsewhere.
        case unknown
    }

    private let directory: String

    /// The Compose files that are named by `--file` or `COMPOSE_FILE`.
    ///
    /// The array is empty if Compose looks for the default file names.
    private let namedFiles: [String]

    init(_ arguments: ToolArguments, of command: SimpleCommand) {
        let flagged = arguments.values(of: "-f", "--file")
        let listed = (command.variables["COMPOSE_FILE"] ?? "").split(separator: ":").map(
            String.init)
        namedFiles = (flagged.isEmpty ? listed : flagged).map { $0.resolved(in: command.directory) }
        let given = arguments.values(of: "--project-directory").last
        directory = given?.resolved(in: command.directory) ?? command.directory
    }

    func restartPolicy(readFile: (String) -> String?) -> RestartPolicy {
        let policies = paths(readFile: readFile).map { path in
            readFile(path).map { Self.restartPolicy(in: $0, path: path) } ?? .unknown
        }
        if let found = policies.first(where: { $0 != .absent && $0 != .unknown }) { return found }
        return policies.isEmpty || policies.contains(.unknown) ? .unknown : .absent
    }

    func outline(readFile: (String) -> String?) -> ComposeOutline {
        ComposeOutline(paths(readFile: readFile).compactMap(readFile))
    }

    private func paths(readFile: (String) -> String?) -> [String] {
        namedFiles.isEmpty ? defaultFiles(readFile: readFile) : namedFiles
    }

    /// Returns the Compose files that are used when none is named.
    ///
    /// The array is empty if no default file exists, or if `.env` selects other files.
    private func defaultFiles(readFile: (String) -> String?) -> [String] {
        func firstFile(endingIn suffix: String) -> String? {
            ["compose", "docker-compose"]
                .flatMap { ["\($0)\(suffix).yaml", "\($0)\(suffix).yml"] }
                .map { $0.resolved(in: directory) }.first { readFile($0) != nil }
        }
        let settings = (readFile(".env".resolved(in: directory)) ?? "").split(separator: "\n")
        guard !settings.contains(where: { $0.hasPrefix("COMPOSE_FILE=") }),
            let main = firstFile(endingIn: "")
        else { return [] }
        return [main] + [firstFile(endingIn: ".override")].compactMap(\.self)
    }

    /// Searches the YAML or JSON text of a Compose file for a restart policy such as `restart:
    /// always`.
    private static func restartPolicy(in text: String, path: String) -> RestartPolicy {
        var result = RestartPolicy.absent
        let entries = text.split(whereSeparator: \.isNewline)
            .flatMap { line in line.prefix { $0 != "#" }.split { "{,".contains($0) } }
        for entry in entries {
            let words = ComposeOutline.words(in: entry)
            guard entry.contains(where: { $0 == ":" }), let key = words.first else { continue }
            let value = words.dropFirst().first ?? ""
            switch key {
            case "restart" where DockerCommand.isRestartPolicy(value): return .set(path: path)
            // `restart: true` belongs to `depends_on`, and is not a restart policy.
            case "restart" where ["no", "true", "false"].contains(value): break
            case "restart", "restart_policy", "extends", "include": result = .unknown
            default: break
            }
        }
        return result
    }
}
