internal import RaftPOSIX

/// What has been seen during one run of a unit, and cannot be seen again after the unit's kill.
///
/// It is saved, because the `raftd` that kills the containers may be the one after a crash.
struct ObservedContainers: Equatable {
    /// The names that a running client of Docker has shown.
    var own: Set<String> = []

    /// The names of the containers that the unit mentions, and that were running before it.
    var neighbours: Set<String> = []

    var podman: Set<PodmanContainer> = []

    private let path: String
    private let runStart: String?

    /// Reads what has been saved for the run that began at `runStart`.
    init(of unit: UnitName, runStart: String?) {
        path = UnitGate.persistentPath(of: unit, suffix: "containers")
        self.runStart = runStart
        for line in ((try? FileUtilities.text(of: path)) ?? "").split(separator: "\n") {
            let words = line.split(separator: " ", maxSplits: 3).map(String.init)
            guard words.count >= 3, words[0] == runStart else { continue }
            switch words[1] {
            case "own": own.insert(words[2])
            case "neighbour": neighbours.insert(words[2])
            default:
                podman.insert(PodmanContainer(name: words[2], groupPath: words[words.count - 1]))
            }
        }
    }

    func save() {
        guard let runStart else { return }
        let entries =
            own.map { "own \($0)" } + neighbours.map { "neighbour \($0)" }
            + podman.map { "podman \($0.name) \($0.groupPath)" }
        let text = entries.map { "\(runStart) \($0)\n" }.joined()
        _ = try? FileUtilities.replace(path, with: Array(text.utf8), newPermissions: 0o644)
    }
}

/// A running container of Podman, as its monitor `conmon` shows it.
struct PodmanContainer: Hashable {
    let name: String
    let groupPath: String

    /// Kills the container's processes directly, because Podman has no daemon to ask.
    func kill() { _ = ControlGroup(path: groupPath).kill() }
}

extension PodmanContainer {
    /// The monitors that Podman has moved out of their unit, as it does under `sudo`.
    static var movedMonitors: [ProcessID] {
        let scopes = "\(InstalledUnit.cgroupMountPoint)/machine.slice/libpod-conmon-*.scope"
        return FileUtilities.paths(matching: scopes).flatMap { ControlGroup(path: $0).processes }
    }

    /// Fails unless the process is the monitor of a container with a control group of its own.
    init?(monitoredBy process: ProcessID) {
        guard process.name == "conmon", let words = process.commandLine else { return nil }
        let arguments = ToolArguments(words, valued: ["-c", "-n"])
        // `podman exec` has a monitor too, and may run in a neighbour's container.
        guard !arguments.has("-e", "--exec"), let id = arguments.values(of: "-c").first,
            let name = arguments.values(of: "-n").first,
            let path = process.children.lazy.compactMap(ControlGroup.path(of:)).first,
            let own = path.pathAndParents.first(where: {
                ["libpod-\(id).scope", "libpod-\(id)"].contains($0.lastPathComponent)
            })
        else { return nil }
        self.name = name
        groupPath = InstalledUnit.cgroupMountPoint + own
    }
}
