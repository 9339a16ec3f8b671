internal import RaftJSON
internal import RaftPOSIX

/// The installed unit `raftd@NAME`, as systemd has loaded it together with its drop-ins.
///
/// `raftctl init` stores the service in the unit's `ExecStart=` line, not in the cluster file. So
/// `raftd --check` has to ask systemd which service the peer runs.
package struct PeerUnit: Sendable {
    private let settings: UnitSettings

    package var name: UnitName { settings.name }

    /// The arguments that the unit passes to `raftd`.
    ///
    /// systemd has already replaced specifiers such as `%i`, but not variables such as `${HOME}`.
    package let arguments: [String]

    /// The arguments that contain a variable, whose value is known only when the unit starts.
    package let argumentsWithVariables: [String]

    /// Reads the unit `raftd@INSTANCE` from systemd, which answers only root.
    ///
    /// The result is `nil` if systemd does not answer, or if the unit does not start `raftd`
    /// directly.
    package init?(instance: String) {
        guard ProcessID.isRoot, let name = UnitName("raftd@\(instance)"),
            let settings = try? GatedUnit(name, cluster: instance).settings,
            let line = settings.commandLines(inSetting: "ExecStart").last,
            line.first?.lastPathComponent == "raftd"
        else { return nil }
        self.settings = settings
        arguments = line.dropFirst().map { $0.replacing(text: "$$", with: "$") }
        argumentsWithVariables = zip(line.dropFirst(), arguments).compactMap { written, argument in
            let rest = written.replacing(text: "$$", with: "")
            return rest.hasPrefix("$") || rest.contains(text: "${") ? argument : nil
        }
    }

    /// The time that the unit needs for a stop in addition to the service's stop timeout, for the
    /// cleanup and for hooks that hang.
    package static let stopMargin = Duration.seconds(50)

    /// Returns a warning if systemd could kill `raftd` before a service with the stop timeout
    /// `grace` has stopped.
    package func stopTimeoutWarning(grace: Duration) -> String? {
        let needed = (grace + Self.stopMargin).components.seconds
        guard settings["TimeoutStopUSec"].number / 1_000_000 < needed else { return nil }
        return "systemd can kill raftd before the service has stopped, because TimeoutStopSec= of "
            + "\(name) is too short for --grace; set TimeoutStopSec=\(needed) in its drop-in"
    }

    /// The name of the drop-in in which `raftctl` sets the service.
    package static let setupDropInName = "50-raftctl.conf"

    /// Returns whether `raftd@INSTANCE` gets its service from `raftctl`, and not from a drop-in
    /// that an administrator has written.
    ///
    /// This reads the files, because systemd answers only root.
    package static func isSetUpByRaftctl(
        instance: String, in directory: String = "/etc/systemd/system"
    ) -> Bool {
        let dropIns = FileUtilities.paths(
            matching: "\(directory)/raftd@\(instance).service.d/*.conf")
        let deciding = dropIns.sorted().last { path in
            let text = (try? FileUtilities.text(of: path)) ?? ""
            return text.split(whereSeparator: \.isNewline).contains { $0.hasPrefix("ExecStart=") }
        }
        return deciding?.lastPathComponent == setupDropInName
    }

    /// Returns the paths at which the unit would look for a program, in order.
    ///
    /// They can differ from those of the operator's shell, which has its own `PATH` and working
    /// directory. The result is `nil` if the program cannot be checked from outside the unit.
    package func possiblePaths(ofProgram program: String) -> [String]? {
        guard !argumentsWithVariables.contains(program) else { return nil }
        var paths = [program]
        if !program.contains("/") {
            guard let searchPath else { return nil }
            paths = searchPath.split(separator: ":").map { "\($0)/\(program)" }
        }
        paths = paths.map { $0.resolved(in: settings.workingDirectory) }

        // Looking below an automount would mount a disk that the leader may be using.
        let mounts = MountTable.ofThisMachine
        let areVisible = paths.allSatisfy {
            $0.hasPrefix("/") && !settings.hasPrivateMount(covering: $0)
                && !mounts.isAutomounted($0)
        }
        return areVisible ? paths : nil
    }

    /// The unit's `PATH`, or `nil` if an environment file or `ExecSearchPath=` could change it.
    private var searchPath: String? {
        guard settings["EnvironmentFiles"].list.isEmpty, settings["ExecSearchPath"].list.isEmpty
        else { return nil }
        let assignment = settings["Environment"].texts.last { $0.hasPrefix("PATH=") }
        return assignment.map { String($0.dropFirst("PATH=".count)) }
            ?? UnitSettings.defaultSearchPath
    }
}
