internal import Raft
internal import RaftCommandLine
internal import RaftPOSIX

/// A systemd service that is installed on this machine, with its control group and its settings.
package struct InstalledUnit: Hashable, Sendable {
    /// The unit's canonical name, even if it was looked up by an alias.
    package let name: UnitName

    /// The directory of the unit's control group, which exists only while the unit is running.
    package let controlGroup: String

    /// The unit's systemd settings.
    ///
    /// They are empty if another process looked up the unit, as `raftd` does for its guard.
    package private(set) var settings: UnitSettings

    /// Creates a unit from a known name and control group, without querying systemd.
    ///
    /// Its settings stay empty.
    package init(_ name: UnitName, controlGroup: String) {
        self.name = name
        self.controlGroup = controlGroup
        settings = UnitSettings(name, .list([]))
    }

    /// Looks up a unit in systemd, and checks that this process can start and kill it.
    ///
    /// - Throws: ``ResourceError`` if this process would be unable to start or to kill the unit.
    package init(_ given: UnitName) throws(ResourceError) {
        guard FileUtilities.exists("/run/systemd/system") else {
            throw ResourceError(
                "--unit needs systemd, which does not run here: give raftd the service's command")
        }
        guard ProcessID.isRoot else {
            throw ResourceError(
                "--unit needs root, which alone may start and kill \(given): run raftd as root, or "
                    + "give its unit User=root")
        }
        let replies = try ResourceError.wrappingSystemErrors(for: "systemd does not answer") {
            () throws(SystemError) in
            let calls: [BusCall] = [
                .listUnits([given]), .getProperty("ControlGroup"), .getProperties(of: given),
            ]
            return try SystemdConnection().sendAndWait(calls).map { $0.body[0] }
        }
        let entry = replies[0][0]
        let rootGroup = Self.cgroupMountPoint + replies[1].text
        guard entry[2].text == "loaded", let name = UnitName(entry[0].text) else {
            throw Self.loadError(of: given, inState: entry[2].text)
        }
        guard FileUtilities.isWritable("\(rootGroup)/init.scope/cgroup.kill") else {
            throw ResourceError(
                "--unit needs cgroup.kill, which is missing or read-only here: use Linux 5.14 or "
                    + "later with cgroup v2, and no ProtectControlGroups= in the unit of raftd")
        }
        let settings = UnitSettings(name, replies[2])
        self.init(
            name,
            controlGroup: rootGroup + Self.controlGroupPath(of: name, in: settings["Slice"].text)
        )
        self.settings = settings
    }

    private static func loadError(of unit: UnitName, inState state: String) -> ResourceError {
        let argument = unit.description.shellQuoted
        return switch state {
        case "not-found", "":
            ResourceError("systemd has no unit \(unit): install it, or correct --unit")
        case "masked": ResourceError("\(unit) is masked: run systemctl unmask \(argument)")
        case _:
            ResourceError(
                "systemd cannot load \(unit) (\(state.printable)): see systemctl status \(argument)"
            )
        }
    }

    /// The mount point of the cgroup v2 hierarchy, which depends on whether cgroup v1 is mounted as
    /// well.
    static var cgroupMountPoint: String {
        FileUtilities.exists("/sys/fs/cgroup/cgroup.controllers")
            ? "/sys/fs/cgroup" : "/sys/fs/cgroup/unified"
    }

    /// Returns the path of the control group that systemd creates for a unit in the given slice.
    ///
    /// Slices are nested by name, so `a-b.slice` is inside `a.slice`.
    static func controlGroupPath(of unit: UnitName, in slice: String) -> String {
        let components = slice.dropLast(".slice".count).split(separator: "-")
        let slices = components.indices.map { components[...$0].joined(separator: "-") + ".slice" }
        return (slices + ["\(unit)"]).map {
            "/\(needsEscapingInControlGroupPath($0) ? "_" : "")\($0)"
        }.joined()
    }

    /// Returns whether systemd escapes this name in a control group's path, because it could
    /// collide with one of the kernel's own files.
    private static func needsEscapingInControlGroupPath(_ name: String) -> Bool {
        let controllers = ["cpu", "cpuacct", "cpuset", "io", "blkio", "memory", "devices", "pids"]
        let stem = name.split(separator: ".").dropLast().joined(separator: ".")
        return ["_", ".", "cgroup."].contains(where: name.hasPrefix) || controllers.contains(stem)
    }
}
