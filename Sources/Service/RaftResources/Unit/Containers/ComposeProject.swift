internal import RaftPOSIX

/// The project that a `docker compose` command acts on.
struct ComposeProject {
    private let directory: String

    /// The Compose files that are named by `--file` or `COMPOSE_FILE`.
    ///
    /// The array is empty if Compose looks for the default file names.
    private let namedFiles: [String]

    private let givenName: String?

    private let environmentFile: String

    init(_ arguments: ToolArguments, of command: SimpleCommand) {
        let flagged = arguments.values(of: "-f", "--file")
        let listed = (command.variables["COMPOSE_FILE"] ?? "").split(separator: ":").map(
            String.init)
        namedFiles = (flagged.isEmpty ? listed : flagged).map { $0.resolved(in: command.directory) }
        let given = arguments.values(of: "--project-directory").last
        directory =
            given?.resolved(in: command.directory) ?? namedFiles.first?.parentDirectory
            ?? command.directory
        givenName =
            arguments.values(of: "-p", "--project-name").last
            ?? command.variables["COMPOSE_PROJECT_NAME"]
        environmentFile =
            arguments.values(of: "--env-file").last?.resolved(in: command.directory)
            ?? ".env".resolved(in: directory)
    }

    func outline(readFile: (String) -> String?) -> ComposeOutline {
        ComposeOutline(paths(readFile: readFile).compactMap(readFile))
    }

    /// Reads the files that decide which labels Compose gives the project's containers.
    func labels(readFile: (String) -> String?) -> ComposeLabels {
        let files = paths(readFile: readFile)
        var labels = ComposeLabels(files: files.map(\.lastPathComponent))
        if let givenName {
            labels.name = .given(givenName)
            return labels
        }
        labels.directories = [directory]
        // `raftd` has no capabilities, and so may be unable to read what names the project. It must
        // not look at an automounted disk either.
        guard files.contains(where: { readFile($0) != nil }) else { return labels }
        labels.directories.append(FileUtilities.realPath(directory))
        let name = declaredName(readFile: readFile)
        let isHidden = readFile(environmentFile) == nil && FileUtilities.exists(environmentFile)
        guard !isHidden, name?.contains("$") != true else { return labels }
        labels.name = name.map { .given($0) } ?? .ofDirectory
        return labels
    }

    /// Returns the name that `.env` or a Compose file gives the project.
    private func declaredName(readFile: (String) -> String?) -> String? {
        let declarations = paths(readFile: readFile).flatMap { lines(of: $0, readFile) }
            .filter { $0.hasPrefix("name:") }
        return setting("COMPOSE_PROJECT_NAME", readFile: readFile)
            ?? declarations.last.flatMap { ComposeOutline.words(in: $0).dropFirst().first }
    }

    private func setting(_ name: String, readFile: (String) -> String?) -> String? {
        let line = lines(of: environmentFile, readFile).last { $0.hasPrefix("\(name)=") }
        return line.map { String($0.dropFirst(name.count + 1)) }
    }

    private func lines(of file: String, _ readFile: (String) -> String?) -> [Substring] {
        (readFile(file) ?? "").split(whereSeparator: \.isNewline)
    }

    /// Returns the project's Compose files, or none if `.env` selects them.
    private func paths(readFile: (String) -> String?) -> [String] {
        func firstFile(endingIn suffix: String) -> String? {
            ["compose", "docker-compose"]
                .flatMap { ["\($0)\(suffix).yaml", "\($0)\(suffix).yml"] }
                .map { $0.resolved(in: directory) }.first { readFile($0) != nil }
        }
        guard namedFiles.isEmpty, setting("COMPOSE_FILE", readFile: readFile) == nil,
            let main = firstFile(endingIn: "")
        else { return namedFiles }
        return [main] + [firstFile(endingIn: ".override")].compactMap(\.self)
    }
}

/// The labels by which the containers of a Compose project are recognized.
///
/// The project's name is not enough. `/srv/app/web.yml` and `/srv/app/db.yml` both have the name
/// `app`, although they may belong to different services.
struct ComposeLabels: Hashable {
    enum Name: Hashable {
        case given(String)
        case ofDirectory
        case unknown
    }

    /// The names of the project's files, or none if they are unknown.
    let files: [String]

    /// The spellings of the project's directory, or none if the command names the project.
    var directories: [String] = []

    var name = Name.unknown

    func matches(_ container: Container) -> Bool {
        guard let project = container.composeLabel("project") else { return false }
        let itsFiles = container.composeLabel("project.config_files")?.split(separator: ",") ?? []
        let itsDirectory = container.composeLabel("project.working_dir") ?? ""
        let hasFile = itsFiles.contains { files.contains(String($0).lastPathComponent) }
        guard hasFile || files.isEmpty else { return false }
        guard directories.isEmpty || directories.contains(itsDirectory) else { return false }
        return switch name {
        case .given(let name): project == Self.normalized(name)
        case .ofDirectory: project == Self.normalized(itsDirectory.lastPathComponent)
        case .unknown: true
        }
    }

    private static func normalized(_ name: String) -> String {
        name.lowercased().filter { $0.isLetter || $0.isNumber || "-_".contains($0) }
    }
}
