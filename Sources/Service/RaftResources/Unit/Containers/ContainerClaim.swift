/// A sign that some containers belong to a unit, such as the name in `docker stop app`.
struct ContainerClaim: Hashable {
    enum Selector: Hashable {
        case name(String)
        /// The container whose id is in this file.
        case idFile(String)
        /// The containers of these services, or of all if none is named.
        ///
        /// Those of `docker compose run` are apart from the others, because they are usually jobs.
        case project(ComposeLabels, services: [String], isOneOff: Bool)
    }

    let engine: ContainerEngine
    let selector: Selector

    /// Whether the containers belong to the unit even if they were running before it started.
    ///
    /// Suppose that a start script runs `docker start db`, and then `docker run --name app`. The
    /// container `app` is certain, because the script ends with it. But `db` belongs to the unit
    /// only if it was not running before, and has no restart policy. Otherwise it is a neighbour.
    let isCertain: Bool

    func matches(_ container: Container) -> Bool {
        switch selector {
        case .name(let name): container.isCalled(name)
        case .idFile(let path): UnitWarnings.readText(of: path)?.hasPrefix(container.id) == true
        case .project(let labels, let services, let isOneOff):
            (services.isEmpty || services.contains(container.composeLabel("service") ?? ""))
                && isOneOff == (container.composeLabel("oneoff") == "True")
                && labels.matches(container)
        }
    }
}

extension DockerCommand {
    /// Returns the containers that this command names.
    func claims(areCertain: Bool, readFile: (String) -> String?) -> [ContainerClaim] {
        guard !usesOtherDaemon else { return [] }
        let selectors: [ContainerClaim.Selector] =
            if let project {
                [
                    .project(
                        project.labels(readFile: readFile), services: services,
                        isOneOff: action == .run)
                ]
            } else {
                containers.map { .name($0) } + (idFile.map { [.idFile($0)] } ?? [])
            }
        return selectors.map { ContainerClaim(engine: engine, selector: $0, isCertain: areCertain) }
    }
}
