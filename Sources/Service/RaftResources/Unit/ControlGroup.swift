internal import RaftPOSIX

/// The control group (cgroup v2) of a systemd unit, whose directory exists only while the unit is
/// running.
struct ControlGroup {
    let path: String

    /// How many processes are searched for work outside the group, so that a server with thousands
    /// of workers does not delay its own kill.
    private static let searchLimit = 64

    /// The group in which the unit's processes are now.
    ///
    /// A change of `Slice=` moves a unit's group, but keeps its name. The slices are searched
    /// directly, because a kill must work even if systemd does not answer.
    var relocated: ControlGroup {
        guard isEmpty else { return self }
        var root = path.split(separator: "/").dropLast()
        while root.last?.hasSuffix(".slice") == true { root.removeLast() }
        var slices = ["/" + root.joined(separator: "/")]
        while let slice = slices.popLast() {
            let candidate = ControlGroup(path: "\(slice)/\(path.lastPathComponent)")
            if FileUtilities.exists(candidate.path), !candidate.isEmpty { return candidate }
            let names = (try? FileUtilities.names(in: slice)) ?? []
            slices += names.filter { $0.hasSuffix(".slice") }.map { "\(slice)/\($0)" }
        }
        return self
    }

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
    var processes: [ProcessID] { Self.processes(listedIn: "\(path)/cgroup.procs") }

    static func processes(listedIn file: String) -> [ProcessID] {
        let list = (try? FileUtilities.read(file, atMost: .max)) ?? []
        return list.split(whereSeparator: " \n".utf8.contains).compactMap {
            CInt(String(decoding: $0, as: UTF8.self)).flatMap(ProcessID.init(rawValue:))
        }
    }

    /// Kills all processes in the control group, and returns whether the group was already empty.
    func kill() -> Bool {
        guard !isEmpty else { return true }
        try? FileUtilities.write("1", to: "\(path)/cgroup.kill")
        return false
    }

    var containerClients: [ProcessID] {
        processes.prefix(Self.searchLimit).filter { ContainerClient.isAmong([$0.name ?? ""]) }
    }

    var containsContainerClient: Bool { !containerClients.isEmpty }

    /// Returns whether a container's client runs here, or a process of the unit runs in another
    /// group, where `main` is the unit's main process.
    func showsWorkOutside(main: ProcessID?) -> Bool {
        containsContainerClient || hasChildOutside || main.map(excludes) == true
    }

    /// Whether a process of this group has a child in another group, as after `su` or `systemd-run
    /// --scope`.
    var hasChildOutside: Bool {
        let members = processes
        let known = Set(members)
        // Only each main thread is read, because a process can have thousands of threads.
        return members.prefix(Self.searchLimit)
            .flatMap { Self.processes(listedIn: "/proc/\($0)/task/\($0)/children") }
            .filter { !known.contains($0) }.prefix(Self.searchLimit).contains(where: excludes)
    }

    /// Returns whether a process is running, but neither in this group nor below it.
    func excludes(_ process: ProcessID) -> Bool {
        guard let itsPath = Self.path(of: process) else { return false }
        let isInside = itsPath.split(separator: "/").contains(path.lastPathComponent[...])
        return !isInside && process.state != .ended
    }

    /// Returns the control group of a process, as a path below the hierarchy's mount point.
    static func path(of process: ProcessID) -> String? {
        let text = (try? FileUtilities.text(of: "/proc/\(process)/cgroup")) ?? ""
        let line = text.split(separator: "\n").first { $0.hasPrefix("0::") }
        return line.map { String($0.dropFirst("0::".count)) }
    }

    /// Returns whether a ``ContainerClient`` is all that runs in this control group.
    ///
    /// Killing such a group would not stop the container, which runs outside it.
    ///
    /// systemd may run another command of the unit alongside the client, such as an
    /// `ExecStartPost=` that waits for the container. `control` is the process of that command, if
    /// any. That process and its descendants are ignored.
    ///
    /// The unit's `main` process counts wherever it runs, because Podman may move `conmon` out too.
    func containsOnlyContainerClient(main: ProcessID?, ignoring control: ProcessID?) -> Bool {
        let all = Array(processes.prefix(Self.searchLimit)) + [main].compactMap(\.self)
        let service = all.filter { process in
            guard let control else { return true }
            return process != control && !process.descends(from: control)
        }
        let names = (service.isEmpty ? all : service).compactMap { process in
            process.name ?? (process.exists ? "" : nil)
        }
        // With `--cgroups=split`, Podman keeps its container in a group below the unit's.
        return ContainerClient.isAlone(among: names) && subgroups.allSatisfy(\.isEmpty)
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
