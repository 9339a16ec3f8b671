internal import Raft
internal import RaftPOSIX

/// Finds the containers that belong to one run of a unit, and kills them.
///
/// A container runs outside the unit's control group, and nothing in it says who has started it.
/// So this type collects ``ContainerClaim`` values from the real arguments of the clients in that
/// group, and from the unit's own commands, and compares them with what Docker lists.
///
/// The methods may block, so an event loop must not call them.
package struct UnitContainers {
    let settings: UnitSettings
    let analysis: ContainerAnalysis
    private let group: ControlGroup
    private var claims: Set<ContainerClaim>
    private(set) var observed: ObservedContainers

    /// Whether a client of a container without a name was running at the last observation.
    private(set) var hasNamelessClient = false

    /// The timestamp of the beginning of the run, or `nil` if the cluster does not run the unit.
    let runStart: String?

    /// How long a request to Docker may take, unless the caller has less time.
    static let timeout = Duration.seconds(2)

    /// Looks at a unit with its current `settings`.
    package init(of unit: InstalledUnit, _ settings: UnitSettings? = nil, cleanup: String?) {
        self.settings = settings ?? unit.settings
        group = ControlGroup(path: unit.controlGroup)
        runStart = LeaseFile(of: unit.name).read()?.runStart
        observed = ObservedContainers(of: unit.name, runStart: runStart)
        analysis = ContainerAnalysis(
            of: self.settings, cleanup: cleanup, readFile: UnitWarnings.readText)
        claims = Set(analysis.claims)
        observe()
    }

    /// Adds what the unit's processes show now, which a kill of the unit would destroy.
    mutating func observe() {
        hasNamelessClient = false
        for process in group.relocated.containerClients {
            if let container = PodmanContainer(monitoredBy: process) {
                observed.podman.insert(container)
            }
            // The first word is an interpreter if the client is a script, as an older Compose is.
            let words = (process.commandLine ?? []).drop {
                !DockerCommand.programs.contains($0.lastPathComponent)
            }
            let running = SimpleCommand(
                words: Array(words), directory: analysis.parser.directory,
                variables: analysis.parser.variables, isWrapped: false)
            guard let command = DockerCommand(running), command.startsContainer, !command.isDetached
            else { continue }
            // Without capabilities, `raftd` cannot see the directory that selects a project.
            claims.formUnion(
                command.claims(areCertain: command.project == nil, readFile: UnitWarnings.readText))
            if command.startsNamelessContainer {
                hasNamelessClient = true
            } else if command.engine == .docker, command.project == nil {
                observed.own.formUnion(command.containers)
            }
        }
    }

    /// Remembers the containers that were running before the unit, in case they are restarted later.
    mutating func observeNeighbours() {
        guard dockerClaims.contains(where: { !$0.isCertain }), ContainerEngine.isDockerRunning
        else { return }
        let deadline = Instant.now + Self.timeout
        for container in ContainerEngine.docker.containers(until: deadline) ?? []
        where container.isRunning && !claims(to: container).isEmpty {
            guard let runStart,
                let details = ContainerEngine.docker.details(of: container.id, until: deadline)
            else { continue }
            if details.startTime < runStart { observed.neighbours.insert(container.name) }
        }
    }

    /// Whether anything suggests that the unit has a container.
    var hasClaims: Bool { !claims.isEmpty || !observed.own.isEmpty || !observed.podman.isEmpty }

    private var dockerClaims: [ContainerClaim] {
        claims.filter { $0.engine == .docker }
            + observed.own.map {
                ContainerClaim(engine: .docker, selector: .name($0), isCertain: true)
            }
    }

    private func claims(to container: Container) -> [ContainerClaim] {
        dockerClaims.filter { $0.matches(container) }
    }

    /// Returns the unit's containers in Docker, or `nil` if Docker does not answer.
    func dockerContainers(until deadline: Instant) -> [Container]? {
        guard !dockerClaims.isEmpty else { return [] }
        return ContainerEngine.docker.containers(until: deadline)?.filter { container in
            let claims = claims(to: container)
            guard !claims.contains(where: \.isCertain) else { return true }
            guard !claims.isEmpty, !observed.neighbours.contains(container.name) else {
                return false
            }
            return detailsIfStartedInRun(container, until: deadline).map { $0.restartPolicy == nil }
                ?? false
        }
    }

    func detailsIfStartedInRun(_ container: Container, until deadline: Instant)
        -> ContainerEngine.Details?
    {
        guard let runStart,
            let details = ContainerEngine.docker.details(of: container.id, until: deadline)
        else { return nil }
        return details.startTime >= runStart ? details : nil
    }

    /// The names of the unit's containers in Podman, as far as they are certain.
    var podmanNames: [String] {
        let claimed = claims.filter { $0.engine == .podman && $0.isCertain }.compactMap {
            if case .name(let name) = $0.selector { name } else { nil }
        }
        return Set(claimed + observed.podman.map(\.name)).sorted()
    }

    /// Whether only the cleanup could end a container that the unit is running now.
    var needsCleanupToEnd: Bool {
        analysis.mayCleanupEndContainer
            && (hasNamelessClient || (analysis.hasNamelessContainer && !group.isEmpty))
    }

    /// Kills the unit's running containers, and returns whether Docker confirms in time that they
    /// have ended.
    func kill(until deadline: Instant) -> Bool {
        let names = podmanNames
        let moved = names.isEmpty ? [] : PodmanContainer.movedMonitors
        for container in observed.podman + moved.compactMap(PodmanContainer.init)
        where names.contains(container.name) {
            container.kill()
        }
        guard ContainerEngine.isDockerRunning || !group.isEmpty else { return true }
        guard let containers = dockerContainers(until: deadline) else { return false }
        let running = containers.filter(\.isRunning)
        ContainerEngine.docker.kill(running, until: deadline)
        return running.isEmpty || Instant.now < deadline
    }
}
