internal import Raft
internal import RaftPOSIX

// The reasons for `raftctl init` to refuse a unit, and for `raftctl check` to fail.
extension UnitContainers {
    /// Returns why a container could run on a former leader, and what to change, or `nil` if no such
    /// reason is known.
    ///
    /// `raftd` must not start programs for this, because it would mistake them for orphans of its
    /// service.
    package func reasonToRefuse(mayStartPrograms: Bool) -> String? {
        analysis.restartPolicyWarning
            ?? existingPolicyWarning(mayStartPrograms: mayStartPrograms)
            ?? (analysis.mayCleanupEndContainer ? nil : analysis.missingStopWarning)
            ?? (analysis.hasNamelessContainer ? namelessWarning : nil)
    }

    private func existingPolicyWarning(mayStartPrograms: Bool) -> String? {
        let deadline = Instant.now + Self.timeout
        let asksDocker = mayStartPrograms || ContainerEngine.isDockerRunning
        for container in asksDocker ? dockerContainers(until: deadline) ?? [] : [] {
            let details = ContainerEngine.docker.details(of: container.id, until: deadline)
            if let warning = policyWarning(container.name, details, in: .docker) { return warning }
        }
        return podmanNames.compactMap { name in
            let details =
                mayStartPrograms
                ? ContainerEngine.podman.detailsFromClient(of: name)
                : ContainerEngine.podman.details(of: name, until: deadline)
            return policyWarning(name, details, in: .podman)
        }.first
    }

    private func policyWarning(
        _ name: String, _ details: ContainerEngine.Details?, in engine: ContainerEngine
    ) -> String? {
        guard let policy = details?.restartPolicy else { return nil }
        return "the container \(name) of \(settings.name) has the restart policy \(policy), so a "
            + "former leader can start a second copy when it boots. On every machine, remove the "
            + "policy from whatever creates the container, and run \(engine) update --restart no "
            + name + (engine == .podman ? " (before Podman 5.1, create the container again)" : "")
    }

    /// The warning about a container that `raftd` cannot find, or `nil` if the cleanup may end it.
    var namelessWarning: String? {
        guard !analysis.mayCleanupEndContainer else { return nil }
        return
            "raftd cannot tell which container belongs to \(settings.name), so it cannot kill it "
            + "when the lease ends. Add a --cleanup that kills the container. If it runs in this "
            + "machine's own Docker, you can instead give it a name, and use that in an ExecStop= "
            + "such as docker stop NAME"
    }

    /// Waits for the container of a unit that has just started, and returns a reason to refuse the
    /// unit if there is one.
    ///
    /// Only now does a program that is not a shell script show what it does. If it starts only
    /// containers that match no claim, `raftd` could not kill the service.
    package mutating func awaitContainerAndFindReasonToRefuse() -> String? {
        let deadline = Instant.now + .seconds(3)
        while usesDocker || hasClaims, !isKnownContainerRunning, Instant.now < deadline {
            Poll.sleep(for: .milliseconds(100))
            observe()
        }
        if let reason = reasonToRefuse(mayStartPrograms: true) { return reason }
        guard usesDocker, !isKnownContainerRunning else { return nil }
        let limit = Instant.now + Self.timeout
        for container in ContainerEngine.docker.containers(until: limit) ?? []
        where container.isRunning {
            guard let details = detailsIfStartedInRun(container, until: limit),
                let reason = policyWarning(container.name, details, in: .docker) ?? namelessWarning
            else { continue }
            return "\(reason). If the new container \(container.name) belongs to another service, "
                + "just try again"
        }
        return nil
    }

    /// Whether the unit is likely to start a container in Docker.
    ///
    /// `After=` alone is no sign for a unit that keeps running, which may be a proxy for containers.
    private var usesDocker: Bool {
        let order = settings.remainsAfterExit ? settings["After"].texts : []
        return hasNamelessClient || analysis.startCommand?.engine == .docker
            || (settings.dependencies() + order).contains("docker.service")
    }

    private var isKnownContainerRunning: Bool {
        !observed.podman.isEmpty
            || (dockerContainers(until: .now + Self.timeout) ?? []).contains(where: \.isRunning)
    }
}
