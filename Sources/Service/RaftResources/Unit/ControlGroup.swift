internal import RaftPOSIX

/// The control group (cgroup v2) of a systemd unit, whose directory exists only while the unit is
/// running.
struct ControlGroup {
    let path: String

    /// The process names of the Docker client and its helpers, truncated to the 15 bytes that the
    /// kernel keeps.
    ///
    /// Matching the prefix `docker` would be wrong, because `docker-registry` and
    /// `docker-entrypoint.sh` are servers.
    private static let dockerClients = [
        "docker", "docker-compose", "docker-buildx", "docker-credenti",
    ]

    /// Whether this control group and all of its subgroups have no processes.
    var isEmpty: Bool {
        do throws(SystemError) {
            return try FileUtilities.read("\(path)/cgroup.events", atMost: 256)
                .starts(with: "populated 0".utf8)
        } catch {
            return error.number == .notFound || error.number == .noSuchDevice
        }
    }

    /// The processes in this control group, excluding those in its subgroups.
    var processes: [ProcessID] {
        let list = (try? FileUtilities.read("\(path)/cgroup.procs", atMost: .max)) ?? []
        return list.split(separator: UInt8(ascii: "\n")).compactMap {
            CInt(String(decoding: $0, as: UTF8.self)).flatMap(ProcessID.init(rawValue:))
        }
    }

    /// Kills all processes in the control group, and returns whether the group was already empty.
    func kill() -> Bool {
        guard !isEmpty else { return true }
        try? FileUtilities.write("1", to: "\(path)/cgroup.kill")
        return false
    }

    var containsDockerClient: Bool {
        processes.contains { Self.dockerClients.contains($0.name ?? "") }
    }

    /// Returns whether the Docker client is all that runs in this control group.
    ///
    /// Killing such a group would not stop the container, which runs outside it.
    ///
    /// systemd may run another command of the unit alongside the client, such as an
    /// `ExecStartPost=` that waits for the container. `control` is the process of that command, if
    /// any. That process and its descendants are ignored.
    func containsOnlyDockerClient(ignoring control: ProcessID?) -> Bool {
        let all = processes
        let service = all.filter { process in
            guard let control else { return true }
            return process != control && !process.descends(from: control)
        }
        var hasClient = false
        for process in service.isEmpty ? all : service {
            let name = process.name
            if name == nil, !process.exists { continue }
            guard let name, Self.dockerClients.contains(name) else { return false }
            hasClient = true
        }
        // Podman can keep its container in a group below the unit's.
        return hasClient && subgroups.allSatisfy(\.isEmpty)
    }

    /// Returns whether any process has left the process group of the command that started it, as a
    /// daemon does.
    func containsProcess(detachedFrom starter: ProcessID) -> Bool {
        processes.contains { process in process.group.map { $0 != starter } ?? false }
    }

    private var subgroups: [ControlGroup] {
        let names = (try? FileUtilities.names(in: path)) ?? []
        return names.map { ControlGroup(path: "\(path)/\($0)") }
            .filter { FileUtilities.exists("\($0.path)/cgroup.events") }
    }
}
