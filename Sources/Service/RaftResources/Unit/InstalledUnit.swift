internal import Raft
internal import RaftCommandLine
internal import RaftPOSIX

/// A service that systemd has on this machine.
package struct InstalledUnit: Hashable, Sendable {
    /// Its real name, even if it was found by an alias.
    package let name: UnitName

    /// The directory of its control group, which exists only while the unit runs.
    package let controlGroup: String

    /// Its settings; empty if another process has found the unit.
    package private(set) var rules: UnitRules

    /// A unit that another process has found.
    package init(_ name: UnitName, controlGroup: String) {
        self.name = name
        self.controlGroup = controlGroup
        rules = UnitRules(name, .list([]))
    }

    /// Asks systemd for a unit.
    ///
    /// - Throws: ``ResourceProblem``, if this process could not start the unit or could not kill it.
    package init(_ given: UnitName) throws(ResourceProblem) {
        guard WholeFile.exists("/run/systemd/system") else {
            throw ResourceProblem(
                "--unit needs systemd, which does not run here: give raftd the service's command")
        }
        guard ProcessID.isRoot else {
            throw ResourceProblem(
                "--unit needs root, which alone may start and kill \(given): run raftd as root, or "
                    + "give its unit User=root")
        }
        let replies = try ResourceProblem.calling(for: "systemd does not answer") {
            () throws(SystemError) in
            let calls: [BusCall] = [
                .list([given]), .property("ControlGroup"), .properties(of: given),
            ]
            let limit = Instant.now + SystemdConnection.timeout
            return try SystemdConnection().ask(calls, until: limit).map { $0.body[0] }
        }
        let entry = replies[0][0]
        let top = Self.hierarchy + replies[1].text
        guard entry[2].text == "loaded", let name = UnitName(entry[0].text) else {
            throw Self.problem(of: given, inState: entry[2].text)
        }
        guard WholeFile.isWritable("\(top)/init.scope/cgroup.kill") else {
            throw ResourceProblem(
                "--unit needs cgroup.kill, which is missing or read-only here: use Linux 5.14 or "
                    + "later with cgroup v2, and no ProtectControlGroups= in the unit of raftd")
        }
        let rules = UnitRules(name, replies[2])
        self.init(name, controlGroup: top + Self.group(of: name, in: rules["Slice"].text))
        self.rules = rules
    }

    private static func problem(of unit: UnitName, inState state: String) -> ResourceProblem {
        switch state {
        case "not-found", "":
            ResourceProblem("systemd has no unit \(unit): install it, or correct --unit")
        case "masked": ResourceProblem("\(unit) is masked: run systemctl unmask \(unit)")
        case _:
            ResourceProblem(
                "systemd cannot load \(unit) (\(state.printable)): see systemctl status \(unit)")
        }
    }

    /// Where the control groups of version 2 are mounted: alone, or beside those of version 1.
    static var hierarchy: String {
        WholeFile.exists("/sys/fs/cgroup/cgroup.controllers")
            ? "/sys/fs/cgroup" : "/sys/fs/cgroup/unified"
    }

    /// The group that systemd makes for a unit; the slice `a-b.slice` lies in `a.slice`.
    static func group(of unit: UnitName, in slice: String) -> String {
        let words = slice.dropLast(".slice".count).split(separator: "-")
        let slices = words.indices.map { words[...$0].joined(separator: "-") + ".slice" }
        return (slices + ["\(unit)"]).map { "/\(isReserved($0) ? "_" : "")\($0)" }.joined()
    }

    /// Whether the kernel could have a file with this name, so that systemd escapes it.
    private static func isReserved(_ name: String) -> Bool {
        let controllers = ["cpu", "cpuacct", "cpuset", "io", "blkio", "memory", "devices", "pids"]
        let stem = name.split(separator: ".").dropLast().joined(separator: ".")
        return ["_", ".", "cgroup."].contains(where: name.hasPrefix) || controllers.contains(stem)
    }
}
